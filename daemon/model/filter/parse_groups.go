package filter

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	bracketsHint = "put the alternatives in brackets, as in (owner:ann OR public:true), price<20"
	elementHint  = "conditions on one element look like variants{size:L|M, stock>0}"
)

// filter parses the entire input, which is either a comma-separated list of clauses or a single unbracketed
// OR group.
func (p *parser) filter() (f Filter, err error) {
	for {
		var clause Filter
		if p.seesBracket() {
			clause, err = p.bracketed()
		} else {
			clause, err = p.unbracketed(len(f) == 0)
		}
		if err != nil {
			return nil, err
		}
		f = append(f, clause...)

		switch {
		case p.at == len(p.s):
			return f, nil
		case p.seesOr():
			return nil, &Error{p.at, "OR after a bracket", "list all alternatives in one pair of brackets, as in (a:1 OR b:2 OR c:3)"}
		case !p.take(","):
			return nil, &Error{p.at, "text after a bracket", joinHint}
		}
	}
}

var opensBracket = regexp.MustCompile(`^(?:-[ \t\r\n]*)?\(`)

// seesBracket reports whether a bracketed OR group, possibly negated, comes next.
func (p *parser) seesBracket() bool { return p.readsGroups && opensBracket.MatchString(p.s[p.at:]) }

// unbracketed reads a clause without brackets. It may contain OR only if it is the whole filter, so that
// users need not know whether a comma binds more tightly than OR.
func (p *parser) unbracketed(isFirst bool) (Filter, error) {
	start := p.at
	alternatives, err := p.alternatives()
	if err != nil {
		return nil, err
	}
	if len(alternatives) > 1 && (!isFirst || p.sees(",")) {
		return nil, &Error{start, "OR mixed with commas", bracketsHint}
	}
	return either(alternatives), nil
}

// bracketed reads alternatives in brackets, which may be negated.
func (p *parser) bracketed() (Filter, error) {
	not := p.take("-")
	start := p.at
	p.take("(")
	p.hasGroup = true
	p.within = "()"
	alternatives, err := p.alternatives()
	p.within = ""

	switch {
	case err != nil:
		return nil, err
	case p.sees(","):
		return nil, &Error{p.at, "a comma in brackets", "brackets hold conditions that are joined by OR" + orQuote}
	case !p.take(")"):
		return nil, &Error{start, "unclosed bracket", bracketsHint}
	case !not:
		return either(alternatives), nil
	}

	for i := range alternatives { // De Morgan's law turns a negated OR into an AND of negations.
		alternatives[i].Not = !alternatives[i].Not
	}
	return alternatives, nil
}

// either returns a filter that matches if any of the alternatives does.
func either(alternatives Filter) Filter {
	if len(alternatives) == 1 {
		return alternatives
	}
	return Filter{{Either: alternatives}}
}

// alternatives reads one or more conditions that are joined by OR.
func (p *parser) alternatives() (all Filter, err error) {
	for {
		if p.seesBracket() {
			return nil, &Error{p.at, "brackets among alternatives", "list all alternatives in one pair of brackets, as in (a:1 OR b:2 OR c:3)"}
		}
		c, err := p.condition()
		if err != nil {
			return nil, err
		}
		all = append(all, c)

		if !p.seesOr() {
			return all, nil
		}
		p.take("OR")
		p.hasGroup = true
	}
}

// seesOr reports whether the OR operator comes next. It must be surrounded by spaces and followed by a
// condition, so the OR in "city:Portland OR" is part of the value.
func (p *parser) seesOr() bool {
	rest, ok := strings.CutPrefix(p.s[p.at:], "OR")
	if !ok || !p.readsGroups || p.at == 0 || !strings.Contains(spaces, p.s[p.at-1:p.at]) {
		return false
	}

	next := strings.TrimLeft(rest, spaces)
	if len(next) == len(rest) || next == "" {
		return false
	}
	endsValue := next[0] == ',' || next[0] == '|' || strings.HasPrefix(next, "..") || p.within != "" && next[0] == p.within[1]
	return !endsValue
}

// noteStray records a deferred error if the unquoted token t ends with OR or an unmatched closing bracket.
func (p *parser) noteStray(t token) {
	if strings.HasSuffix(t.text, " OR") {
		p.trailingOr = &Error{t.at + len(t.text) - len("OR"), "no condition follows OR", "remove it" + orQuote}
	}
	for _, pair := range []string{"()", "{}"} {
		opening, closing := pair[:1], pair[1:]
		if p.stray == nil && strings.HasSuffix(t.text, closing) && strings.Count(t.text, closing) > strings.Count(t.text, opening) {
			p.stray = &Error{t.at + len(t.text) - 1, closing + " has no matching opening bracket", "groups look like (a:1 OR b:2) and variants{size:L, stock>0}" + orQuote}
		}
	}
}

// noteName records whether name looks like the start of a mistyped group.
func (p *parser) noteName(name token) {
	if name.quoted {
		return
	}

	leavesOpen := func(opening, closing string) bool {
		return strings.Count(name.text, opening) > strings.Count(name.text, closing)
	}
	p.hasOpenBrace = p.hasOpenBrace || leavesOpen("{", "}")
	p.hasOpenBracket = p.hasOpenBracket || leavesOpen("(", ")")
	p.hasSpacedName = p.hasSpacedName || strings.Contains(name.text, " ")
}

// closesMistypedGroup reports whether a value's trailing bracket probably closes a mistyped group, as in
// variants(size:L) and variants size:L}, but not in full name:Ann :-).
func (p *parser) closesMistypedGroup() bool {
	if p.stray == nil {
		return false
	}
	lacksOpeningBrace := p.hasSpacedName && p.s[p.stray.Position] == '}'
	return p.hasGroup || p.hasOpenBracket || lacksOpeningBrace
}

// seesElement reports whether the opening brace of an element group comes next. Braces that close before any
// operator are part of the name, as in price{eur}>5.
func (p *parser) seesElement() bool {
	if !p.readsGroups || !p.sees("{") {
		return false
	}
	rest := p.s[p.at+1:]
	next := strings.IndexAny(rest[:min(len(rest), maxAttributeBytes)], `}:<>=,"`)
	return next < 0 || rest[next] != '}'
}

// element reads the conditions in braces that follow the attribute of c.
func (p *parser) element(c *Condition) error {
	start, outer := p.at, p.within
	if outer == "{}" {
		return &Error{start, "nested braces", "put the full path before the braces, as in variants.options{name:Size, value:L}"}
	}
	if c.Attribute == ID {
		return &Error{start, "an item's id has no elements", elementHint}
	}

	if strings.HasSuffix(c.Attribute, ".") || strings.HasSuffix(c.Attribute, "*") {
		return &Error{start, fmt.Sprintf("the path %q does not end with a name", c.Attribute), elementHint}
	}

	p.take("{")
	p.hasGroup = true
	p.within = "{}"
	for more := true; more; more = p.take(",") {
		inner, err := p.condition()
		if err != nil {
			return err
		}
		c.Element = append(c.Element, inner)
	}
	p.within = outer

	switch {
	case p.seesOr():
		return &Error{p.at, "OR in braces", "separate values with |, or join two groups, as in variants{size:L} OR variants{colour:red}"}
	case !p.take("}"):
		return &Error{start, fmt.Sprintf("the brace after %q is not closed", c.Attribute), elementHint}
	}
	return nil
}

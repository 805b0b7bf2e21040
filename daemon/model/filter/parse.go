package filter

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
)

// maxRanges limits the number of ranges in a condition, since each is compared with every value.
const maxRanges = 256

// maxAttributeBytes limits the length of an attribute path, since it is looked up in every item. It is enough
// for several long names.
const maxAttributeBytes = 1024

const spaces = " \t\r\n"

// Error describes a syntax error in a filter.
type Error struct {
	Position   int // 0-based byte offset
	Detail     string
	Suggestion string // what to write instead
}

func (e *Error) Error() string {
	return fmt.Sprintf("at position %d: %s; %s", e.Position, e.Detail, e.Suggestion)
}

// Problem implements api.ClientError.
func (e *Error) Problem() *api.Problem { return api.BadField("filter", "%v", e) }

// Parse parses a filter such as
//
//	genre:Drama|Comedy, rating:7.., year<2000, brand.name:*, -distributor:"Paramount, Inc."
//
// Commas separate conditions and | separates alternative values; .. is a range, * is any value and - negates.
// Spaces around names, values and bounds are ignored. A quoted string uses JSON escapes and is never treated
// as an operator. There are two kinds of groups:
//
//	(owner:ann OR public:true), variants{size:L, stock>0}
//
// Groups were added later, and their delimiters used to be ordinary characters. Input that fails to parse
// with groups, such as size{"cm"}:5, is therefore parsed again without them, unless it looks like a mistyped
// group. Read as a name, variants{size:L would match nothing and its negation everything, even in a deletion.
//
// Errors are of type *Error.
func Parse(s string) (Filter, error) {
	for i, r := range s {
		if r == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)) {
			return nil, &Error{i, "a byte that is not UTF-8", "encode the filter as UTF-8"}
		}
	}

	f, errWithGroups := parse(&parser{s: s, readsGroups: true})
	if errWithGroups == nil {
		return f, nil
	}

	withoutGroups := &parser{s: s}
	if f, err := parse(withoutGroups); err == nil && !withoutGroups.hasOpenBrace {
		return f, nil
	}
	return nil, errWithGroups
}

func parse(p *parser) (Filter, error) {
	if p.skipSpaces(); p.at == len(p.s) {
		return nil, nil
	}

	f, err := p.filter()
	if err == nil && p.closesMistypedGroup() {
		return nil, p.stray
	}
	if err == nil && p.trailingOr != nil && p.hasGroup {
		return nil, p.trailingOr
	}
	return f, err
}

type parser struct {
	s           string
	at          int
	readsGroups bool // otherwise brackets, braces and OR are ordinary text

	within     string // delimiters of the innermost open group, or empty
	conditions int    // number parsed so far

	// stray is a deferred error for an unmatched closing bracket, which is legal in a value such as ":-)".
	// See closesMistypedGroup.
	stray    *Error
	hasGroup bool
	// These are set once an unquoted name resembles "variants{size", "variants(size" or "variants size",
	// respectively.
	hasOpenBrace, hasOpenBracket, hasSpacedName bool
	// trailingOr is a deferred error for a value such as "Portland OR", which is legal if the filter has no
	// groups.
	trailingOr *Error
}

// token is a name, a value or a bound.
type token struct {
	text   string
	at     int
	quoted bool
}

func (t token) missing() bool { return t.text == "" && !t.quoted }

func (p *parser) skipSpaces() { p.at = len(p.s) - len(strings.TrimLeft(p.s[p.at:], spaces)) }

// take consumes prefix and any spaces after it, and reports whether it was present.
func (p *parser) take(prefix string) bool {
	if !strings.HasPrefix(p.s[p.at:], prefix) {
		return false
	}
	p.at += len(prefix)
	p.skipSpaces()
	return true
}

func (p *parser) sees(prefixes ...string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(p.s[p.at:], prefix) {
			return true
		}
	}
	return false
}

func (p *parser) condition() (c Condition, err error) {
	start := p.at
	c.Not = p.take("-")
	name, err := p.token(func() bool { return p.sees(":", ",", "|", "<", ">", "=", "!=") || p.seesElement() })
	if err != nil {
		return c, err
	}
	if name.missing() {
		return c, &Error{name.at, "an attribute is missing", "a condition looks like genre:Drama"}
	}
	if n := len(name.text); n > maxAttributeBytes {
		return c, &Error{name.at, fmt.Sprintf("the attribute has %d bytes, limit %d", n, maxAttributeBytes), "use a shorter name"}
	}
	if err := foreignName(name); err != nil {
		return c, err
	}
	c.Attribute = name.text
	p.noteName(name)
	if p.sees("{") {
		err := p.element(&c)
		return c, err
	}

	p.conditions++
	switch {
	case p.conditions > MaxConditions:
		return c, &Error{start, fmt.Sprintf("more than %d conditions", MaxConditions), "join the values of one attribute, as in -id:a|b|c"}
	case p.sees("!=", "<>"):
		return c, &Error{p.at, fmt.Sprintf("%s is not an operator", p.s[p.at:p.at+2]), negateHint}
	case p.sees("="):
		return c, &Error{p.at, "= is not an operator", "write a colon, as in genre:Drama, or compare with >= or <="}
	case p.sees("<", ">"):
		if err := p.alternative(&c); err != nil {
			return c, err
		}
		if p.sees("|") {
			return c, &Error{p.at, "| after a comparison", "alternatives follow a colon, as in year:<1950|>2000"}
		}
		return c, nil
	case !p.take(":"):
		return c, &Error{p.at, fmt.Sprintf("expected a colon and a value after %q", c.Attribute),
			"write genre:Drama|Comedy for either value, genre:* for any, and quotes around a value with a comma"}
	}
	for {
		if err := p.alternative(&c); err != nil {
			return c, err
		}
		if !p.take("|") {
			return c, nil
		}
	}
}

// alternative reads a value, a range or a comparison, and adds it to c.
func (p *parser) alternative(c *Condition) error {
	start := p.at
	if p.sees("<>") {
		return &Error{start, "<> is not an operator", negateHint}
	}
	for _, operator := range []string{">=", "<=", ">", "<"} {
		if !p.take(operator) {
			continue
		}
		bound, err := p.bound(c)
		switch {
		case err != nil:
			return err
		case bound.missing():
			return &Error{bound.at, "a bound is missing after " + operator, "a comparison looks like rating>=7"}
		case operator[0] == '>':
			return c.addRange(start, Range{From: bound.text, Above: operator == ">"})
		}
		return c.addRange(start, Range{To: bound.text, Below: operator == "<"})
	}
	first, err := p.token(p.seesEndOfValue)
	if err != nil {
		return err
	}
	if err := foreignValue(first, c); err != nil {
		return err
	}
	switch {
	case p.sees("..."):
		return &Error{p.at, "more than two dots", "a range looks like 7..9" + orQuote}
	case p.take(".."):
		if err := checkBound(first); err != nil {
			return err
		}
		last, err := p.bound(c)
		if err != nil {
			return err
		}
		return c.addRange(start, Range{From: first.text, To: last.text})
	case first.missing():
		return &Error{start, fmt.Sprintf("a value of %q is missing", c.Attribute), `write * for any value, or "" for the empty string`}
	case first.text == "*" && !first.quoted:
		c.Any = true
	default:
		c.Values = append(c.Values, first.text)
	}
	return nil
}

// bound reads the bound that ends a range or a comparison.
func (p *parser) bound(c *Condition) (token, error) {
	if p.seesOr() && orCondition.MatchString(p.s[p.at:]) { // as in price:20.. OR free:true
		return token{at: p.at}, nil
	}

	t, err := p.token(p.seesEndOfValue)
	if err == nil {
		err = foreignValue(t, c)
	}
	if err == nil {
		err = checkBound(t)
	}
	if err == nil && p.sees("..") {
		err = &Error{p.at, "too many bounds", "a range looks like 7..9, and two conditions like rating>7,rating<9"}
	}
	return t, err
}

func (c *Condition) addRange(at int, r Range) error {
	switch x := r.interval(); {
	case r.From == "" && r.To == "":
		return &Error{at, "a range without bounds", "write * for any value"}
	case x.isReversed() && !r.isOrderedAsText():
		return &Error{at, fmt.Sprintf("the range is empty, because %q is above %q", r.From, r.To), "write the lower bound first" + orQuote}
	case len(c.Ranges) == maxRanges:
		return &Error{at, fmt.Sprintf("more than %d ranges in a condition", maxRanges), "merge adjacent ranges"}
	}
	c.Ranges = append(c.Ranges, r)
	return nil
}

func (p *parser) seesEndOfValue() bool { return p.sees(",", "|", "..") }

// token reads a quoted or unquoted token. It stops when seesEnd returns true, at an OR, or at the end of the
// enclosing group.
func (p *parser) token(seesEnd func() bool) (t token, err error) {
	t = token{at: p.at, quoted: p.sees(`"`)}
	depth := 0 // bracket nesting within the token, as in Alien (1979)
	ends := func() bool {
		if p.at == len(p.s) || seesEnd() {
			return true
		}
		closesGroup := p.within != "" && p.s[p.at] == p.within[1] && depth == 0
		return closesGroup || p.at > t.at && p.seesOr()
	}

	if t.quoted {
		t.text, err = p.quotedText()
		if err == nil && !ends() {
			err = &Error{p.at, "text after a quote", joinHint}
		}
		return t, err
	}

	for ; !ends(); p.at++ {
		switch strings.IndexByte(p.within, p.s[p.at]) {
		case 0:
			depth++
		case 1:
			depth--
		}
	}
	t.text = strings.TrimRight(p.s[t.at:p.at], spaces)
	p.noteStray(t)
	if p.within != "" {
		err = find(groupMistakes, t)
	}
	return t, err
}

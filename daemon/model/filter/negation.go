package filter

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// NegationCheck compares a filter's negated conditions on one attribute with the items' values, to detect a negation
// that fails to exclude the items that it was meant for. Pass items to Observe, and then query the result.
type NegationCheck struct {
	Attribute string // a path, or ID

	tests        []func(raw []byte) bool // one for each negated condition
	alternatives []Kinds                 // for each value and range, the kinds that it can be compared with
	seen         Kinds
	absent       map[string][]string // negated strings that no observed item has, by their folded form
	similar      map[string]string   // for keys of absent, an observed value that no condition excludes
}

// NegationChecks returns a check for each attribute that f negates.
func (f Filter) NegationChecks() (checks []*NegationCheck) {
	for _, c := range f.negatedLeaves() {
		i := slices.IndexFunc(checks, func(n *NegationCheck) bool { return n.Attribute == c.Attribute })
		if i < 0 {
			i = len(checks)
			checks = append(checks, &NegationCheck{Attribute: c.Attribute, absent: map[string][]string{}, similar: map[string]string{}})
		}
		checks[i].add(c)
	}
	return checks
}

func (n *NegationCheck) add(c Condition) {
	n.tests = append(n.tests, c.Test())

	for _, literal := range c.Values {
		// Equal numbers and timestamps have many spellings, which the conditions already accept.
		if c.Attribute == ID || value.Read(literal).Kind == value.KindText {
			key := folded(literal)
			n.absent[key] = append(n.absent[key], literal)
		}
	}

	if c.Attribute == ID { // Ids are always strings, whatever they look like.
		return
	}
	if c.Any {
		n.alternatives = append(n.alternatives, AllKinds)
	}
	for _, literal := range c.Values {
		kinds := kindsEqualTo(literal)
		if isBoolean(literal) {
			kinds = Booleans // Observe counts the strings "true" and "false" as booleans.
		}
		n.alternatives = append(n.alternatives, kinds)
	}
	for _, r := range c.Ranges {
		n.alternatives = append(n.alternatives, r.kinds())
	}
}

// Observe records an item's values. attrs is an object in canonical form.
func (n *NegationCheck) Observe(id string, attrs []byte) {
	if n.Attribute == ID {
		n.observeScalar(entity.AppendString(nil, id))
		return
	}
	for raw := range Values(attrs, n.Attribute) {
		n.observeScalar(raw)
	}
}

func (n *NegationCheck) observeScalar(raw []byte) {
	text := value.Of(raw).Text
	n.seen |= kindsOf(value.Abbreviate(raw))
	if isBoolean(text) {
		n.seen |= Booleans
	}

	key := folded(text)
	literals, isWanted := n.absent[key]
	if !isWanted {
		return
	}

	literals = slices.DeleteFunc(literals, func(literal string) bool { return literal == text })
	if len(literals) == 0 {
		delete(n.absent, key)
		delete(n.similar, key)
		return
	}
	n.absent[key] = literals

	isExcluded := slices.ContainsFunc(n.tests, func(test func([]byte) bool) bool { return test(raw) })
	if !isExcluded {
		n.similar[key] = text
	}
}

// HasValues reports whether an observed item has a value in the attribute.
func (n *NegationCheck) HasValues() bool { return n.seen != 0 }

// IsComparable reports whether each negated value and range can be compared with some observed value.
func (n *NegationCheck) IsComparable() bool {
	return !slices.ContainsFunc(n.alternatives, func(kinds Kinds) bool { return kinds&n.seen == 0 })
}

// HasAbsentStrings reports whether a negated string has not been observed yet.
func (n *NegationCheck) HasAbsentStrings() bool { return len(n.absent) > 0 }

// Misspelling returns a negated string that no observed item has, and an observed value that differs from it only in
// case or surrounding white space. It ignores values that another negated condition excludes.
func (n *NegationCheck) Misspelling() (literal, stored string, found bool) {
	if len(n.similar) == 0 {
		return "", "", false
	}

	key := slices.Min(slices.Collect(maps.Keys(n.similar)))
	return n.absent[key][0], n.similar[key], true
}

// folded returns s in a form that ignores case and surrounding white space.
func folded(s string) string {
	return strings.ToLower(strings.ToUpper(strings.TrimSpace(s))) // Some letters, such as sigma, have two lower-case forms.
}

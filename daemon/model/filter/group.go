package filter

import (
	"bytes"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// IsGroup reports whether c consists of other conditions.
func (c Condition) IsGroup() bool { return len(c.Either)+len(c.Element) > 0 }

// HasElement reports whether c or any of its alternatives is an element condition, such as variants{size:L}.
func (c Condition) HasElement() bool {
	return len(c.Element) > 0 || slices.ContainsFunc(c.Either, Condition.HasElement)
}

// Flat returns the conditions in c.Element as conditions on the whole item, such as variants.size:L for variants{size:L}.
func (c Condition) Flat() Filter {
	flat := slices.Clone(c.Element)
	for i := range flat {
		flat[i].Attribute = c.Attribute + "." + flat[i].Attribute
	}
	return flat
}

// Simple returns the leaf conditions of f and its groups, with full attribute paths.
func (f Filter) Simple() (simple Filter) {
	for _, c := range f {
		switch {
		case len(c.Either) > 0:
			simple = append(simple, c.Either.Simple()...)
		case len(c.Element) > 0:
			simple = append(simple, c.Flat()...)
		default:
			simple = append(simple, c)
		}
	}
	return simple
}

// negatedLeaves returns the leaf conditions in f that are negated, directly or by their group, with full
// attribute paths.
func (f Filter) negatedLeaves() (leaves Filter) {
	for _, c := range f {
		switch {
		case len(c.Either) > 0:
			leaves = append(leaves, c.Either.negatedLeaves()...)
		case len(c.Element) > 0:
			for _, inner := range c.Flat() {
				if c.Not || inner.Not {
					leaves = append(leaves, inner)
				}
			}
		case c.Not:
			leaves = append(leaves, c)
		}
	}
	return leaves
}

// WithoutChoices splits f into the conditions that choose values for path, and the rest. Negated conditions
// are not choices, and an OR group is one only if all its alternatives are on path.
func (f Filter) WithoutChoices(path string) (rest, choices Filter) {
	isChoice := func(c Condition) bool { return c.Attribute == path && !c.Not && !c.IsGroup() }
	for _, c := range f {
		switch {
		case isChoice(c):
			choices = append(choices, c)
		case len(c.Either) > 0 && !slices.ContainsFunc(c.Either, func(c Condition) bool { return !isChoice(c) }):
			choices = append(choices, c.Either...)
		case len(c.Element) > 0 && !c.Not:
			others := Condition{Attribute: c.Attribute}
			for i, flat := range c.Flat() {
				if isChoice(flat) {
					choices = append(choices, flat)
				} else {
					others.Element = append(others.Element, c.Element[i])
				}
			}
			if others.IsGroup() {
				rest = append(rest, others)
			}
		default:
			rest = append(rest, c)
		}
	}
	return rest, choices
}

// eitherMatcher returns the matcher for an OR group.
func (c Condition) eitherMatcher() matcher {
	alternatives := c.Either.matchers()
	return func(id string, attrs []byte) bool {
		return slices.ContainsFunc(alternatives, func(holds matcher) bool { return holds(id, attrs) })
	}
}

// elementMatcher returns the matcher for a group of conditions that a single element must satisfy.
func (c Condition) elementMatcher() matcher {
	path, flat := Key(c.Attribute), c.Flat().Matcher()
	onlyNegated := !slices.ContainsFunc(c.Element, func(c Condition) bool { return !c.Not })
	inner := make([]matcher, len(c.Element))
	for i, condition := range c.Element {
		inner[i] = negated(condition.attributeMatcher(), condition.Not) // Inside an element, id is an ordinary attribute.
	}
	holdsForElement := allOf(inner)

	return func(id string, attrs []byte) bool {
		elements, found := 0, false
		eachObject(attrs, path, func(element []byte) {
			elements++
			found = found || holdsForElement(id, element)
		})
		if elements > 1 {
			return found
		}

		// With at most one element, the flattened conditions are equivalent. They also match dotted keys such
		// as "brand.name", which tabular data uses instead of nested objects.
		return (elements == 1 || !onlyNegated) && flat(id, attrs)
	}
}

// eachObject calls do for each object at path within value, flattening arrays. path must be a Key.
func eachObject(value, path []byte, do func(object []byte)) {
	if value[0] == '[' {
		for v := range entity.Elements(value) {
			eachObject(v, path, do)
		}
		return
	}
	if value[0] != '{' {
		return
	}
	if path == nil {
		do(value)
		return
	}

	for key, v := range entity.Members(value) {
		switch rest, ok := bytes.CutPrefix(path, key); {
		case ok && len(rest) == 0:
			eachObject(v, nil, do)
		case ok && rest[0] == '.':
			eachObject(v, rest[1:], do)
		}
	}
}

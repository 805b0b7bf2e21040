package filter

import (
	"bytes"
	"iter"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Matches reports whether an item satisfies all conditions. attrs is an object in canonical form. For many items, use Matcher.
func (f Filter) Matches(id string, attrs []byte) bool { return f.Matcher()(id, attrs) }

// Matcher compiles f into a function equivalent to Matches. The function is safe for concurrent use.
func (f Filter) Matcher() func(id string, attrs []byte) bool { return allOf(f.matchers()) }

type matcher = func(id string, attrs []byte) bool

func (f Filter) matchers() []matcher {
	all := make([]matcher, len(f))
	for i, c := range f {
		all[i] = negated(c.matcher(), c.Not)
	}
	return all
}

func allOf(conditions []matcher) matcher {
	return func(id string, attrs []byte) bool {
		for _, holds := range conditions {
			if !holds(id, attrs) {
				return false
			}
		}
		return true
	}
}

func negated(holds matcher, not bool) matcher {
	if !not {
		return holds
	}
	return func(id string, attrs []byte) bool { return !holds(id, attrs) }
}

// matcher returns a function that reports whether an item satisfies c, ignoring c.Not.
func (c Condition) matcher() matcher {
	switch {
	case c.Within != nil:
		return func(_ string, attrs []byte) bool { return c.Within.Has(attrs) }
	case len(c.Either) > 0:
		return c.eitherMatcher()
	case len(c.Element) > 0:
		return c.elementMatcher()
	case c.Attribute == ID:
		test := c.Test()
		return func(id string, _ []byte) bool { return test(entity.AppendString(nil, id)) }
	}
	return c.attributeMatcher()
}

// attributeMatcher returns a matcher for the values at c.Attribute. Unlike matcher, it does not treat id
// specially.
func (c Condition) attributeMatcher() matcher {
	path := Key(c.Attribute)
	c.Attribute = ""
	test := c.Test()
	return func(_ string, attrs []byte) bool {
		return !walk(attrs, path, func(raw []byte) bool { return !test(raw) })
	}
}

// Values iterates over the strings, numbers and booleans at path, as JSON that aliases attrs. Dots in path
// select nested objects, but a key that matches the entire remaining path takes precedence. Arrays are
// flattened at any depth.
func Values(attrs []byte, path string) iter.Seq[[]byte] { return ValuesAt(attrs, Key(path)) }

// ValuesAt is like Values, but takes a precomputed Key, which is cheaper when reading many items.
func ValuesAt(attrs, key []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) { walk(attrs, key, yield) }
}

// walk yields the scalars at path, a Key, within value. It returns false as soon as yield does.
func walk(value, path []byte, yield func([]byte) bool) bool {
	if len(value) > 0 && value[0] == '[' {
		for v := range entity.Elements(value) {
			if !walk(v, path, yield) {
				return false
			}
		}
		return true
	}
	if bytes.IndexByte(path, '.') < 0 {
		v, ok := entity.Member(value, path)
		return !ok || scalars(v, yield)
	}

	// Nested members apply only if no key matches the entire path. Collect them along the way to avoid a
	// second pass.
	type step struct{ value, rest []byte }
	steps := make([]step, 0, 1)
	for key, v := range entity.Members(value) {
		rest, ok := bytes.CutPrefix(path, key)
		if ok && len(rest) == 0 {
			return scalars(v, yield)
		}
		if ok && rest[0] == '.' {
			steps = append(steps, step{v, rest[1:]})
		}
	}
	for _, s := range steps {
		if !walk(s.value, s.rest, yield) {
			return false
		}
	}
	return true
}

func scalars(value []byte, yield func([]byte) bool) bool {
	switch value[0] {
	case '{', 'n':
		return true
	case '[':
		for v := range entity.Elements(value) {
			if !scalars(v, yield) {
				return false
			}
		}
		return true
	}
	return yield(value)
}

// Test compiles c, which must not be a group, into a predicate on canonical JSON scalars. It ignores c.Not.
// The predicate is safe for concurrent use.
func (c Condition) Test() func(raw []byte) bool {
	forms := make(map[string]bool, len(c.Values)) // false if the value matches only as a number
	var instants []*value.Value
	for _, v := range c.Values {
		if c.Attribute == ID { // 1.0 and 1 are different ids
			forms[string(Key(v))] = true
			continue
		}
		for i, form := range Forms(v) {
			forms[string(form)] = forms[string(form)] || i == 0
		}
		if x := value.Read(v); x.IsInstant() {
			instants = append(instants, new(x))
		}
	}
	slices.SortFunc(instants, (*value.Value).Compare)
	ranges := make([]interval, len(c.Ranges))
	for i, r := range c.Ranges {
		ranges[i] = r.interval()
	}
	return func(raw []byte) bool {
		if len(raw) == 0 || raw[0] == 'n' || raw[0] == '{' || raw[0] == '[' {
			return false
		}
		if c.Any {
			return true
		}
		if len(forms) > 0 {
			s, isText, _ := entity.Value(raw)
			if asText, ok := forms[string(s)]; ok && (asText || !isText) {
				return true
			}
		}
		if len(instants)+len(ranges) == 0 {
			return false
		}
		v := value.Of(raw)
		if v.Kind == value.KindTime {
			if _, found := slices.BinarySearchFunc(instants, v, compareInstant); found {
				return true
			}
		}
		for i := range ranges {
			if ranges[i].has(&v) {
				return true
			}
		}
		return false
	}
}

// compareInstant takes v by value, so that the values being tested do not escape to the heap.
func compareInstant(instant *value.Value, v value.Value) int { return instant.Compare(&v) }

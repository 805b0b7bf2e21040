package filter

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/entity"
)

// Matches reports whether an item satisfies all conditions. attrs is an object in canonical form. For many items, use Matcher.
func (f Filter) Matches(id string, attrs []byte) bool { return f.Matcher()(id, attrs) }

// Matcher returns Matches as a function that has read the conditions once. It is safe for concurrent use.
func (f Filter) Matcher() func(id string, attrs []byte) bool {
	tests := make([]func(raw []byte) bool, len(f))
	paths := make([][]byte, len(f))
	for i, c := range f {
		tests[i], paths[i] = c.Test(), Key(c.Attribute)
	}
	return func(id string, attrs []byte) bool {
		for i, c := range f {
			var holds bool
			if c.Attribute == ID {
				holds = tests[i](entity.AppendString(nil, id))
			} else {
				holds = !walk(attrs, paths[i], func(raw []byte) bool { return !tests[i](raw) })
			}
			if holds == c.Not {
				return false
			}
		}
		return true
	}
}

// Values iterates over the strings, numbers and booleans at a path, as JSON that aliases attrs. Dots in the path lead into
// objects, unless an object has a key that is the whole rest of the path. Arrays stand for their elements, at any depth.
func Values(attrs []byte, path string) iter.Seq[[]byte] { return ValuesAt(attrs, Key(path)) }

// ValuesAt is Values for the Key of a path, which a caller with many items computes once.
func ValuesAt(attrs, key []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) { walk(attrs, key, yield) }
}

// walk yields the scalars at path, which is a Key, below value. It returns false as soon as yield does.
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

	// The members that lead further count only if no key is the whole path. They are noted, so that the object is read only once.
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

// Test returns a function that reports whether a scalar in canonical JSON satisfies c, without regard to c.Not. That function has
// read the values and bounds of c once, and is safe for concurrent use.
func (c Condition) Test() func(raw []byte) bool {
	forms := make(map[string]bool, len(c.Values)) // true: also as a text; false: only as a number
	var times []time.Time
	for _, v := range c.Values {
		if c.Attribute == ID { // 1.0 and 1 are different ids
			forms[string(Key(v))] = true
			continue
		}
		for i, form := range Forms(v) {
			forms[string(form)] = forms[string(form)] || i == 0
		}
		if t, ok := parseTime(v); ok {
			times = append(times, t)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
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
		if len(times)+len(ranges) == 0 {
			return false
		}
		v := scalarOf(raw)
		if v.kind == kindTime {
			if _, found := slices.BinarySearchFunc(times, v.time, time.Time.Compare); found {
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

// interval is a Range whose bounds have been read.
type interval struct {
	Range
	from, to scalar
	numeric  bool // every bound is a number
}

func (r Range) interval() interval {
	x := interval{Range: r, from: boundOf(r.From), to: boundOf(r.To)}
	x.numeric = (r.From == "" || x.from.kind == kindNumber) && (r.To == "" || x.to.kind == kindNumber)
	return x
}

func (x *interval) has(v *scalar) bool {
	switch {
	case v.kind == kindBool, !v.quoted && !x.numeric:
		return false
	case x.numeric && v.kind != kindNumber && (v.text == "" || !isDigit(v.text[0])):
		return false // "unknown" is not above 10, but "2021-05-01" is above 2020
	}
	if x.From != "" {
		if order := x.compare(v, &x.from); order < 0 || order == 0 && x.Above {
			return false
		}
	}
	if x.To != "" {
		if order := x.compare(v, &x.to); order > 0 || order == 0 && x.Below {
			return false
		}
	}
	return true
}

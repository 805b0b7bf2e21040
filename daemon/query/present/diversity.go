package present

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// Diversity limits how many items of a page share a value of an attribute or a path. An item without a value is never limited; one
// with several counts for each of them. The zero Diversity limits nothing.
type Diversity struct {
	Attribute string `json:"Attribute"`
	Most      int    `json:"Most"` // at least 1
}

// diversityScan bounds how many items a diverse page examines, as a multiple of its limit. It may therefore have fewer items.
const diversityScan = 50

// Scan returns the number of items that may be examined to fill a page of limit items.
func (d Diversity) Scan(limit int) int {
	if d == (Diversity{}) {
		return limit
	}
	return diversityScan * limit
}

// Shares counts the items on a page by their values for the diversity attribute.
type Shares struct {
	name   []byte // the attribute, as a JSON string
	path   []byte // its filter.Key
	most   int    // 0 means no limit
	counts map[string]int
}

// Shares returns the counts for an empty list.
func (d Diversity) Shares() Shares {
	if d.Most == 0 {
		return Shares{}
	}
	return Shares{entity.AppendString(nil, d.Attribute), filter.Key(d.Attribute), d.Most, map[string]int{}}
}

// Limits reports whether an item has a value that d counts.
func (d Diversity) Limits(attrs []byte) bool { return len(d.Shares().valuesOf(attrs)) > 0 }

// Take counts an item with the given attributes, unless one of its values has reached the limit.
func (s Shares) Take(attrs []byte) bool {
	if s.most == 0 {
		return true
	}

	values := s.valuesOf(attrs)
	if slices.ContainsFunc(values, func(v string) bool { return s.counts[v] >= s.most }) {
		return false
	}
	for _, v := range values {
		s.counts[v]++
	}
	return true
}

// valuesOf returns the distinct values of an item, which are compared as in a facet. An object counts as a value too, unless a path leads to it.
func (s Shares) valuesOf(attrs []byte) (values []string) {
	all := filter.ValuesAt(attrs, s.path)
	if value, ok := entity.AttributeOf(attrs, s.name); ok {
		all = entity.Elements(value)
	}
	for v := range all {
		switch {
		case v[0] == 'n', filter.IsBlank(v):
		case v[0] == '{', v[0] == '[':
			values = append(values, string(v))
		default: // The quote keeps a string apart from an object with the same text.
			values = append(values, string(filter.AppendCanonical([]byte{'"'}, v)))
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
)

// Diversity limits how many items of a page share a value of an attribute or a path. An item without a value is never limited; one
// with several counts for each of them. The zero Diversity limits nothing.
type Diversity struct {
	Attribute string `json:"Attribute"`
	Most      int    `json:"Most"` // at least 1
}

// diversityScan bounds how many items a diverse feed examines, as a multiple of the limit. The feed may
// therefore have fewer items than the limit.
const diversityScan = 50

// diverse takes items in order, skipping those with a value that has reached its limit. It first examines a
// few times limit items, which is usually enough, and only if necessary as many as diversityScan allows.
func (f *feed) diverse(limit int, d Diversity) (Ranking, error) {
	var top []Ranked
	var out Ranking
	shares := d.shares()
	looked := 0
	for _, scan := range []int{4 * limit, diversityScan * limit} {
		var err error
		top, err = f.best(scan + 1)
		if err != nil {
			return Ranking{}, err
		}
		for ; looked < min(len(top), scan); looked++ {
			r := top[looked]
			if err := f.document(&r); err != nil {
				return Ranking{}, err
			}
			if !shares.take(r.Attrs) {
				out.Passed = true
				continue
			}
			if err := hold(f.view, r.Attrs); err != nil {
				return Ranking{}, err
			}
			out.Items = append(out.Items, r)
			if len(out.Items) == limit {
				return out, nil
			}
		}
		if len(top) <= scan { // that was the last item
			return out, nil
		}
	}
	out.Exhausted = true
	return out, nil
}

// Select returns the items of a feed whose order is that of the signals, given the first items of the whole order. ended:
// there are no others. If it needs more of them, need is how many in total; otherwise need is 0.
func Select(ranked []Ranked, ended bool, limit int, d Diversity) (out Ranking, need int) {
	out.Order = ByScore
	if d == (Diversity{}) {
		if len(ranked) < limit && !ended {
			return out, limit
		}
		out.Items = ranked[:min(len(ranked), limit)]
		return out, 0
	}
	shares := d.shares()
	scan := diversityScan * limit
	for _, r := range ranked[:min(len(ranked), scan)] {
		if !shares.take(r.Attrs) {
			out.Passed = true
			continue
		}
		out.Items = append(out.Items, r)
		if len(out.Items) == limit {
			return out, 0
		}
	}
	if len(ranked) > scan {
		out.Exhausted = true
		return out, 0
	}
	if ended {
		return out, 0
	}
	return Ranking{}, min(4*max(len(ranked), limit), scan) + 1
}

// shares counts the items of a list by the values of the attribute of a Diversity.
type shares struct {
	name   []byte // the attribute, as a JSON string
	path   []byte // its filter.Key
	most   int    // 0: there is no limit
	counts map[string]int
}

func (d Diversity) shares() shares {
	if d.Most == 0 {
		return shares{}
	}
	return shares{entity.AppendString(nil, d.Attribute), filter.Key(d.Attribute), d.Most, map[string]int{}}
}

// Limits reports whether an item has a value that d counts.
func (d Diversity) Limits(attrs []byte) bool { return len(d.shares().valuesOf(attrs)) > 0 }

// take counts an item with the given attributes, unless one of its values has reached the limit.
func (s shares) take(attrs []byte) bool {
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

// valuesOf returns the distinct values of an item. An object counts as a value too, unless a path leads to it.
func (s shares) valuesOf(attrs []byte) (values []string) {
	all := filter.ValuesAt(attrs, s.path)
	if value, ok := entity.AttributeOf(attrs, s.name); ok {
		all = entity.Elements(value)
	}
	for v := range all {
		if v[0] != 'n' {
			values = append(values, string(v))
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

package selection

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// Boost multiplies the scores of the items that match a filter. Members exchange it as JSON, so its field
// names must not change.
type Boost struct {
	Filter filter.Filter `json:"Filter"`
	Factor float64       `json:"Factor"` // above 0
}

// Satisfied is a bitmap in which bit i is set if an item matches the filter of the request's Boost i.
type Satisfied uint8

// Has reports whether the item satisfies the filter of boost i.
func (s Satisfied) Has(i int) bool { return s>>i&1 == 1 }

// Boosts determines which of a request's boosts apply to each item. It only partitions the selected items,
// and never selects any itself. A nil Boosts gives every item a factor of 1.
//
// Factors are multiplied in a fixed order, so products are the same on every member, and Part.Highest exactly
// equals the factor of the part's best items.
type Boosts struct {
	corpus *corpus.Corpus
	all    []boosted // the strongest one first
}

// boosted holds one boost and the items that it applies to.
type boosted struct {
	factor float64
	bit    Satisfied
	items  *Selection // is lazy until Divide needs it

	// These are nil until Divide needs them.
	set, scratch text.Set
}

// BoostsOf prepares boosts, of which there may be at most api.MaxBoosts. It returns nil if there are none.
func BoostsOf(c *corpus.Corpus, boosts []Boost) (*Boosts, error) {
	if len(boosts) == 0 {
		return nil, nil
	}

	b := &Boosts{corpus: c}
	for i, boost := range boosts {
		items, err := Lazily(c, Conditions{Filter: boost.Filter})
		if err != nil {
			return nil, err
		}
		b.all = append(b.all, boosted{factor: boost.Factor, bit: 1 << i, items: items})
	}

	strength := func(x boosted) float64 { return max(x.factor, 1/x.factor) }
	slices.SortStableFunc(b.all, func(x, y boosted) int { return cmp.Compare(strength(y), strength(x)) })
	return b, nil
}

// Of returns the combined factor for an item number, and the boosts that apply to it.
func (b *Boosts) Of(number uint32) (factor float64, satisfied Satisfied) {
	return b.product(func(x *boosted) bool { return x.items.Has(number) })
}

// OfUnnumbered is like Of, for an item that has no number yet.
func (b *Boosts) OfUnnumbered(id string) (factor float64, satisfied Satisfied, _ error) {
	if b == nil {
		return 1, 0, nil
	}
	item, _, err := b.corpus.Item(id)
	factor, satisfied = b.product(func(x *boosted) bool { return x.items.filter.Matches(id, item.Attrs) })
	return factor, satisfied, err
}

// Highest returns a factor that no item exceeds.
func (b *Boosts) Highest() float64 {
	factor, _ := b.product(func(x *boosted) bool { return x.factor > 1 })
	return factor
}

func (b *Boosts) product(applies func(*boosted) bool) (factor float64, satisfied Satisfied) {
	factor = 1
	if b == nil {
		return factor, 0
	}

	for i := range b.all {
		if x := &b.all[i]; applies(x) {
			factor *= x.factor
			satisfied |= x.bit
		}
	}
	return factor, satisfied
}

// Part is a subset of items that behave the same under the boosts considered so far.
type Part struct {
	// Items is not empty. It is valid until the visit ends, and must not be changed.
	Items text.Set
	// Highest is a factor that none of them exceeds.
	Highest float64
	// Uniform reports that the same boosts apply to all Items, so each has the factor Highest.
	Uniform bool
}

// Divide partitions items, which must come from NewSet, by the strongest boost and visits both parts, the
// higher factor first. If visit returns true for a part that is not uniform, that part is divided by the next
// boost. This is branch and bound: given the score needed to reach the page, a caller can prune most of the
// 2^n combinations. Without boosts, the whole set is the only part.
func (b *Boosts) Divide(items text.Set, visit func(Part) (divide bool, err error)) error {
	if b != nil {
		return b.divide(items, 0, 1, visit)
	}
	if items.IsEmpty() {
		return nil
	}
	_, err := visit(Part{Items: items, Highest: 1, Uniform: true})
	return err
}

// divide implements Divide from boost next on. known is the items' combined factor from the earlier boosts.
func (b *Boosts) divide(items text.Set, next int, known float64, visit func(Part) (bool, error)) error {
	x := &b.all[next]
	if x.set == nil {
		x.items = x.items.Decided()
		x.set, x.scratch = x.items.Set(), b.corpus.NewSet()
	}

	for _, satisfies := range []bool{x.factor > 1, x.factor <= 1} {
		factor := known
		if satisfies {
			factor *= x.factor
			copy(x.scratch, items)
			x.scratch.Keep(x.set)
		} else {
			x.scratch.SetDifference(items, x.set)
		}
		if x.scratch.IsEmpty() {
			continue
		}

		part := Part{Items: x.scratch, Highest: factor, Uniform: next == len(b.all)-1}
		for _, later := range b.all[next+1:] {
			part.Highest *= max(later.factor, 1)
		}
		divide, err := visit(part)
		if err == nil && divide && !part.Uniform {
			err = b.divide(x.scratch, next+1, factor, visit)
		}
		if err := cmp.Or(err, b.corpus.Columns.Err()); err != nil {
			return err
		}
	}
	return nil
}

// Part returns s restricted to items, a subset of s.Set that it retains but does not modify. REQUIRES: s is
// not lazy.
func (s *Selection) Part(items text.Set) *Selection {
	part := *s
	part.only, part.closed = items, true
	return &part
}

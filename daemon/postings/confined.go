package postings

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/text"
)

// Confined returns a Cached for an index that has only the given items. It neither recalls nor keeps values, because they would
// depend on the items. Walk alone visits the terms of other items too, because it passes most terms without reading their heads.
func (r *Cached) Confined(items text.Set) *Cached {
	return &Cached{view: r.view, collection: r.collection, cache: r.cache, whole: r, items: items, heads: map[string]text.Head{}}
}

// confine returns the head that a term has among r.items. It contains all their postings.
func (r *Cached) confine(term []byte) (text.Head, error) {
	if h, ok := r.heads[string(term)]; ok {
		return h, r.view.Err()
	}
	h, err := r.whole.Head(term)
	if err != nil {
		return h, err
	}

	kept := r.scratch[:0]
	ordered := true
	err = r.whole.Each(term, h, func(b []byte) error {
		return text.EachPosting(b, func(number uint32, w text.Weight) {
			if r.items.Has(number) {
				ordered = ordered && (len(kept) == 0 || kept[len(kept)-1].Number < number)
				kept = append(kept, text.Posting{Number: number, Weight: w})
			}
		})
	})
	if !ordered {
		slices.SortFunc(kept, func(a, b text.Posting) int { return cmp.Compare(a.Number, b.Number) })
	}
	if err != nil {
		return text.Head{}, err
	}

	h = text.Head{Items: uint32(len(kept)), Newest: text.AppendPostings(nil, kept)}
	r.heads[string(term)], r.scratch = h, kept
	return h, nil
}

package postings

import "github.com/tidaldb/tidal/daemon/text"

// Confined returns a view of the index restricted to items. It does not recall or keep values, because they
// would depend on the items. Only Walk also visits other items' terms, because it skips most terms without
// reading their heads.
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
	return r.narrow(term, h)
}

// narrow is confine for a caller that has the head of the term in the whole index.
func (r *Cached) narrow(term []byte, h text.Head) (text.Head, error) {
	all, err := r.whole.List(term, h)
	if err != nil {
		return text.Head{}, err
	}

	kept := r.scratch[:0]
	all.Each(r.items, func(number uint32, w text.Weight) { kept = append(kept, text.Posting{Number: number, Weight: w}) })
	text.SortPostings(kept)

	h = text.Head{Items: uint32(len(kept)), Newest: text.AppendPostings(nil, kept)}
	r.heads[string(term)], r.scratch = h, kept
	return h, nil
}

// confinedTerms is Terms among r.items. It takes the heads from the walk, because a lookup would search all runs for each term.
func (r *Cached) confinedTerms(prefix []byte, do func(term []byte, head func() (text.Head, error)) (bool, error)) error {
	return r.whole.Terms(prefix, func(term []byte, head func() (text.Head, error)) (bool, error) {
		h, err := head()
		if err != nil {
			return false, err
		}

		shown, err := r.shows(term, h)
		if err != nil || !shown {
			return err == nil, err
		}
		return do(term, func() (text.Head, error) { return r.narrow(term, h) })
	})
}

// shows reports whether one of r.items has the term with this head in the whole index. The newest postings usually decide that.
func (r *Cached) shows(term []byte, h text.Head) (shown bool, _ error) {
	newest, err := h.Remaining(h.Newest)
	if err == nil {
		err = text.EachPosting(newest, func(number uint32, _ text.Weight) { shown = shown || r.items.Has(number) })
	}
	if err != nil || shown || h.Upto == 0 {
		return shown, err
	}

	h, err = r.narrow(term, h)
	return h.Items > 0, err
}

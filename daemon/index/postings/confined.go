package postings

import "github.com/tidaldb/tidal/daemon/model/text"

// Confined returns a view of the index restricted to items. It does not recall or keep values, because they
// would depend on the items. Only Walk also visits other items' terms, because it skips most terms without
// reading their heads.
func (r *Cached) Confined(items text.Set) *Cached {
	return &Cached{view: r.view, collection: r.collection, cache: r.cache, whole: r, items: items, heads: map[string]text.Head{}}
}

// confine returns term's head restricted to r.items. The result holds all its postings inline, without
// blocks.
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

// narrow is like confine, but takes h, the term's unrestricted head.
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

// confinedTerms implements Terms for a confined reader. It uses the heads from the walk, because looking up
// each term would search every run.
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

// shows reports whether any of r.items contains term, whose unrestricted head is h. The newest postings
// usually settle that without reading any blocks.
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

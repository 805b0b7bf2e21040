package postings

import (
	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/text"
)

// List returns the postings of a term. If h has blocks, it is the head that the term has in this view. Otherwise it has all postings
// itself, and may also be one that the caller has made. Errors: text.ErrPostings, or those of the view.
func (r *Cached) List(term []byte, h text.Head) (list.List, error) {
	newest, err := list.Build(func(d *text.Decoded) error { return appendNewest(d, h) })
	if err != nil {
		return list.List{}, err
	}
	if h.Upto == 0 {
		return newest, r.view.Err()
	}

	older, err := r.older(term, h)
	return older.Join(newest), err
}

func appendNewest(d *text.Decoded, h text.Head) error {
	remaining, err := h.Remaining(h.Newest)
	if err != nil {
		return err
	}
	return d.Append(remaining)
}

// older returns the postings in the blocks of a term. A new item changes only the head, so they stay in memory while items are added.
func (r *Cached) older(term []byte, h text.Head) (list.List, error) {
	stored, err := Remember(r, kindBlocks, appendBlocksName(nil, term), func() (list.List, int, error) {
		l, err := list.Build(func(d *text.Decoded) error { return eachBlock(r.view, r.collection, term, h.Upto, d.Append) })
		return l, l.Bytes(), err
	})
	if err != nil || len(h.Removed()) == 0 {
		return stored, err
	}

	return Remember(r, kindRemaining, term, func() (list.List, int, error) {
		rest := stored.Without(h.Removed())
		return rest, rest.Bytes(), nil
	})
}

// ListOf returns the postings of a term whose head the caller does not have. Errors: those of List.
func (r *Cached) ListOf(term []byte) (list.List, error) {
	h, err := r.Head(term)
	if err != nil {
		return list.List{}, err
	}
	return r.List(term, h)
}

// Term is the term of a word with the head that it has in a view.
type Term struct {
	Word string // of a text.Analyzer
	Head text.Head
}

// Union returns list.Union for some terms, of which there is at least one. A few letters begin much of a dictionary, and are what all
// users type first, so searches share the result. Errors: those of List.
func (r *Cached) Union(terms []Term) (list.United, error) {
	kind, prefix := []byte(kindUnion), terms[0].Word
	for _, t := range terms {
		kind = text.AppendWordTerm(kind, t.Word) // Each begins with a byte that no word has.
		prefix = prefix[:commonLength(prefix, t.Word)]
	}

	return Remember(r, string(kind), text.AppendWordTerm(nil, prefix), func() (_ list.United, size int, err error) {
		lists := make([]list.List, len(terms))
		for i, t := range terms {
			lists[i], err = r.List(text.AppendWordTerm(nil, t.Word), t.Head)
			if err != nil {
				return list.United{}, 0, err
			}
		}
		union := list.Union(lists)
		return union, union.Bytes(), nil
	})
}

// commonLength returns how many bytes a and b have in common at their beginnings.
func commonLength[S string | []byte](a, b S) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

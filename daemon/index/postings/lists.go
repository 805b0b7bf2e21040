package postings

import (
	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// List returns term's postings. If h refers to blocks, it must be the term's head in this view. Otherwise it
// contains all the postings, and may have been built by the caller. Corrupt postings return text.ErrPostings.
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

// older returns the postings in term's blocks. Adding an item usually changes only the head, so they stay
// cached while items are being added.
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

// ListOf is like List, but looks up the term's head first.
func (r *Cached) ListOf(term []byte) (list.List, error) {
	h, err := r.Head(term)
	if err != nil {
		return list.List{}, err
	}
	return r.List(term, h)
}

// Term is a word term with its head in a view.
type Term struct {
	Word string // as produced by a text.Analyzer
	Head text.Head
}

// Union returns the list.Union of terms, which must not be empty. The result is cached, because short
// prefixes match much of the dictionary and every user types them first.
func (r *Cached) Union(terms []Term) (list.United, error) {
	kind, prefix := []byte(kindUnion), terms[0].Word
	for _, t := range terms {
		kind = text.AppendWordTerm(kind, t.Word) // The leading kind byte never occurs in a word, so it acts as a separator.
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

// commonLength returns the length of the common prefix of a and b.
func commonLength[S string | []byte](a, b S) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

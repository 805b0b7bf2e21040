package text

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
)

// Posting says that an item contains a term.
type Posting struct {
	Number uint32 // of the item, not 0
	Weight Weight
}

// ErrPostings is returned for postings that AppendPostings has not written.
var ErrPostings = errors.New("text: malformed postings")

// AppendPostings appends the encoding of postings. Each is the difference of its number to the one before it, as a uvarint, and its
// weight. Before a number that is not above the one before it, there are two bytes 0, and the difference is that to 0.
func AppendPostings(b []byte, postings []Posting) []byte {
	last := uint32(0)
	for _, p := range postings {
		if p.Number <= last {
			b, last = append(b, 0, 0), 0
		}
		b = append(binary.AppendUvarint(b, uint64(p.Number-last)), byte(p.Weight))
		last = p.Number
	}
	return b
}

// next decodes the posting at b[i], after the one with number last. weight is the place of its weight: len(b) if b is malformed.
func next(b []byte, i int, last uint32) (number uint32, weight int) {
	if step := uint32(b[i]); step-1 < 0x7f && last+step > last {
		return last + step, i + 1
	}
	return nextLong(b, i, last)
}

// nextLong is next for a difference of several bytes, or after two bytes 0.
func nextLong(b []byte, i int, last uint32) (number uint32, weight int) {
	if b[i] == 0 && i+2 < len(b) && b[i+1] == 0 {
		i, last = i+2, 0
	}
	step, n := binary.Uvarint(b[i:])
	if n <= 0 || step == 0 || step > uint64(^last) {
		return 0, len(b)
	}
	return last + uint32(step), i + n
}

// DecodePostings appends the postings in b to to. They ascend, except those of added heads.
func DecodePostings(to []Posting, b []byte) ([]Posting, error) {
	for i, number := 0, uint32(0); i < len(b); i++ {
		if number, i = next(b, i, number); i >= len(b) || number == 0 {
			return to, ErrPostings
		}
		to = append(to, Posting{number, Weight(b[i])})
	}
	return to, nil
}

// EachPosting calls do for each posting in b.
func EachPosting(b []byte, do func(number uint32, w Weight)) error {
	for i, number := 0, uint32(0); i < len(b); i++ {
		if number, i = next(b, i, number); i >= len(b) {
			return ErrPostings
		}
		do(number, Weight(b[i]))
	}
	return nil
}

// Head is the record of a term: how many items have it, and the newest of them. The others are in blocks.
type Head struct {
	Items uint32
	// Upto is the largest number for which blocks are responsible; 0: there are none.
	Upto uint32
	// Newest are encoded postings, with numbers above Upto. Those of added heads may be of any items.
	Newest []byte

	// removed are postings that are still in the blocks or in Newest, see With.
	removed []Posting
}

// Size returns the memory that h refers to, in bytes.
func (h Head) Size() int { return cap(h.Newest) + 8*cap(h.removed) }

// Append appends the encoding of h.
//
//	| items uvarint | upto uvarint | newest |
//
// To add items to a term without reading its record, AppendAdded is appended to that. It has the form of a Head without
// items and blocks.
func (h Head) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(h.Items)), uint64(h.Upto))
	return append(b, h.Newest...)
}

// AppendAdded appends what adds items to the record of a term, which did not have it. The postings ascend.
func AppendAdded(b []byte, postings []Posting) []byte {
	return AppendPostings(append(b, 0, 0), postings)
}

// With returns h with the changes of runs. Its Newest has all that they add. Remaining must be called for it and for each block.
func (h Head) With(c Changes) Head {
	h.Items += uint32(len(c.Added)) - uint32(len(c.Removed))
	if len(c.Added) > 0 {
		h.Newest = AppendAdded(slices.Clip(h.Newest), c.Added)
	}
	h.removed = c.Removed
	return h
}

// Removed returns the postings that runs have removed, in order. The caller must not change them.
func (h *Head) Removed() []Posting { return h.removed }

// Remaining returns encoded postings without those that runs have removed.
func (h *Head) Remaining(b []byte) ([]byte, error) {
	if len(h.removed) == 0 {
		return b, nil
	}
	all, err := DecodePostings(make([]Posting, 0, len(b)/2), b)
	if err != nil {
		return nil, err
	}

	// Few postings are removed, so most of them precede the next removed one and need no search.
	kept, ahead, last := all[:0], h.removed, uint32(0)
	for _, p := range all {
		if p.Number <= last { // The numbers of an added head begin anew.
			ahead = h.removed
		}
		last = p.Number

		if len(ahead) > 0 && ahead[0].Number <= p.Number {
			at, gone := slices.BinarySearchFunc(ahead, p, comparePostings)
			ahead = ahead[at:]
			if gone {
				continue
			}
		}
		kept = append(kept, p)
	}

	if len(kept) == len(all) {
		return b, nil
	}
	return AppendPostings(nil, kept), nil
}

// DecodeHead decodes what Append wrote, and what was added to it. Newest aliases b.
func DecodeHead(b []byte) (Head, error) {
	items, n := binary.Uvarint(b)
	if n <= 0 {
		return Head{}, ErrPostings
	}
	upto, m := binary.Uvarint(b[n:])
	if m <= 0 || items > 1<<32-1 || upto > 1<<32-1 {
		return Head{}, ErrPostings
	}
	newest := b[n+m:]
	return Head{Items: uint32(items) + added(newest, items == 0 && upto == 0), Upto: uint32(upto), Newest: newest}, nil
}

// added returns the number of postings in b that were added to a record: all, or those after the first header in b.
func added(b []byte, all bool) (n uint32) {
	for i := 0; i+1 < len(b); i += 2 {
		if b[i] == 0 {
			all = true
			continue
		}
		for i+1 < len(b) && b[i] >= 0x80 {
			i++
		}
		if all {
			n++
		}
	}
	return n
}

// Change adds the posting of an item to a term or replaces it, or removes it.
type Change struct {
	Posting
	Remove bool
}

// ByItem appends c to to, with one Change for each item.
func (c *Changes) ByItem(to []Change) []Change {
	added, removed := c.Added, c.Removed
	for len(removed) > 0 {
		switch r := removed[0]; {
		case len(added) > 0 && added[0].Number <= r.Number:
			if to, added = append(to, Change{Posting: added[0]}), added[1:]; to[len(to)-1].Number == r.Number {
				removed = removed[1:]
			}
		default:
			to, removed = append(to, Change{Posting: r, Remove: true}), removed[1:]
		}
	}
	for _, p := range added {
		to = append(to, Change{Posting: p})
	}
	return to
}

// Merge appends postings with changes applied to to. Both ascend by number, as does the result.
func Merge(to, postings []Posting, changes []Change) []Posting {
	for _, c := range changes {
		for len(postings) > 0 && postings[0].Number < c.Number {
			to, postings = append(to, postings[0]), postings[1:]
		}
		if len(postings) > 0 && postings[0].Number == c.Number {
			postings = postings[1:]
		}
		if !c.Remove {
			to = append(to, c.Posting)
		}
	}
	return append(to, postings...)
}

// Override returns changes together with those of earlier for other items, in the memory of earlier if that suffices. Both
// ascend by number, as does the result.
func Override(earlier, changes []Change) []Change {
	if len(earlier) == 0 {
		return append(earlier, changes...)
	}
	earlier = append(earlier, changes...)
	slices.SortStableFunc(earlier, func(a, b Change) int { return cmp.Compare(a.Number, b.Number) })
	n := 0
	for i, c := range earlier {
		if i+1 == len(earlier) || earlier[i+1].Number != c.Number {
			earlier[n] = c
			n++
		}
	}
	return earlier[:n]
}

// Term is a term of one item.
type Term struct {
	Text   []byte
	Weight Weight
}

// The kinds of terms: the first byte. No other byte of a term is 0, except the one that ends the attribute of a value.
const (
	kindItem  = 1 // a single term, which all items have
	kindWord  = 2 // followed by a term of an Analyzer
	kindValue = 3 // followed by the name of an attribute, 0, and a value
	kindTitle = 4 // followed by a Title.Key
)

// ItemTerm is a term that all items have.
func ItemTerm() []byte { return []byte{kindItem} }

// AppendWordTerm appends the term for a term of an Analyzer.
func AppendWordTerm[S string | []byte](b []byte, term S) []byte {
	return append(append(b, kindWord), term...)
}

// AppendValueTerm appends the term for an attribute that has, or contains, a value. Neither contains the byte 0.
func AppendValueTerm[S string | []byte](b []byte, attribute, value S) []byte {
	return append(append(append(append(b, kindValue), attribute...), 0), value...)
}

// Word returns the term of an Analyzer in a term of the index; false for other kinds.
func Word(term []byte) ([]byte, bool) {
	if len(term) == 0 || term[0] != kindWord {
		return nil, false
	}
	return term[1:], true
}

// appendTerm appends a term of an item, see Document.Encode.
func appendTerm(b, term []byte, w Weight) []byte {
	return append(append(binary.AppendUvarint(b, uint64(len(term))), term...), byte(w))
}

// LengthOf returns the length of an item with these encoded terms, of which ItemTerm is the first.
func LengthOf(terms []byte) uint64 { return Weight(terms[2]).Length() }

// DecodeTerms appends the terms in b to to. They alias b.
func DecodeTerms(to []Term, b []byte) ([]Term, error) {
	for len(b) > 0 {
		size, n := binary.Uvarint(b)
		if n <= 0 || size >= uint64(len(b)-n) {
			return to, errors.New("text: malformed terms")
		}
		end := n + int(size)
		to = append(to, Term{b[n:end], Weight(b[end])})
		b = b[end+1:]
	}
	return to, nil
}

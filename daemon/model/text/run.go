package text

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
)

// A run has the postings that one batch of writes adds to terms, and those that it removes, by term. The postings of a term are
// those in its record and its blocks (see Head), with all that runs add and without all that they remove. The order of the runs does
// not matter.
//
//	run:   | entry … | offset u32 … | number of offsets u32 |
//	entry: | length uvarint | term | 2 · length + r uvarint | added | if r is 1: length uvarint | removed |
//
// Entries ascend by term. The offsets are those of each 16th entry; with them a term is found without reading the others.
const runStep = 16

// Deltas collects what a run will have. The zero Deltas is empty.
type Deltas struct {
	all    []delta
	sorter sorter

	added, removed []Posting // scratch
	encoded        []byte
}

type delta struct {
	term []byte
	Posting
	removed bool
}

// Add adds a posting to a term. Postings take the least space if their numbers ascend. The bytes of the term must not change until Append has returned.
func (d *Deltas) Add(term []byte, p Posting) { d.all = append(d.all, delta{term, p, false}) }

// Remove removes a posting from a term, see Add.
func (d *Deltas) Remove(term []byte, p Posting) { d.all = append(d.all, delta{term, p, true}) }

// Len returns the number of postings that are added or removed.
func (d *Deltas) Len() int { return len(d.all) }

// Append appends a run with everything in d to b. d is empty then.
func (d *Deltas) Append(b []byte) []byte {
	order := d.sorter.sort(len(d.all), func(place uint64) []byte { return d.all[place].term })
	start := len(b)
	var offsets []byte
	for entry, rest := 0, order; len(rest) > 0; entry++ {
		if entry%runStep == 0 {
			offsets = binary.LittleEndian.AppendUint32(offsets, uint32(len(b)-start))
		}
		term := d.all[rest[0]].term
		d.added, d.removed = d.added[:0], d.removed[:0]
		for len(rest) > 0 && bytes.Equal(d.all[rest[0]].term, term) {
			if x := &d.all[rest[0]]; x.removed {
				d.removed = append(d.removed, x.Posting)
			} else {
				d.added = append(d.added, x.Posting)
			}
			rest = rest[1:]
		}
		b = append(binary.AppendUvarint(b, uint64(len(term))), term...)
		d.encoded = AppendPostings(d.encoded[:0], d.added)
		size := 2 * uint64(len(d.encoded))
		if len(d.removed) > 0 {
			size++
		}
		b = append(binary.AppendUvarint(b, size), d.encoded...)
		if len(d.removed) > 0 {
			d.encoded = AppendPostings(d.encoded[:0], d.removed)
			b = append(binary.AppendUvarint(b, uint64(len(d.encoded))), d.encoded...)
		}
	}
	clear(d.all) // it refers to the terms
	d.all = d.all[:0]
	return binary.LittleEndian.AppendUint32(append(b, offsets...), uint32(len(offsets)/4))
}

// Run is an encoded run that is open for reading.
type Run struct {
	entries, offsets []byte
	from             []byte
}

// OpenRun opens a run, of which only the terms from from on are left; empty: all of them. The Run aliases both.
func OpenRun(b, from []byte) (Run, error) {
	if len(b) < 4 {
		return Run{}, ErrPostings
	}
	offsets := len(b) - 4
	entries := offsets - 4*int(binary.LittleEndian.Uint32(b[offsets:]))
	if entries < 0 {
		return Run{}, ErrPostings
	}
	return Run{b[:entries], b[entries:offsets], from}, nil
}

// Size returns the number of bytes of the encoded run.
func (r *Run) Size() int { return len(r.entries) + len(r.offsets) + 4 }

// EachTerm calls do with the term of each entry, also of those that are not left.
func (r *Run) EachTerm(do func(term []byte)) error {
	for b := r.entries; len(b) > 0; {
		e, rest, err := cutEntry(b)
		if err != nil {
			return err
		}
		do(e.term)
		b = rest
	}
	return nil
}

// runEntry is what a run does to the postings of one term.
type runEntry struct{ term, added, removed []byte }

// cutEntry decodes the first entry of b, which is not empty.
func cutEntry(b []byte) (e runEntry, rest []byte, err error) {
	size, n := binary.Uvarint(b)
	if e.term, b, err = cutBytes(b, n, size); err != nil {
		return e, nil, err
	}
	size, n = binary.Uvarint(b)
	if e.added, b, err = cutBytes(b, n, size/2); err != nil || size%2 == 0 {
		return e, b, err
	}
	size, n = binary.Uvarint(b)
	e.removed, b, err = cutBytes(b, n, size)
	return e, b, err
}

// cutBytes returns the size bytes of b after the first n, and those after them.
func cutBytes(b []byte, n int, size uint64) (part, rest []byte, err error) {
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, ErrPostings
	}
	end := n + int(size)
	return b[n:end], b[end:], nil
}

// since returns the entries of a run from the one of term on, or from the one after it.
func (r *Run) since(term []byte) ([]byte, error) {
	if bytes.Compare(term, r.from) < 0 {
		term = r.from
	}
	rest := r.entries
	for low, high := 0, len(r.offsets)/4; low < high; {
		middle := (low + high) / 2
		at := binary.LittleEndian.Uint32(r.offsets[4*middle:])
		if uint64(at) >= uint64(len(r.entries)) {
			return nil, ErrPostings
		}
		e, _, err := cutEntry(r.entries[at:])
		if err != nil {
			return nil, err
		}
		if bytes.Compare(e.term, term) <= 0 {
			rest, low = r.entries[at:], middle+1
		} else {
			high = middle
		}
	}
	for len(rest) > 0 {
		e, after, err := cutEntry(rest)
		if err != nil {
			return nil, err
		}
		if bytes.Compare(e.term, term) >= 0 {
			break
		}
		rest = after
	}
	return rest, nil
}

// Changes are what runs together do to the postings of a term. Both lists ascend by number. No posting is in both.
type Changes struct {
	Term           []byte
	Added, Removed []Posting
}

func (c *Changes) add(e runEntry) (err error) {
	if c.Added, err = DecodePostings(c.Added, e.added); err == nil {
		c.Removed, err = DecodePostings(c.Removed, e.removed)
	}
	return err
}

// settle sorts the lists, and drops postings that were added and removed again, or removed and added again.
func (c *Changes) settle() {
	SortPostings(c.Added)
	if len(c.Removed) == 0 {
		return
	}
	SortPostings(c.Removed)
	added, removed := c.Added[:0], c.Removed[:0]
	a, r := c.Added, c.Removed
	for len(a)+len(r) > 0 {
		switch order := compareFirst(a, r); {
		case order < 0:
			added, a = append(added, a[0]), a[1:]
		case order > 0:
			removed, r = append(removed, r[0]), r[1:]
		default:
			a, r = a[1:], r[1:]
		}
	}
	c.Added, c.Removed = added, removed
}

// SortPostings sorts postings by number, then by weight. Usually they are sorted already.
func SortPostings(all []Posting) {
	for i := 1; i < len(all); i++ {
		if all[i-1].Number >= all[i].Number {
			slices.SortFunc(all, comparePostings)
			return
		}
	}
}

func comparePostings(a, b Posting) int {
	return cmp.Compare(uint64(a.Number)<<8|uint64(a.Weight), uint64(b.Number)<<8|uint64(b.Weight))
}

// compareFirst compares the first postings of two lists, of which one may be empty: it is the higher one.
func compareFirst(a, b []Posting) int {
	switch {
	case len(a) == 0:
		return 1
	case len(b) == 0:
		return -1
	}
	return comparePostings(a[0], b[0])
}

// Runs are runs that are read together.
type Runs []Run

// Entries returns about how many entries the runs have: one for each of their terms.
func (all Runs) Entries() (n int) {
	for i := range all {
		n += len(all[i].offsets) / 4 * runStep
	}
	return n
}

// Find returns the changes of a term.
func (all Runs) Find(term []byte) (c Changes, err error) {
	c.Term = term
	for i := range all {
		rest, err := all[i].since(term)
		if err != nil {
			return c, err
		}
		if len(rest) == 0 {
			continue
		}
		e, _, err := cutEntry(rest)
		if err == nil && bytes.Equal(e.term, term) {
			err = c.add(e)
		}
		if err != nil {
			return c, err
		}
	}
	c.settle()
	return c, nil
}

// runCursor is a place in a run.
type runCursor struct {
	runEntry
	prefix uint64 // of the term
	run    int
	rest   []byte
}

// advance moves to the next entry. c.rest is not empty.
func (c *runCursor) advance() (err error) {
	c.runEntry, c.rest, err = cutEntry(c.rest)
	c.prefix = prefix(c.term)
	return err
}

// precedes orders cursors by term, then by run. Later runs usually have higher numbers, so the postings of a term arrive sorted.
func (c *runCursor) precedes(o *runCursor) bool {
	if c.prefix != o.prefix {
		return c.prefix < o.prefix
	}
	if order := bytes.Compare(c.term, o.term); order != 0 {
		return order < 0
	}
	return c.run < o.run
}

// From returns the changes of all terms from term on, in order; none of terms that have not changed in the end. They are valid until the next ones. An error ends them.
func (all Runs) From(term []byte) iter.Seq2[Changes, error] {
	return func(yield func(Changes, error) bool) {
		c, err := all.cursor(term, nil)
		for ; err == nil && c.Changes() != nil; err = c.Next() {
			if !yield(*c.Changes(), nil) {
				return
			}
		}
		if err != nil {
			yield(Changes{}, err)
		}
	}
}

// sinkCursor restores the heap below i.
func sinkCursor(heap []*runCursor, i int) {
	for {
		first := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(heap); child++ {
			if heap[child].precedes(heap[first]) {
				first = child
			}
		}
		if first == i {
			return
		}
		heap[i], heap[first] = heap[first], heap[i]
		i = first
	}
}

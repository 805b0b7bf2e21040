package text

import "bytes"

// nearEntries is the number of entries that Run.skip scans before falling back to a binary search.
const nearEntries = 4

// ChangesCursor iterates in term order over the combined changes in a set of runs, skipping terms with no net
// change.
//
// It merges the runs lazily, so its cost does not depend on terms that it never reaches. Its methods fail
// only with ErrPostings, after which it must not be used.
type ChangesCursor struct {
	runs   Runs
	prefix []byte
	heap   []*runCursor // min-heap by term, positioned after the current term

	present Changes
	ended   bool
}

// Begun returns a cursor over the terms that start with prefix, positioned at the first. The cursor retains
// prefix.
func (all Runs) Begun(prefix []byte) (*ChangesCursor, error) { return all.cursor(prefix, prefix) }

// cursor returns a cursor over the terms that start with prefix, positioned at the first term >= from.
func (all Runs) cursor(from, prefix []byte) (*ChangesCursor, error) {
	c := &ChangesCursor{runs: all, prefix: prefix}
	var places []runCursor
	for i := range all {
		rest, err := all[i].since(from)
		if err != nil {
			return nil, err
		}
		if len(rest) == 0 {
			continue
		}

		place := runCursor{run: i, rest: rest}
		if err := place.advance(); err != nil {
			return nil, err
		}
		if bytes.HasPrefix(place.term, prefix) {
			places = append(places, place)
		}
	}

	c.heap = make([]*runCursor, len(places))
	for i := range places {
		c.heap[i] = &places[i]
	}
	for i := len(c.heap)/2 - 1; i >= 0; i-- {
		sinkCursor(c.heap, i)
	}
	return c, c.Next()
}

// Changes returns the current term's changes, or nil at the end. Their postings are valid until the cursor
// moves.
func (c *ChangesCursor) Changes() *Changes {
	if c.ended {
		return nil
	}
	return &c.present
}

// Next moves to the next term.
func (c *ChangesCursor) Next() error {
	for len(c.heap) > 0 && bytes.HasPrefix(c.heap[0].term, c.prefix) {
		c.present = Changes{c.heap[0].term, c.present.Added[:0], c.present.Removed[:0]}
		for len(c.heap) > 0 && bytes.Equal(c.heap[0].term, c.present.Term) {
			if err := c.present.add(c.heap[0].runEntry); err != nil {
				return err
			}
			if err := c.advanceRoot(); err != nil {
				return err
			}
		}

		c.present.settle()
		if len(c.present.Added)+len(c.present.Removed) > 0 {
			return nil
		}
	}
	c.ended = true
	return nil
}

// SkipTo advances to the first term at or after term. It never moves backwards.
func (c *ChangesCursor) SkipTo(term []byte) error {
	if c.ended || bytes.Compare(c.present.Term, term) >= 0 {
		return nil
	}

	for len(c.heap) > 0 && bytes.Compare(c.heap[0].term, term) < 0 {
		root := c.heap[0]
		rest, err := c.runs[root.run].skip(root.rest, term)
		if err != nil {
			return err
		}
		root.rest = rest
		if err := c.advanceRoot(); err != nil {
			return err
		}
	}
	return c.Next()
}

// advanceRoot moves the run with the lowest term to its next entry.
func (c *ChangesCursor) advanceRoot() error {
	if root := c.heap[0]; len(root.rest) == 0 {
		c.heap[0] = c.heap[len(c.heap)-1]
		c.heap = c.heap[:len(c.heap)-1]
	} else if err := root.advance(); err != nil {
		return err
	}
	sinkCursor(c.heap, 0)
	return nil
}

// skip advances rest, a suffix of r's entries, to the first entry at or after term.
func (r *Run) skip(rest, term []byte) ([]byte, error) {
	for range nearEntries {
		if len(rest) == 0 {
			return nil, nil
		}
		e, after, err := cutEntry(rest)
		if err != nil || bytes.Compare(e.term, term) >= 0 {
			return rest, err
		}
		rest = after
	}

	found, err := r.since(term)
	if err == nil && len(found) > len(rest) { // The entries are out of order, and moving backwards could loop forever.
		return nil, ErrPostings
	}
	return found, err
}

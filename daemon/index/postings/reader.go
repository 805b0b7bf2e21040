// Package postings stores which items of a collection have which terms.
//
// The postings of a term are in three places. Its record has how many there are, and the newest ones; blocks have the older ones, by number
// (see text.Head). Each batch of writes appends a run with its changes, whatever terms they have (see text.Run). Many runs together are
// merged into the records and the blocks, a part of the terms at a time: most terms are then in several of them, and change only once.
//
// Guarantees: a Reader finds the same postings whatever has been merged. Members with the same applied index have the same postings,
// but may store them differently: that depends on their batches. Both sides use a batch and a view of the caller, so postings are always those of
// the position there.
//
// DESIGN.md has the formats and the costs.
//
// Callers: apply has a Writer for each collection; query reads through a Cached.
package postings

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
)

// begin moves it from the first key of a collection to its first run, and returns what of the runs has been merged. Merged runs leave traces in
// the store that would take long to skip.
func begin(it *state.Iter, c entity.CollectionID) (m entity.Merging, ok bool, err error) {
	if entity.RunIn(it.Key()) > 0 {
		return m, true, nil
	}
	if m, err = entity.DecodeMerging(bytes.Clone(it.Value())); err != nil {
		return m, false, err
	}
	return m, it.SeekGE(entity.AppendRunKey(nil, c, m.First)), nil
}

// storedRuns are the runs of a collection in one view.
type storedRuns struct {
	merging entity.Merging
	records [][]byte // with ascending numbers, from merging.First on
}

// readMerging returns what of the runs of a collection has been merged.
func readMerging(view *state.View, c entity.CollectionID) (entity.Merging, error) {
	record, ok, err := view.Get(entity.AppendRunKey(nil, c, 0))
	if !ok || err != nil {
		return entity.Merging{First: 1}, err
	}
	return entity.DecodeMerging(bytes.Clone(record))
}

// readRuns returns copies of the runs of a collection.
func readRuns(view *state.View, c entity.CollectionID) (s storedRuns, err error) {
	s.merging, err = readMerging(view, c)
	if err == nil {
		_, upper := entity.RunBounds(c)
		err = view.Scan(entity.AppendRunKey(nil, c, s.merging.First), upper, func(_, record []byte) error {
			s.records = append(s.records, bytes.Clone(record))
			return nil
		})
	}
	if err != nil {
		return s, fmt.Errorf("read the runs of collection %d: %w", c, err)
	}
	return s, nil
}

// open returns the runs without the terms that m says are merged.
func (s storedRuns) open(m entity.Merging) (runs text.Runs, err error) {
	runs = make(text.Runs, len(s.records))
	for i, record := range s.records {
		if runs[i], err = text.OpenRun(record, m.FromOf(s.merging.First+uint64(i))); err != nil {
			return nil, err
		}
	}
	return runs, nil
}

// LargestBacklog returns the largest backlog of all collections.
func LargestBacklog(view *state.View) (most Backlog, err error) {
	it := view.Iter(entity.AllRunBounds())
	defer closing.Into(&err, it)
	for ok := it.First(); ok && err == nil; {
		_, c, _ := entity.ParseIndexKey(it.Key())
		runs, size := 0, 0
		for _, ok, err = begin(it, c); ok && err == nil; ok = it.Next() {
			if _, other, _ := entity.ParseIndexKey(it.Key()); other != c {
				break
			}
			runs, size = runs+1, size+len(it.Value())
		}
		most = max(most, backlogOf(runs, size))
	}
	return most, err
}

// Reader reads the postings of one collection. It is owned by one goroutine.
type Reader struct {
	view       *state.View
	collection entity.CollectionID
	runs       text.Runs
}

// NewReader returns a Reader for the postings of a collection in view.
func NewReader(view *state.View, c entity.CollectionID) (*Reader, error) {
	stored, err := readRuns(view, c)
	if err != nil {
		return nil, err
	}
	runs, err := stored.open(stored.merging)
	return &Reader{view: view, collection: c, runs: runs}, err
}

// Head returns the head of a term; its Items are 0 if no item has the term.
func (r *Reader) Head(term []byte) (h text.Head, err error) {
	record, ok, err := r.view.Get(entity.AppendPostingKey(nil, r.collection, term))
	if err == nil && ok {
		h, err = text.DecodeHead(bytes.Clone(record))
	}
	if err != nil || len(r.runs) == 0 {
		return h, err
	}
	changes, err := r.runs.Find(term)
	return h.With(changes), err
}

// Each calls do with all postings of a term with the head h, in parts.
func (r *Reader) Each(term []byte, h text.Head, do func([]byte) error) error {
	part := func(b []byte) error {
		b, err := h.Remaining(b)
		if err != nil {
			return err
		}
		return do(b)
	}
	if h.Upto > 0 {
		if err := eachBlock(r.view, r.collection, term, h.Upto, part); err != nil {
			return err
		}
	}
	return part(h.Newest)
}

// eachBlock calls do with each block of a term, of which the last one ends at upto.
func eachBlock(view *state.View, c entity.CollectionID, term []byte, upto uint32, do func([]byte) error) error {
	lower, upper := entity.AppendOlderKey(nil, c, term, 0), append(entity.AppendOlderKey(nil, c, term, upto), 0)
	return view.Scan(lower, upper, func(_, block []byte) error { return do(block) })
}

// recordBounds returns the half-open range of the keys of the records of the terms that begin with prefix.
func recordBounds(c entity.CollectionID, prefix []byte) (lower, upper []byte) {
	lower = entity.AppendPostingKey(nil, c, prefix)
	return lower, append(slices.Clone(lower), 0xff) // No UTF-8 has this byte.
}

// Terms calls do for each term that begins with prefix and that items have, in order, until do returns false. head reads its head. The term
// and the head are valid until do returns.
func (r *Reader) Terms(prefix []byte, do func(term []byte, head func() (text.Head, error)) (bool, error)) error {
	return r.Walk(prefix, func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		more, err := do(term, head)
		return 0, more, err
	})
}

// Walk is Terms for a caller that can rule out terms by their beginning: if do returns a skip above 0, the other terms that begin with the
// first skip bytes of this one are left out.
func (r *Reader) Walk(prefix []byte, do func(term []byte, head func() (text.Head, error)) (skip int, more bool, err error)) (err error) {
	inRuns, err := r.runs.Begun(prefix)
	if err != nil {
		return err
	}
	it := r.view.Iter(recordBounds(r.collection, prefix))
	defer closing.Into(&err, it)

	var isStored bool         // it is at the present term
	var changes *text.Changes // of the present term; nil: it has none
	head := func() (h text.Head, err error) {
		if isStored {
			h, err = text.DecodeHead(it.Value())
		}
		return withChanges(h, changes), err
	}

	var past, key []byte
	for ok := it.First(); ok || inRuns.Changes() != nil; {
		var term []byte
		if ok {
			_, _, term = entity.ParseIndexKey(it.Key())
		}
		term, isStored, changes = firstOf(term, ok, inRuns.Changes())

		skip, more, err := visitUnlessEmptied(term, changes, head, do)
		if err == nil && changes != nil {
			err = r.view.Err() // Terms that only runs have cause no read of the store, which would notice the end of the view.
		}
		if err != nil || !more {
			return err
		}

		switch {
		case skip > 0:
			past = appendPast(past[:0], term[:skip])
			key = entity.AppendPostingKey(key[:0], r.collection, past)
			ok = ok && advance(it, key)
			err = inRuns.SkipTo(past)
		case changes != nil:
			err = inRuns.Next()
		}
		if err != nil {
			return err
		}
		if skip == 0 && isStored {
			ok = it.Next()
		}
	}
	return nil
}

// firstOf returns the next term of a walk, given the next one that has a record, if there is one, and the next changes in runs, which may
// be nil. It also returns whether that term has the record, and the changes if they are its own.
func firstOf(recorded []byte, hasRecord bool, next *text.Changes) (term []byte, isRecorded bool, changes *text.Changes) {
	if next == nil {
		return recorded, hasRecord, nil
	}
	if !hasRecord {
		return next.Term, false, next
	}

	order := bytes.Compare(recorded, next.Term)
	if order < 0 {
		return recorded, true, nil
	}
	return next.Term, order == 0, next
}

// visitUnlessEmptied calls visit for a term, unless its changes in runs, which may be nil, remove its last postings.
func visitUnlessEmptied(term []byte, changes *text.Changes, head func() (text.Head, error), visit Visitor) (skip int, more bool, _ error) {
	if changes != nil && len(changes.Added) == 0 {
		h, err := head()
		if err != nil || h.Items == 0 {
			return 0, true, err
		}
	}
	return visit(term, head)
}

// withChanges returns a head with the changes of a cursor, which may be nil. The result does not refer to them.
func withChanges(h text.Head, changes *text.Changes) text.Head {
	if changes == nil {
		return h
	}

	own := text.Changes{Added: changes.Added}
	if len(changes.Removed) > 0 {
		own.Removed = slices.Clone(changes.Removed)
	}
	return h.With(own)
}

// appendPast appends a bound that follows all terms with a beginning, and no other term.
func appendPast(b, beginning []byte) []byte {
	return append(append(b, beginning...), 0xff) // No UTF-8 has this byte.
}

// advance moves it to the first key from key on, and reports whether there is one. A few steps are cheaper than a seek, and usually enough.
func advance(it *state.Iter, key []byte) bool {
	for range 4 {
		if bytes.Compare(it.Key(), key) >= 0 {
			return true
		}
		if !it.Next() {
			return false
		}
	}
	return bytes.Compare(it.Key(), key) >= 0 || it.SeekGE(key)
}

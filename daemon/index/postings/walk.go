package postings

import (
	"bytes"
	"math/bits"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// checkedSteps is the number of terms that an in-memory walk visits between checks for cancellation.
	checkedSteps = 1024
	// termsPerStep is the number of consecutive stored terms that can be read for the cost of one seek.
	termsPerStep = 64
)

// Visitor is called for each term in a walk. See Reader.Walk.
type Visitor = func(term []byte, head func() (text.Head, error)) (skip int, more bool, err error)

// Terms is like Reader.Terms. It does not cache the heads that it reads, so callers should cache their own
// results with Remember.
func (r *Cached) Terms(prefix []byte, do func(term []byte, head func() (text.Head, error)) (bool, error)) error {
	if r.whole != nil {
		return r.confinedTerms(prefix, do)
	}
	return r.Walk(prefix, func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		more, err := do(term, head)
		return 0, more, err
	})
}

// Walk visits the same terms as Reader.Walk, but uses the in-memory dictionary if it is loaded.
func (r *Cached) Walk(prefix []byte, visit Visitor) (err error) {
	if r.whole != nil {
		return r.whole.Walk(prefix, visit)
	}

	key := dictionaryKey{r.collection, string(text.Initial(prefix))}
	stored, edits := r.cache.listed(key, r.view.Revision())
	if stored == nil {
		return r.walkStore(key, prefix, visit)
	}

	plain, err := r.reader()
	if err != nil {
		return err
	}
	inRuns, err := plain.runs.Begun(prefix)
	if err != nil {
		return err
	}
	w := memoryWalk{reader: r, prefix: prefix, listed: stored.seek(prefix), edits: withPrefix(edits, prefix), inRuns: inRuns}
	defer closing.Into(&err, &w)
	return w.run(visit)
}

// walkStore implements Walk without an in-memory dictionary. It starts building one once the walks have cost
// as much as the build will, so a dictionary that is repeatedly evicted or invalidated never costs much more
// than it saves.
func (r *Cached) walkStore(key dictionaryKey, prefix []byte, visit Visitor) error {
	plain, err := r.reader()
	if err != nil {
		return err
	}
	terms, skips := 0, 1 // Count the initial seek.
	err = plain.Walk(prefix, func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		skip, more, err := visit(term, head)
		terms++
		skips += min(skip, 1)
		return skip, more, err
	})
	if err != nil || key.prefix == "" {
		return err
	}

	// Looking up the size also costs a read, so do it only when the step count crosses a power of two.
	steps := skips + terms/termsPerStep
	walked := r.cache.noteWalk(key, steps)
	if walked == 0 || bits.Len(uint(walked)) == bits.Len(uint(walked-steps)) {
		return nil
	}
	size, err := r.view.Size(recordBounds(r.collection, []byte(key.prefix)))
	if err == nil && uint64(walked)*stepBytes >= size {
		r.cache.startListing([]dictionaryKey{key}, r.view.Tasks())
	}
	return err
}

// withPrefix returns the edits whose terms start with prefix.
func withPrefix(edits []edit, prefix []byte) []edit {
	first, _ := slices.BinarySearchFunc(edits, edit{term: prefix}, compareEdits)
	edits = edits[first:]
	return edits[:leading(edits, prefix)]
}

// leading returns the number of leading edits whose terms start with prefix.
func leading(edits []edit, prefix []byte) int {
	if len(edits) == 0 || !bytes.HasPrefix(edits[0].term, prefix) {
		return 0
	}
	return sort.Search(len(edits), func(i int) bool { return !bytes.HasPrefix(edits[i].term, prefix) })
}

// memoryWalk visits the terms that start with a prefix by merging a listing, its edits and the runs.
type memoryWalk struct {
	reader *Cached
	prefix []byte

	// All three sources are positioned at or after the current term.
	listed *listingCursor
	edits  []edit
	inRuns *text.ChangesCursor

	term      []byte        // the current term
	hasRecord bool          // whether term has a record
	changes   *text.Changes // term's changes, or nil

	records   *state.Iter // nil until a head is read
	key, past []byte      // scratch
}

func (w *memoryWalk) run(visit Visitor) error {
	head := w.head
	for steps := 0; w.next(); steps++ {
		if steps%checkedSteps == 0 && w.reader.view.Err() != nil {
			return w.reader.view.Err()
		}

		skip, more, err := visitUnlessEmptied(w.term, w.changes, head, visit)
		if err != nil || !more {
			return err
		}
		if err := w.pass(skip); err != nil {
			return err
		}
	}
	return nil
}

// next moves to the lowest remaining term, and reports whether there is one.
func (w *memoryWalk) next() bool {
	recorded, ok := w.nextRecorded()
	w.term, w.hasRecord, w.changes = firstOf(recorded, ok, w.inRuns.Changes())
	return w.hasRecord || w.changes != nil
}

// nextRecorded returns the lowest remaining term that has a stored record, if any.
func (w *memoryWalk) nextRecorded() (term []byte, ok bool) {
	for {
		hasListed := !w.listed.ended && bytes.HasPrefix(w.listed.term, w.prefix)
		if len(w.edits) == 0 || hasListed && bytes.Compare(w.listed.term, w.edits[0].term) < 0 {
			return w.listed.term, hasListed
		}
		if w.edits[0].hasRecord {
			return w.edits[0].term, true
		}
		w.passRecorded(w.edits[0].term)
	}
}

// passRecorded advances the listing and the edits past term. Neither may be positioned before it.
func (w *memoryWalk) passRecorded(term []byte) {
	if len(w.edits) > 0 && bytes.Equal(w.edits[0].term, term) {
		w.edits = w.edits[1:]
	}
	if !w.listed.ended && bytes.Equal(w.listed.term, term) {
		w.listed.next()
	}
}

// pass advances past the current term and, if skip is positive, past all terms that share its first skip
// bytes.
func (w *memoryWalk) pass(skip int) error {
	if skip == 0 {
		w.passRecorded(w.term)
		if w.changes == nil {
			return nil
		}
		return w.inRuns.Next()
	}

	// Advance the listing last, because w.term may alias its buffer.
	beginning := w.term[:skip]
	w.edits = w.edits[leading(w.edits, beginning):]
	if next := w.inRuns.Changes(); next != nil && bytes.HasPrefix(next.Term, beginning) {
		w.past = appendPast(w.past[:0], beginning)
		if err := w.inRuns.SkipTo(w.past); err != nil {
			return err
		}
	}
	if !w.listed.ended && bytes.HasPrefix(w.listed.term, beginning) {
		w.listed.skip(skip)
	}
	return nil
}

// head returns the current term's head. Terms are visited in key order, so one iterator serves all lookups.
func (w *memoryWalk) head() (text.Head, error) {
	r, term := w.reader, w.term
	if !w.hasRecord {
		return withChanges(text.Head{}, w.changes), nil
	}
	if h, known := r.Recall(kindHead, term).(text.Head); known { // Most words are a prefix only of their own term, which was just looked up.
		return h, nil
	}

	if w.records == nil {
		w.records = r.view.Iter(recordBounds(r.collection, w.prefix))
	}
	w.key = entity.AppendPostingKey(w.key[:0], r.collection, term)
	record, _, err := w.records.Get(w.key)
	if err != nil {
		return text.Head{}, err
	}
	h, err := text.DecodeHead(record)
	return withChanges(h, w.changes), err
}

// Close releases the walk's iterator.
func (w *memoryWalk) Close() error {
	if w.records == nil {
		return nil
	}
	return w.records.Close()
}

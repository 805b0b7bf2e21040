package postings

import (
	"bytes"
	"math/bits"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// checkedSteps is the number of terms that an in-memory walk visits between checks for cancellation.
	checkedSteps = 1024
	// termsPerStep is how many neighbouring terms of the store cost as much as one skip.
	termsPerStep = 64
)

// Visitor is called for the terms of a walk, see Reader.Walk.
type Visitor = func(term []byte, head func() (text.Head, error)) (skip int, more bool, err error)

// Terms is Reader.Terms. It reads the heads from the store, so callers Remember what they make of them.
func (r *Cached) Terms(prefix []byte, do func(term []byte, head func() (text.Head, error)) (bool, error)) error {
	if r.whole != nil {
		return r.confinedTerms(prefix, do)
	}
	return r.Walk(prefix, func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		more, err := do(term, head)
		return 0, more, err
	})
}

// Walk is Reader.Walk, and visits exactly the same terms. It takes them from memory if their dictionary is there.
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
	terms, skips := 0, 1 // The first term must be sought too.
	err = plain.Walk(prefix, func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		skip, more, err := visit(term, head)
		terms++
		skips += min(skip, 1)
		return skip, more, err
	})
	if err != nil || key.prefix == "" {
		return err
	}

	// The size is a read too, so it is looked up only when the walks have doubled.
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

// withPrefix returns the edits of the terms that begin with prefix.
func withPrefix(edits []edit, prefix []byte) []edit {
	first, _ := slices.BinarySearchFunc(edits, edit{term: prefix}, compareEdits)
	edits = edits[first:]
	return edits[:leading(edits, prefix)]
}

// leading returns how many of the first edits are of terms that begin with prefix.
func leading(edits []edit, prefix []byte) int {
	if len(edits) == 0 || !bytes.HasPrefix(edits[0].term, prefix) {
		return 0
	}
	return sort.Search(len(edits), func(i int) bool { return !bytes.HasPrefix(edits[i].term, prefix) })
}

// memoryWalk visits the terms of a listing that begin with a prefix, as edits and runs have changed them.
type memoryWalk struct {
	reader *Cached
	prefix []byte

	// None of these is before the present term.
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

// next makes the lowest of the remaining terms the present one, and reports whether there is one.
func (w *memoryWalk) next() bool {
	recorded, ok := w.nextRecorded()
	w.term, w.hasRecord, w.changes = firstOf(recorded, ok, w.inRuns.Changes())
	return w.hasRecord || w.changes != nil
}

// nextRecorded returns the lowest of the remaining terms that has a record, if there is one.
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

	// The listing moves last, because the term may be in its memory.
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

// head returns the head of the present term. Records are read in order.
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

// Close ends the walk.
func (w *memoryWalk) Close() error {
	if w.records == nil {
		return nil
	}
	return w.records.Close()
}

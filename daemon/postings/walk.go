package postings

import (
	"bytes"
	"sort"

	"github.com/tidaldb/tidal/daemon/text"
)

// checkedSteps is how many terms a walk in memory visits before it looks whether its view has ended.
const checkedSteps = 1024

// Visitor is called for the terms of a walk, see Reader.Walk.
type Visitor = func(term []byte, head func() (text.Head, error)) (skip int, more bool, err error)

// Walk is Reader.Walk, and visits exactly the same terms. Those of a short prefix that is walked often are kept in memory, see dictionary.
func (r *Cached) Walk(prefix []byte, visit Visitor) error {
	if r.whole != nil {
		return r.whole.Walk(prefix, visit)
	}

	key := dictionaryKey{r.collection, string(prefix)}
	stored, edits := r.cache.listed(key, r.view.Revision())
	if stored == nil {
		return r.walkStore(key, visit)
	}

	inRuns, err := r.editsOfRuns(prefix)
	if err != nil {
		return err
	}
	return r.walkListing(stored.first(), mergeEdits(edits, inRuns), visit)
}

// walkStore is Walk without a dictionary. It has one made once the walks have cost as much as that will, so that a dictionary which is
// evicted or outdated again and again never costs much more than it saves.
func (r *Cached) walkStore(key dictionaryKey, visit Visitor) error {
	plain, err := r.reader()
	if err != nil {
		return err
	}
	steps := 1 // An empty range costs a step too.
	err = plain.Walk([]byte(key.prefix), func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		steps++
		return visit(term, head)
	})
	if err != nil || len(key.prefix) > longestListedPrefix {
		return err
	}

	walked := r.cache.noteWalk(key, steps)
	if walked == 0 {
		return nil
	}
	size, err := r.view.Size(recordBounds(r.collection, []byte(key.prefix)))
	if err == nil && uint64(walked)*stepBytes >= size {
		r.cache.startListing(key, r.view.Tasks())
	}
	return err
}

// editsOfRuns returns what the runs do to the terms that begin with prefix.
func (r *Cached) editsOfRuns(prefix []byte) ([]edit, error) {
	return Remember(r, kindRunEdits, prefix, func() (edits []edit, size int, err error) {
		plain, err := r.reader()
		if err != nil {
			return nil, 0, err
		}

		changed, err := plain.changed(prefix)
		for _, c := range changed {
			e := edit{term: bytes.Clone(c.Term), state: termDoubtful}
			if len(c.Added) > 0 {
				e.state = termPresent
			}
			edits = append(edits, e)
		}
		return edits, editBytes * len(edits), err
	})
}

// walkListing visits the terms from a cursor on, as edits have changed them.
func (r *Cached) walkListing(listed *listingCursor, edits []edit, visit Visitor) error {
	var term []byte
	head := func() (text.Head, error) { return r.Head(term) }
	for steps := 0; !listed.ended || len(edits) > 0; steps++ {
		if steps%checkedSteps == 0 && r.view.Err() != nil {
			return r.view.Err()
		}

		term = listed.term
		state := termPresent
		if len(edits) > 0 && (listed.ended || bytes.Compare(edits[0].term, term) <= 0) {
			term, state = edits[0].term, edits[0].state
			edits = edits[1:]
		}

		skip, more, err := visitIfPresent(term, state, head, visit)
		if err != nil || !more {
			return err
		}

		if skip > 0 {
			edits = afterPrefix(edits, term[:skip])
		}
		switch {
		case listed.ended:
		case skip > 0 && bytes.HasPrefix(listed.term, term[:skip]):
			listed.skip(skip)
		case bytes.Equal(listed.term, term):
			listed.next()
		}
	}
	return nil
}

func visitIfPresent(term []byte, state termState, head func() (text.Head, error), visit Visitor) (skip int, more bool, err error) {
	if state == termDoubtful {
		h, err := head()
		if err != nil || h.Items == 0 {
			return 0, true, err
		}
	}
	if state == termAbsent {
		return 0, true, nil
	}
	return visit(term, head)
}

// afterPrefix returns edits without the first ones, whose terms begin with prefix.
func afterPrefix(edits []edit, prefix []byte) []edit {
	if len(edits) == 0 || !bytes.HasPrefix(edits[0].term, prefix) {
		return edits
	}
	return edits[sort.Search(len(edits), func(i int) bool { return !bytes.HasPrefix(edits[i].term, prefix) }):]
}

package postings

import (
	"bytes"
	"slices"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// stepBytes is how much of the store a task can list in the time of one step of a walk there, which usually reads a block.
	stepBytes = 4096
	// A dictionary is dropped once commits have written more than leastEdits of its terms, and more than one of editShare.
	leastEdits = 2048
	editShare  = 16
	// editBytes is about the memory of an edit.
	editBytes = 64
	// warmedBytes is the size in the store from which the terms with an initial are listed before any search needs them. Those take at
	// most one of warmedShare parts of the budget.
	warmedBytes = 256 << 10
	warmedShare = 4
)

// dictionary has the terms with one text.Initial that have a record in the store. A task lists them once, and commits then note the
// records that they write. No read waits for that task: it walks the store meanwhile.
//
// The account of the cache guards its fields.
type dictionary struct {
	entry memory.Entry

	walked  int  // the steps of walks in the store
	started bool // The task has been started, and commits note their writes.

	listing *listing // nil: the task has not finished, or the terms are too many
	edits   []edit   // ascending, one for each term; a commit replaces the slice
	since   uint64   // The listing with the edits holds for the views from this revision on.

	committing []edit // of the present commit
}

type dictionaryKey struct {
	collection entity.CollectionID
	prefix     string // see text.Initial
}

// edit says what has become of a term since it was listed.
type edit struct {
	term      []byte
	hasRecord bool
}

func compareEdits(a, b edit) int { return bytes.Compare(a.term, b.term) }

// mergeEdits returns the edits of later, and those of earlier for other terms, in order. It changes neither.
func mergeEdits(earlier, later []edit) []edit {
	if len(later) == 0 {
		return earlier
	}

	merged := make([]edit, 0, len(earlier)+len(later))
	for _, e := range later {
		before, replaces := slices.BinarySearchFunc(earlier, e, compareEdits)
		merged = append(append(merged, earlier[:before]...), e)
		earlier = earlier[before:]
		if replaces {
			earlier = earlier[1:]
		}
	}
	return append(merged, earlier...)
}

// noteRecord gives the write of the record of a term to its dictionary, and appends that to noted if it had no write of this commit yet.
// REQUIRES: account held.
func (c *cache) noteRecord(collection entity.CollectionID, term []byte, op state.Op, noted []*dictionary) []*dictionary {
	if len(c.dictionaries) == 0 {
		return noted
	}
	d := c.dictionaries[dictionaryKey{collection, string(text.Initial(term))}]
	if d == nil || !d.started {
		return noted
	}

	if len(d.committing) == 0 {
		noted = append(noted, d)
	}
	d.committing = append(d.committing, edit{term: bytes.Clone(term), hasRecord: op != state.OpDelete})
	return noted
}

// commit makes the edits of a commit a part of d. REQUIRES: account held.
func (d *dictionary) commit(revision uint64) {
	// A batch writes the record of a term only once, see Writer.Merge.
	slices.SortFunc(d.committing, compareEdits)
	d.edits = mergeEdits(d.edits, d.committing)
	d.committing = nil
	d.since = revision

	most := leastEdits
	if d.listing != nil {
		most = max(most, d.listing.terms()/editShare)
	}
	if len(d.edits) > most {
		d.entry.Drop()
		return
	}
	d.resize()
}

// resize updates the entry of d, which may evict it. REQUIRES: account held.
func (d *dictionary) resize() {
	size := entryBytes + editBytes*len(d.edits)
	if d.listing != nil {
		size += d.listing.bytes()
	}
	d.entry.Resize(int64(size))
}

// listed returns the terms with a prefix that have records in the view with a revision; nil: they are not in memory.
func (c *cache) listed(key dictionaryKey, revision uint64) (*listing, []edit) {
	c.account.Lock()
	defer c.account.Unlock()
	d := c.dictionaries[key]
	if d == nil || revision < d.since {
		return nil, nil
	}
	d.entry.Touch()
	return d.listing, d.edits
}

// unstarted returns a dictionary, and makes it if there is none; nil: its task has been started, or there is no room for it.
// REQUIRES: account held.
func (c *cache) unstarted(key dictionaryKey) *dictionary {
	d := c.dictionaries[key]
	if d == nil {
		d = &dictionary{entry: c.account.NewEntry(func() { delete(c.dictionaries, key) })}
		c.dictionaries[key] = d
		d.resize()
	}
	if d.started || c.dictionaries[key] != d {
		return nil
	}
	return d
}

// noteWalk counts the steps of a walk in the store. It returns those of all such walks, or 0 if no task is needed.
func (c *cache) noteWalk(key dictionaryKey, steps int) (walked int) {
	c.account.Lock()
	defer c.account.Unlock()
	d := c.unstarted(key)
	if d == nil {
		return 0
	}
	d.walked += steps
	return d.walked
}

// startListing starts a task that lists some dictionaries one after the other, but for those that have one.
func (c *cache) startListing(keys []dictionaryKey, tasks state.Tasks) {
	c.account.Lock()
	defer c.account.Unlock()
	began, started := c.revision, map[dictionaryKey]*dictionary{}
	for _, key := range keys {
		if d := c.unstarted(key); d != nil {
			d.started, d.since = true, began
			started[key] = d
		}
	}
	if len(started) == 0 {
		return
	}

	tasks.Start(0, func(view *state.View) {
		if view.Turn().Lock(c.listing) != nil { // The store is being closed.
			return
		}
		defer func() { <-c.listing }()

		for key, d := range started {
			// A commit is announced before a view can show it, so the view may be a moment too old.
			if view.Revision() < began {
				c.finishListing(key, d, nil, false)
				continue
			}
			l, err := readListing(view, key, int(c.account.Largest()/2)) // The rest is for the edits.
			c.finishListing(key, d, l, err == nil)
		}
	})
}

// finishListing gives d its listing. Without ok it drops d, so that a later walk starts another task.
func (c *cache) finishListing(key dictionaryKey, d *dictionary, l *listing, ok bool) {
	c.account.Lock()
	defer c.account.Unlock()
	switch {
	case c.dictionaries[key] != d:
	case !ok:
		d.entry.Drop()
	default:
		d.listing = l
		d.resize()
	}
}

// readListing lists the records of the terms with a prefix; nil: that would take more than so many bytes.
func readListing(view *state.View, key dictionaryKey, mostBytes int) (_ *listing, err error) {
	it := view.Iter(recordBounds(key.collection, []byte(key.prefix)))
	defer closing.Into(&err, it)

	var l listing
	for ok := it.First(); ok; ok = it.Next() {
		_, _, term := entity.ParseIndexKey(it.Key())
		if !l.add(term) || l.bytes() > mostBytes {
			return nil, nil
		}
	}
	return l.finished(), nil
}

// Warm has the large dictionaries listed in the background, as far as they fit. Errors: those of the view.
func (r *Cached) Warm() error {
	plain, err := r.reader()
	if err != nil {
		return err
	}

	var keys []dictionaryKey
	room := uint64(r.cache.account.Share() / warmedShare)
	err = plain.Walk(text.AppendWordTerm(nil, ""), func(term []byte, _ func() (text.Head, error)) (skip int, more bool, _ error) {
		initial := text.Initial(term)
		if initial == nil {
			return 0, true, nil
		}
		if text.IsSpelling(term) { // They are only ever looked up.
			return len(initial), true, nil
		}
		size, err := r.view.Size(recordBounds(r.collection, initial))
		if listed := size / 2; size >= warmedBytes && listed <= room { // A listing has no postings.
			keys = append(keys, dictionaryKey{r.collection, string(initial)})
			room -= listed
		}
		return len(initial), true, err
	})
	if err == nil {
		r.cache.startListing(keys, r.view.Tasks())
	}
	return err
}

package postings

import (
	"bytes"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// stepBytes is the number of stored bytes that a listing task can scan for the cost of one on-disk walk
	// step, which usually reads a block.
	stepBytes = 4096
	// A dictionary is dropped once commits have written more than leastEdits of its terms, and more than
	// 1/editShare of them.
	leastEdits = 2048
	editShare  = 16
	// editBytes is the approximate size of an edit.
	editBytes = 64
	// warmedBytes is the stored size at which a dictionary is preloaded. Preloaded dictionaries use at most
	// 1/warmedShare of the budget.
	warmedBytes = 256 << 10
	warmedShare = 4
)

// dictionary is an in-memory list of the stored terms with one text.Initial. A background task builds it
// once, and commits then record their changes. Reads never wait for the task, and walk the store until it
// finishes.
//
// Its fields are guarded by the cache's account.
type dictionary struct {
	entry memory.Entry

	walked  int  // total steps taken by on-disk walks
	started bool // the task has started, so commits must record their edits

	listing *listing // nil until the task finishes, or if there are too many terms
	edits   []edit   // sorted, one per term; copy-on-write
	since   uint64   // The listing plus edits is valid from this revision on.

	committing []edit // edits of the current commit
}

type dictionaryKey struct {
	collection entity.CollectionID
	prefix     string // see text.Initial
}

// edit records a change to a term since it was listed.
type edit struct {
	term      []byte
	hasRecord bool
}

func compareEdits(a, b edit) int { return bytes.Compare(a.term, b.term) }

// mergeEdits merges two sorted edit lists into a new one. If both contain a term, later wins.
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

// noteRecord records a write to term's record in its dictionary. It appends the dictionary to noted on its
// first write in this commit. REQUIRES: account held.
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

// commit merges the current commit's edits into d, and drops d if too many have accumulated. REQUIRES:
// account held.
func (d *dictionary) commit(revision uint64) {
	// There are no duplicates, because a batch writes each term's record only once. See Writer.Merge.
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

// resize updates d's memory accounting, which may evict it. REQUIRES: account held.
func (d *dictionary) resize() {
	size := entryBytes + editBytes*len(d.edits)
	if d.listing != nil {
		size += d.listing.bytes()
	}
	d.entry.Resize(int64(size))
}

// listed returns the listing and edits for key as of revision, or nil if they are not cached.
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

// lacksRecord reports whether a dictionary shows that term has no record at revision. It returns false if the
// dictionary is not loaded.
func (c *cache) lacksRecord(collection entity.CollectionID, term []byte, revision uint64) bool {
	stored, edits := c.listed(dictionaryKey{collection, string(text.Initial(term))}, revision)
	if stored == nil {
		return false
	}
	if at, isEdited := slices.BinarySearchFunc(edits, edit{term: term}, compareEdits); isEdited {
		return !edits[at].hasRecord
	}
	return !stored.has(term)
}

// unstarted returns the dictionary for key, creating it if necessary. It returns nil if its task has already
// started or it does not fit. REQUIRES: account held.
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

// noteWalk records the steps of an on-disk walk. It returns the total so far, or 0 if no task is needed.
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

// startListing starts a task that lists the dictionaries for keys in turn, skipping any that already have a
// task.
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
			// Commits are announced before they become visible, so the view may lack a commit whose edits
			// were not recorded.
			if view.Revision() < began {
				c.finishListing(key, d, nil, false)
				continue
			}
			l, err := readListing(view, key, int(c.account.Largest()/2)) // Leave half for the edits.
			c.finishListing(key, d, l, err == nil)
		}
	})
}

// finishListing stores l in d. If ok is false, it drops d instead, so that a later walk can retry.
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

// readListing lists the stored terms for key. It returns nil if that would take more than mostBytes.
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

// Warm starts loading the large dictionaries in the background, as many as fit.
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
		if text.IsSpelling(term) { // Spellings are looked up directly, never walked.
			return len(initial), true, nil
		}
		size, err := r.view.Size(recordBounds(r.collection, initial))
		if listed := size / 2; size >= warmedBytes && listed <= room { // A listing omits the postings, so assume half the stored size.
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

package columns

import (
	"bytes"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// keptVersions is how many versions a tracker keeps, for readers whose views are a few commits older than those of others.
	keptVersions = 3
	// editBytes is about the memory of an edit.
	editBytes = 112
)

// summary is a small value that follows from the keys in a range. It does not change once it is made.
type summary[T any] interface {
	// with returns the summary after edits; false: the range must be read again.
	with(edits []edit) (T, bool, error)
	bytes() int
}

// narrowed is a summary that does not depend on the keys from end on. It must be the only one of its range.
type narrowed interface{ end() []byte }

// edit is a write of a commit.
type edit struct {
	state.Write
	revision uint64
}

// keyRange is the keys from which summaries follow. They belong to one table and collection, and to one column if they are its bounds.
type keyRange struct {
	lower, upper []byte
	maxEdits     int // how many writes to them are kept for readers
}

// tracker collects the writes in a range of keys, from which readers make new versions of their summaries. All summaries of a range
// share it, so their number does not matter to a write. If no reader comes for too long, it is dropped, and writes cost nothing again.
type tracker struct {
	entry memory.Entry
	keyRange

	since     uint64 // edits has all writes after this revision; never: the tracker was dropped
	edits     []edit // Elements never change, so readers use them without the lock.
	lastRead  uint64 // the revision of the newest version
	summaries map[string]*history
}

// history has the last versions of one summary, by ascending revision.
type history struct {
	entry    memory.Entry
	versions []version
}

type version struct {
	revision uint64
	summary  any
	bytes    int
}

// trackersOf returns the map that has the tracker for a key, and the beginning of the key under which it does.
func (c *cache) trackersOf(key []byte) (trackers map[string]*tracker, prefix []byte) {
	if prefix, ok := column.GroupPrefix(key); ok {
		return c.boundsTrackers, prefix
	}
	return c.tableTrackers, key[:prefixBytes]
}

// noteEdit gives a write to the tracker that needs it, and appends that to noted if it had none of this commit yet.
func (c *cache) noteEdit(w state.Write, noted []*tracker) []*tracker {
	trackers, prefix := c.trackersOf(w.Key)
	t := trackers[string(prefix)]
	if t == nil || bytes.Compare(w.Key, t.upper) >= 0 || bytes.Compare(w.Key, t.lower) < 0 {
		return noted
	}
	if len(t.edits) > t.maxEdits && !t.shorten() {
		t.entry.Drop()
		return noted
	}

	if len(t.edits) == 0 || t.edits[len(t.edits)-1].revision != c.revision {
		noted = append(noted, t)
	}
	both := slices.Concat(w.Key, w.Value)
	w.Key, w.Value = both[:len(w.Key)], both[len(w.Key):]
	t.edits = append(t.edits, edit{w, c.revision})
	return noted
}

// shorten drops the older half of the edits, and with them the versions that need those, but never the newest version. It reports
// whether that has made room. REQUIRES: account held.
func (t *tracker) shorten() bool {
	middle := t.edits[len(t.edits)/2].revision
	t.forgetUntil(min(middle, t.lastRead))
	return len(t.edits) <= t.maxEdits
}

// forgetUntil drops the edits that a view with a revision reflects. REQUIRES: account held.
func (t *tracker) forgetUntil(revision uint64) {
	t.since = max(t.since, revision)
	t.edits = t.edits[t.editsUntil(t.since):]
}

// resize updates the entry of t. REQUIRES: account held.
func (t *tracker) resize() {
	if t.since != never {
		t.entry.Resize(int64(entryBytes + editBytes*len(t.edits)))
	}
}

// editsUntil returns how many edits a view with a revision reflects.
func (t *tracker) editsUntil(revision uint64) int {
	return sort.Search(len(t.edits), func(i int) bool { return t.edits[i].revision > revision })
}

func dropTrackersWithin(trackers map[string]*tracker, w state.Write) {
	for _, t := range trackers {
		if w.DeletesWithin(t.lower, t.upper) {
			t.entry.Drop()
		}
	}
}

// find returns the tracker of a range, which it begins if there is none. It also returns the newest version of a summary up to a
// revision, if there is one, and the edits from there to that revision.
func (c *cache) find(keys keyRange, name string, revision uint64) (t *tracker, from any, edits []edit) {
	c.account.Lock()
	defer c.account.Unlock()
	trackers, prefix := c.trackersOf(keys.lower)
	t = trackers[string(prefix)]
	if t == nil {
		return c.begin(trackers, string(prefix), keys), nil, nil
	}

	t.entry.Touch()
	h := t.summaries[name]
	if h == nil {
		return t, nil, nil
	}
	h.entry.Touch()
	for _, v := range slices.Backward(h.versions) {
		if t.since <= v.revision && v.revision <= revision {
			return t, v.summary, t.edits[t.editsUntil(v.revision):t.editsUntil(revision)]
		}
	}
	return t, nil, nil
}

// begin makes commits note their writes to a range. REQUIRES: account held.
func (c *cache) begin(trackers map[string]*tracker, prefix string, keys keyRange) *tracker {
	t := &tracker{keyRange: keys, since: c.revision, summaries: map[string]*history{}}
	t.entry = c.account.NewEntry(func() {
		t.since = never
		delete(trackers, prefix)
		for _, h := range t.summaries {
			h.entry.Drop()
		}
	})
	trackers[prefix] = t
	t.resize()
	return t
}

// keepVersion offers a version of a summary to later readers.
func (c *cache) keepVersion(t *tracker, name string, v version) {
	c.account.Lock()
	defer c.account.Unlock()
	h := t.summaries[name]
	if v.revision < t.since || h != nil && v.revision <= h.versions[len(h.versions)-1].revision {
		return
	}
	if s, ok := v.summary.(narrowed); ok {
		if bytes.Compare(s.end(), t.upper) > 0 {
			// The tracker lacks the edits beyond the end of an earlier version. It is of no use once that version is evicted.
			if h == nil {
				t.entry.Drop()
			}
			return
		}
		t.upper = s.end()
	}

	if h == nil {
		h = &history{entry: c.account.NewEntry(func() { delete(t.summaries, name) })}
		t.summaries[name] = h
	}
	h.versions = append(h.versions, v)
	h.versions = slices.Delete(h.versions, 0, max(len(h.versions)-keptVersions, 0))
	t.lastRead = max(t.lastRead, v.revision)
	if len(t.summaries) == 1 {
		t.forgetUntil(h.versions[0].revision)
	}

	h.entry.Resize(int64(entryBytes + v.bytes)) // The other versions share most of it.
	t.resize()
}

func (c *cache) drop(t *tracker) {
	c.account.Lock()
	defer c.account.Unlock()
	if t.since != never {
		t.entry.Drop()
	}
}

// follow returns a summary of a range of keys in the view of c. name tells the summaries of one range apart, and read makes this one
// from the view. After an error it returns the zero T.
func follow[T summary[T]](c *Columns, keys keyRange, name string, read func() (T, error)) (s T) {
	if c.Err() != nil {
		return s
	}
	revision := c.view.Revision()
	t, from, edits := c.cache.find(keys, name, revision)
	if from != nil && len(edits) == 0 {
		return from.(T)
	}

	var next T
	var err error
	ok := false
	if from != nil {
		next, ok, err = from.(T).with(edits)
	}
	if from != nil && !ok {
		c.cache.drop(t)
		t, _, _ = c.cache.find(keys, name, revision)
	}
	if !ok && err == nil {
		next, err = read()
	}
	if c.fail(err) {
		return s
	}
	c.cache.keepVersion(t, name, version{revision, next, next.bytes()})
	return next
}

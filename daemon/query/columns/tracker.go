package columns

import (
	"bytes"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// keptVersions is the number of versions that a tracker keeps, for readers whose views are a few commits
	// behind.
	keptVersions = 3
	// editBytes is the approximate size of an edit.
	editBytes = 112
)

// summary is a small immutable value derived from a key range.
type summary[T any] interface {
	// with returns the summary with edits applied, or false if the range must be reread.
	with(edits []edit) (T, bool, error)
	bytes() int
}

// narrowed is a summary that depends only on keys below end. It must be the only summary of its range.
type narrowed interface{ end() []byte }

// edit is a committed write.
type edit struct {
	state.Write
	revision uint64
}

// keyRange is the range that summaries are derived from. It lies within one table and collection and, for
// bounds, one column.
type keyRange struct {
	lower, upper []byte
	maxEdits     int // maximum number of buffered writes
}

// tracker buffers the writes to a key range, which readers apply to bring their summaries up to date. All
// summaries of a range share one tracker, so their number does not affect write cost. A tracker that goes
// unread for too long is dropped.
type tracker struct {
	entry memory.Entry
	keyRange

	since     uint64 // edits holds all writes after this revision; never once dropped
	edits     []edit // Elements never change, so readers use them without the lock.
	lastRead  uint64 // the revision of the newest version
	summaries map[string]*history
}

// history holds the latest versions of one summary, oldest first.
type history struct {
	entry    memory.Entry
	versions []version
}

type version struct {
	revision uint64
	summary  any
	bytes    int
}

// trackersOf returns the map that holds key's tracker, and the key prefix to look it up by.
func (c *cache) trackersOf(key []byte) (trackers map[string]*tracker, prefix []byte) {
	if prefix, ok := column.GroupPrefix(key); ok {
		return c.boundsTrackers, prefix
	}
	return c.tableTrackers, key[:prefixBytes]
}

// noteEdit passes w to its tracker, and appends the tracker to noted on its first write in this commit.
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

// shorten drops the older half of the edits, which invalidates the versions that need them, but never the
// newest version. It reports whether the buffer is now within its limit. REQUIRES: account held.
func (t *tracker) shorten() bool {
	middle := t.edits[len(t.edits)/2].revision
	t.forgetUntil(min(middle, t.lastRead))
	return len(t.edits) <= t.maxEdits
}

// forgetUntil drops the edits up to and including revision. REQUIRES: account held.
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

// editsUntil returns the number of edits up to and including revision.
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

// find returns the tracker for keys, creating it if necessary. It also returns the newest version of the
// named summary at or before revision, if any, and the edits that bring it up to revision.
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

// begin starts tracking writes to keys. REQUIRES: account held.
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

// keepVersion caches a version of the named summary.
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

// follow returns a summary of keys in c's view. name distinguishes summaries of the same range, and read
// builds the summary from scratch on a cache miss. After an error it returns the zero T.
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

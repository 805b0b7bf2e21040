package columns

import (
	"bytes"
	"slices"
	"sort"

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

// narrowed is a summary that does not depend on the keys from end on.
type narrowed interface{ end() []byte }

// edit is a write of a commit.
type edit struct {
	state.Write
	revision uint64
}

// tracker collects the writes in a range of keys, from which readers make new versions of a summary. If no reader does so for too long,
// it is dropped, and writes cost nothing again.
type tracker struct {
	entry        memory.Entry
	name         string
	lower, upper []byte // within one table and collection
	maxEdits     int

	since    uint64    // edits has all writes after this revision; never: the tracker was dropped
	edits    []edit    // Elements never change, so readers use them without the lock.
	versions []version // by ascending revision
}

type version struct {
	revision uint64
	summary  any
	bytes    int
}

// noteEdit gives a write to the trackers that need it. It appends those to noted that had none of this commit yet.
func (c *cache) noteEdit(w state.Write, noted []*tracker) []*tracker {
	copied := false
	for _, t := range c.trackers[[prefixBytes]byte(w.Key)] {
		if bytes.Compare(w.Key, t.upper) >= 0 || bytes.Compare(w.Key, t.lower) < 0 || len(t.edits) > t.maxEdits {
			continue
		}
		if !copied {
			both := slices.Concat(w.Key, w.Value)
			w.Key, w.Value = both[:len(w.Key)], both[len(w.Key):]
			copied = true
		}
		if len(t.edits) == 0 || t.edits[len(t.edits)-1].revision != c.revision {
			noted = append(noted, t)
		}
		t.edits = append(t.edits, edit{w, c.revision})
	}
	return noted
}

// resize updates the entry of t, or drops t if it lacks edits. REQUIRES: account held.
func (t *tracker) resize() {
	if t.since == never {
		return
	}
	if len(t.edits) > t.maxEdits {
		t.entry.Drop()
		return
	}

	size := entryBytes + editBytes*len(t.edits)
	if n := len(t.versions); n > 0 {
		size += t.versions[n-1].bytes // The others share most of it.
	}
	t.entry.Resize(int64(size))
}

// editsUntil returns how many edits a view with a revision reflects.
func (t *tracker) editsUntil(revision uint64) int {
	return sort.Search(len(t.edits), func(i int) bool { return t.edits[i].revision > revision })
}

// find returns the tracker with the name and the range of wanted, which it begins if there is none. It also returns the newest version up
// to a revision, if there is one, and the edits from there to that revision.
func (c *cache) find(wanted *tracker, revision uint64) (t *tracker, from any, edits []edit) {
	c.account.Lock()
	defer c.account.Unlock()
	prefix := [prefixBytes]byte(wanted.lower)
	at := slices.IndexFunc(c.trackers[prefix], func(t *tracker) bool { return t.name == wanted.name })
	if at < 0 {
		c.begin(prefix, wanted)
		return wanted, nil, nil
	}

	t = c.trackers[prefix][at]
	t.entry.Touch()
	for _, v := range slices.Backward(t.versions) {
		if v.revision <= revision {
			return t, v.summary, t.edits[t.editsUntil(v.revision):t.editsUntil(revision)]
		}
	}
	return t, nil, nil
}

// begin makes commits note their writes in t. REQUIRES: account held.
func (c *cache) begin(prefix [prefixBytes]byte, t *tracker) {
	t.since = c.revision
	t.entry = c.account.NewEntry(func() {
		t.since = never
		// Callers may be iterating over the former slice.
		c.trackers[prefix] = slices.DeleteFunc(slices.Clone(c.trackers[prefix]), func(other *tracker) bool { return other == t })
		if len(c.trackers[prefix]) == 0 {
			delete(c.trackers, prefix)
		}
	})
	c.trackers[prefix] = append(c.trackers[prefix], t)
	t.resize()
}

// keepVersion offers a version to later readers.
func (c *cache) keepVersion(t *tracker, v version) {
	c.account.Lock()
	defer c.account.Unlock()
	if n := len(t.versions); v.revision < t.since || n > 0 && v.revision <= t.versions[n-1].revision {
		return
	}
	if s, ok := v.summary.(narrowed); ok {
		if bytes.Compare(s.end(), t.upper) > 0 {
			return // The tracker lacks the edits beyond the end of a version that another reader has made meanwhile.
		}
		t.upper = s.end()
	}

	t.versions = append(t.versions, v)
	t.versions = slices.Delete(t.versions, 0, max(len(t.versions)-keptVersions, 0))
	t.since = t.versions[0].revision
	t.edits = t.edits[t.editsUntil(t.since):]
	t.resize()
}

func (c *cache) drop(t *tracker) {
	c.account.Lock()
	defer c.account.Unlock()
	if t.since != never {
		t.entry.Drop()
	}
}

// follow returns the summary that the tracker wanted has for the view of c. read makes it from the view. After an error it returns the
// zero T.
func follow[T summary[T]](c *Columns, wanted *tracker, read func() (T, error)) (s T) {
	if c.Err() != nil {
		return s
	}
	revision := c.view.Revision()
	t, from, edits := c.cache.find(wanted, revision)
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
		t, _, _ = c.cache.find(wanted, revision)
	}
	if !ok && err == nil {
		next, err = read()
	}
	if c.fail(err) {
		return s
	}
	c.cache.keepVersion(t, version{revision, next, next.bytes()})
	return next
}

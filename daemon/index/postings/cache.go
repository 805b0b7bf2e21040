package postings

import (
	"iter"
	"math/bits"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// entryBytes is the approximate size of an entry, excluding its prefix and the data that its value refers
	// to.
	entryBytes = 256
	// stampedBytes is the maximum length of a stamped prefix. Longer prefixes are truncated to it.
	stampedBytes = 32
	// maxStamps limits the size of cache.stamps. A 30-word item sets about 200 stamps.
	maxStamps = 1 << 16
	// bytesPerStamp scales the number of stamps to the store's share of the memory budget.
	bytesPerStamp = 1024
)

// cache holds the postings that readers of one store have loaded, and values computed from them. Each entry
// depends only on the terms with some prefix. A commit stamps every prefix of the terms that it writes with
// its revision, so an entry is valid for a view if the stamp is no newer than either of them. Signals write
// no terms, and invalidate nothing.
type cache struct {
	// account guards the other fields. Commits need it, so it is never held while reading the store.
	account *memory.Account
	stamps  []uint64 // revisions, indexed by hash of collection and prefix; a collision only causes a cache miss
	floor   uint64   // last revision that invalidated all terms
	entries map[entryKey]*entry
	runs    map[runKey]*entry

	revision     uint64 // revision of the last commit
	dictionaries map[dictionaryKey]*dictionary
	// listing serializes the tasks that build dictionaries, because their memory is not charged to the budget
	// until they finish.
	listing chan struct{}
}

type entryKey struct {
	collection   entity.CollectionID
	kind, prefix string
}

type entry struct {
	memory.Entry
	value    any    // immutable
	revision uint64 // revision at which it was read
}

func newCache(account *memory.Account, revision uint64) *cache {
	stamps := 1 << bits.Len64(uint64(min(account.Share()/bytesPerStamp, maxStamps-1)))
	return &cache{
		account: account, stamps: make([]uint64, stamps), floor: revision, entries: map[entryKey]*entry{},
		runs: map[runKey]*entry{}, revision: revision, dictionaries: map[dictionaryKey]*dictionary{}, listing: make(chan struct{}, 1),
	}
}

// appendBlocksName appends the pseudo-term used to stamp term's blocks separately from its head. No real term
// starts with 0xff.
func appendBlocksName(b, term []byte) []byte { return append(append(b, 0xff), term...) }

// stamp returns the stamp for the prefix whose hash is h. REQUIRES: account held.
func (c *cache) stamp(h uint64) *uint64 {
	return &c.stamps[h*0x9e3779b97f4a7c15>>32&uint64(len(c.stamps)-1)]
}

// stampOf returns the stamp for prefix. REQUIRES: account held.
func (c *cache) stampOf(collection entity.CollectionID, prefix []byte) *uint64 {
	return c.stamp(hashTerm(collection, prefix[:min(len(prefix), stampedBytes)]))
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.account.Lock()
	defer c.account.Unlock()
	c.revision = revision

	var noted []*dictionary
	var name [1 + stampedBytes]byte
	for w := range writes {
		if w.Op == state.OpDeleteRange {
			c.dropWithin(revision, w)
			continue
		}
		switch part, collection, term := entity.ParseIndexKey(w.Key); part {
		case entity.PartPostings:
			c.touch(revision, collection, term)
			noted = c.noteRecord(collection, term, w.Op, noted)
		case entity.PartOlder: // The same commit writes the term's record, which stamps its prefixes.
			*c.stampOf(collection, appendBlocksName(name[:0], term)) = revision
		case entity.PartRuns:
			c.touchRun(revision, collection, w)
		}
	}

	for _, d := range noted {
		if d.entry.Bytes() > 0 { // Skip dictionaries that a range deletion has dropped.
			d.commit(revision)
		}
	}
}

// dropWithin invalidates the entries that depend on keys in a deleted range. REQUIRES: account held.
func (c *cache) dropWithin(revision uint64, w state.Write) {
	if !overlaps(w) {
		return
	}

	c.floor = revision
	for key, d := range c.dictionaries {
		if w.DeletesWithin(recordBounds(key.collection, []byte(key.prefix))) {
			d.entry.Drop()
		}
	}
}

// overlaps reports whether the range that w deletes may contain postings. Checking PostingsBounds is not
// enough, because it also spans other tables.
func overlaps(w state.Write) bool {
	if !w.DeletesWithin(entity.PostingsBounds()) {
		return false
	}
	switch entity.IndexPart(w.Key[0]) {
	case entity.PartPostings, entity.PartOlder, entity.PartRuns:
		return true
	}
	return w.Key[0] != w.Value[0]
}

// touchRun stamps the terms in a new run. Deleting a run or updating entity.Merging needs no per-term stamps,
// because the affected terms' records have already been written by then. REQUIRES: account held.
func (c *cache) touchRun(revision uint64, collection entity.CollectionID, w state.Write) {
	c.touch(revision, collection, nil)
	if w.Op == state.OpDelete {
		c.dropRun(runKey{collection, entity.RunIn(w.Key)})
		return
	}
	if entity.RunIn(w.Key) == 0 {
		return
	}
	run, err := text.OpenRun(w.Value, nil)
	if err == nil {
		err = run.EachTerm(func(term []byte) { c.touch(revision, collection, term) })
	}
	if err != nil { // Invalidate everything, and let the next reader report the error.
		c.floor = revision
	}
}

// touch stamps all prefixes of a term. REQUIRES: account held.
func (c *cache) touch(revision uint64, collection entity.CollectionID, term []byte) {
	h := hashTerm(collection, nil)
	*c.stamp(h) = revision
	for _, b := range term[:min(len(term), stampedBytes)] {
		h = (h ^ uint64(b)) * fnvPrime // as hashTerm does
		*c.stamp(h) = revision
	}
}

// changed returns a revision after which no term with the prefix has changed. REQUIRES: account held.
func (c *cache) changed(collection entity.CollectionID, prefix []byte) uint64 {
	return max(c.floor, *c.stampOf(collection, prefix))
}

// get returns the cached value that is valid at revision, or nil.
func (c *cache) get(revision uint64, collection entity.CollectionID, kind string, prefix []byte) any {
	c.account.Lock()
	defer c.account.Unlock()
	e := c.entries[entryKey{collection, kind, string(prefix)}]
	if e == nil || c.changed(collection, prefix) > min(e.revision, revision) {
		return nil
	}
	e.Touch()
	return e.value
}

// put caches a value of size bytes that was read at revision, unless it is too large or already stale.
func (c *cache) put(revision uint64, collection entity.CollectionID, kind string, prefix []byte, value any, size int) {
	key := entryKey{collection, kind, string(prefix)}
	c.account.Lock()
	defer c.account.Unlock()
	if c.changed(collection, prefix) > revision {
		return
	}
	if former := c.entries[key]; former != nil {
		former.Drop()
	}
	e := &entry{c.account.NewEntry(func() { delete(c.entries, key) }), value, revision}
	c.entries[key] = e
	e.Resize(int64(entryBytes + len(kind) + len(prefix) + size))
}

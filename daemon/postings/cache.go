package postings

import (
	"bytes"
	"container/list"
	"iter"
	"math/bits"
	"sync"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// budgetShare is the cache's part of state.Options.DerivedBytes: a quarter as much again.
	budgetShare = 4
	// entryShare is the largest part of the cache that one entry may take.
	entryShare = 4
	// entryBytes is about what an entry takes besides its prefix and what its value refers to.
	entryBytes = 256
	// stampedBytes is the length of the longest prefix that has a stamp of its own.
	stampedBytes = 32
	// maxStamps bounds cache.stamps. An item of 30 words sets about 200 of them.
	maxStamps = 1 << 16
)

// cache keeps what readers of one store have read of its postings, or computed from them. Each entry depends only on the terms
// that begin with a prefix. A commit stamps all prefixes of the terms that it writes with its revision, so an entry holds for a view
// if its stamp is later than neither of the two. Signals write no terms, and leave all entries valid.
type cache struct {
	budget int64

	// mu guards the rest. Commits need it, so it is never held while the store is read.
	mu      sync.Mutex
	stamps  []uint64 // revisions, by the hash of a collection and a prefix; a collision only makes an entry be read again
	floor   uint64   // the revision at which any term may have changed last
	entries map[entryKey]*list.Element
	recent  list.List // of *entry; the front was used last
	used    int64
}

type entryKey struct {
	collection   entity.CollectionID
	kind, prefix string
}

type entry struct {
	key      entryKey
	value    any    // it does not change
	revision uint64 // of the view that it is from
	bytes    int64
}

type cacheKey struct{}

func newCache(budget int64, revision uint64) state.Derived {
	budget /= budgetShare
	stamps := 1 << bits.Len64(uint64(min(budget/entryBytes, maxStamps-1)))
	return &cache{budget: budget, stamps: make([]uint64, stamps), floor: revision, entries: map[entryKey]*list.Element{}}
}

// prefixHash is the FNV-1a hash of a collection and a prefix.
type prefixHash uint64

func emptyPrefix(c entity.CollectionID) prefixHash { return prefixHash(hashTerm(c, nil)) }

func (h prefixHash) with(b byte) prefixHash { return (h ^ prefixHash(b)) * 1099511628211 }

// stamp returns the stamp of a prefix. REQUIRES: mu held.
func (c *cache) stamp(h prefixHash) *uint64 {
	return &c.stamps[uint64(h)*0x9e3779b97f4a7c15>>32&uint64(len(c.stamps)-1)]
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lower, upper := entity.PostingsBounds()
	for w := range writes {
		if w.Op == state.OpDeleteRange {
			if overlaps(w, lower, upper) {
				c.floor = revision
			}
			continue
		}
		switch part, collection, term := entity.ParseIndexKey(w.Key); part {
		case entity.PartPostings, entity.PartOlder:
			c.touch(revision, collection, term)
		case entity.PartRuns:
			c.touchRun(revision, collection, w)
		}
	}
}

// overlaps reports whether a deleted range may contain postings, which lie within the bounds. Other tables lie there too.
func overlaps(w state.Write, lower, upper []byte) bool {
	if bytes.Compare(w.Key, upper) >= 0 || bytes.Compare(w.Value, lower) <= 0 {
		return false
	}
	switch entity.IndexPart(w.Key[0]) {
	case entity.PartPostings, entity.PartOlder, entity.PartRuns:
		return true
	}
	return w.Key[0] != w.Value[0]
}

// touchRun stamps the terms of a new run. A run is deleted, and the record of entity.Merging changes, only for terms whose records
// have been written by then. REQUIRES: mu held.
func (c *cache) touchRun(revision uint64, collection entity.CollectionID, w state.Write) {
	c.touch(revision, collection, nil)
	if w.Op == state.OpDelete || entity.RunIn(w.Key) == 0 {
		return
	}
	run, err := text.OpenRun(w.Value, nil)
	if err == nil {
		err = run.EachTerm(func(term []byte) { c.touch(revision, collection, term) })
	}
	if err != nil { // the next reader reports it
		c.floor = revision
	}
}

// touch stamps all prefixes of a term. REQUIRES: mu held.
func (c *cache) touch(revision uint64, collection entity.CollectionID, term []byte) {
	h := emptyPrefix(collection)
	*c.stamp(h) = revision
	for _, b := range term[:min(len(term), stampedBytes)] {
		h = h.with(b)
		*c.stamp(h) = revision
	}
}

// changed returns a revision after which no term with the prefix has changed. REQUIRES: mu held.
func (c *cache) changed(collection entity.CollectionID, prefix []byte) uint64 {
	h := emptyPrefix(collection)
	for _, b := range prefix[:min(len(prefix), stampedBytes)] {
		h = h.with(b)
	}
	return max(c.floor, *c.stamp(h))
}

// get returns the value of an entry for a view with this revision; nil: there is none.
func (c *cache) get(revision uint64, collection entity.CollectionID, kind string, prefix []byte) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.entries[entryKey{collection, kind, string(prefix)}]
	if at == nil {
		return nil
	}
	e := at.Value.(*entry)
	if c.changed(collection, prefix) > min(e.revision, revision) {
		return nil
	}
	c.recent.MoveToFront(at)
	return e.value
}

// put keeps a value from a view with this revision, which refers to so many bytes, unless it is outdated or too large.
func (c *cache) put(revision uint64, collection entity.CollectionID, kind string, prefix []byte, value any, size int) {
	e := &entry{entryKey{collection, kind, string(prefix)}, value, revision, int64(entryBytes + len(kind) + len(prefix) + size)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.bytes > c.budget/entryShare || c.changed(collection, prefix) > revision {
		return
	}
	if at := c.entries[e.key]; at != nil {
		c.remove(at)
	}
	c.entries[e.key] = c.recent.PushFront(e)
	for c.used += e.bytes; c.used > c.budget; {
		c.remove(c.recent.Back())
	}
}

// remove drops an entry. REQUIRES: mu held.
func (c *cache) remove(at *list.Element) {
	e := c.recent.Remove(at).(*entry)
	delete(c.entries, e.key)
	c.used -= e.bytes
}

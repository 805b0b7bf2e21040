package codes

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// slotBytes is the approximate size of a slot, excluding its segment.
const slotBytes = 8*segmentBlocks + 256

// cache holds the segments of one store.
type cache struct {
	// account guards the other fields, the collections and the slots. Commits need it, so it is never held
	// while reading the store.
	account     *memory.Account
	revision    uint64 // revision of the last commit
	collections map[entity.CollectionID]*collection
}

// collection holds the cached segments and centres of one collection.
type collection struct {
	dimension int
	slots     map[uint32]*slot // keyed by the segment's first item number

	// The centres have not changed since revision centresSince. The centres field is valid only if known is
	// set.
	centresSince uint64
	known        bool
	centres      *vector.Centres
}

// slot holds the newest version of a segment and tracks when each of its blocks last changed.
type slot struct {
	since   uint64                // all commits after this revision are tracked
	changed [segmentBlocks]uint64 // revision of the last commit to each block
	latest  uint64                // maximum of changed
	segment *segment              // nil until loaded
	entry   memory.Entry
	wasted  int // blocks that searches had to read from the store because segment is stale

	// busy is set while a search is building the next version. That search owns ordering.
	busy     bool
	ordering ordering
}

// part is a segment as seen by one view.
type part struct {
	first   uint32   // item number
	segment *segment // nil if not in memory
	stale   blockSet // blocks that must be read from the view instead
}

func cacheOf(view *state.View) (*cache, error) {
	return state.CacheOf(view, memory.Codes, func(account *memory.Account, revision uint64) *cache {
		return &cache{account: account, revision: revision, collections: map[entity.CollectionID]*collection{}}
	})
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.account.Lock()
	defer c.account.Unlock()
	c.revision = revision
	for w := range writes {
		if w.Op == state.OpDeleteRange {
			c.dropRange(w)
		} else if id, block, ok := entity.ParseCodesKey(w.Key); ok && c.collections[id] != nil {
			if s := c.collections[id].slots[block/segmentBlocks*segmentItems]; s != nil {
				s.changed[block%segmentBlocks], s.latest = revision, revision
			}
		} else if id, ok := entity.ParseCentresKey(w.Key); ok && c.collections[id] != nil {
			x := c.collections[id]
			x.centresSince, x.known, x.centres = revision, false, nil
		}
	}
}

// dropRange drops the collections that may have codes or centres in a deleted range.
func (c *cache) dropRange(w state.Write) {
	for id := range c.collections {
		if key := entity.CentresKey(id); w.DeletesWithin(entity.CodesBounds(id)) || w.DeletesWithin(key, append(key, 0)) {
			c.drop(id)
		}
	}
}

func (c *cache) drop(id entity.CollectionID) {
	for _, s := range c.collections[id].slots {
		s.entry.Drop()
	}
	delete(c.collections, id)
}

// use returns the collection's cache entry, creating it if necessary. REQUIRES: account held.
func (c *cache) use(from source) *collection {
	id := from.collection
	if x := c.collections[id]; x != nil && x.dimension != from.dimension { // A collection without embeddings accepts any dimension.
		c.drop(id)
	}
	x := c.collections[id]
	if x == nil {
		x = &collection{dimension: from.dimension, slots: map[uint32]*slot{}, centresSince: c.revision}
		c.collections[id] = x
	}
	return x
}

// useSlot returns the slot for the segment that starts at item number first, creating it if necessary. It
// returns nil if the segment does not fit in the cache. All item numbers are below next. Evicting a
// collection's last slot also removes the collection and its centres. REQUIRES: account held.
func (c *cache) useSlot(from source, first, next uint32) *slot {
	x := c.use(from)
	if s := x.slots[first]; s != nil {
		s.entry.Touch()
		return s
	}

	need := slotBytes + segmentBytes(int(min(segmentItems, next-first)), from.size())
	if !c.account.Admits(need) {
		return nil
	}

	id := from.collection
	s := &slot{since: c.revision, entry: c.account.NewEntry(func() {
		delete(x.slots, first)
		if len(x.slots) == 0 {
			delete(c.collections, id)
		}
	})}
	x.slots[first] = s
	s.entry.Resize(need)
	return s
}

// centres returns the centroids that searches of the view use to choose lists, or nil if they do not use
// lists. Views with the same centroids get the same pointer, unless they are older than the cached state.
func (c *cache) centres(from source) (*vector.Centres, error) {
	c.account.Lock()
	x, revision := c.use(from), from.view.Revision()
	centres, known := x.centres, x.known && revision >= x.centresSince
	c.account.Unlock()
	if known {
		return centres, nil
	}
	centres, err := from.centres()
	if err != nil {
		return nil, err
	}
	if centres != nil && centres.Probes == 0 {
		centres = nil
	}
	c.account.Lock()
	defer c.account.Unlock()
	if revision < x.centresSince {
		return centres, nil
	}
	if !x.known {
		x.known, x.centres = true, centres
	}
	return x.centres, nil
}

// parts returns the segments that cover the item numbers below next, for a view with the given centres. It
// loads missing segments if they fit, and does at most one additional step of work towards refreshing and
// ordering the others.
func (c *cache) parts(from source, next uint32, centres *vector.Centres) ([]part, error) {
	parts, revision := make([]part, (next-1)/segmentItems+1), from.view.Revision()
	c.account.Lock()
	defer c.account.Unlock()
	stepped := false
	for i := range parts {
		p, x := &parts[i], c.use(from)
		p.first, p.stale = uint32(i)*segmentItems, allBlocks
		s := c.useSlot(from, p.first, next)
		if s == nil || revision < s.since {
			continue
		}
		s.fill(p, revision)
		if s.busy || s.segment != nil && stepped {
			continue
		}
		step := s.step(from, *p, centres, centres != nil && centres == x.centres)
		if step == nil {
			continue
		}
		stepped = stepped || s.segment != nil && (centres != nil || s.segment.centres != nil) // Such a step assigns codes to lists.
		if err := c.advance(x, s, p.first, step); err != nil {
			return nil, err
		}
		if x.slots[p.first] == s { // An evicted slot may have missed commits.
			s.fill(p, revision)
		}
	}
	return parts, nil
}

// fill sets p's segment and marks the blocks that may differ at revision. REQUIRES: cache.account held;
// revision >= s.since.
func (s *slot) fill(p *part, revision uint64) {
	if s.segment == nil {
		return
	}
	p.segment, p.stale = s.segment, blockSet{}
	if common := min(revision, s.segment.revision); s.latest > common {
		for block, changed := range &s.changed {
			if changed > common {
				p.stale.add(block)
			}
		}
	}
}

// step returns a function that builds the next version of p's segment, or nil if none is needed. newest
// reports whether centres are the latest known centres. REQUIRES: cache.account held; s is not busy.
func (s *slot) step(from source, p part, centres *vector.Centres, newest bool) func() (*segment, error) {
	g := p.segment
	if g == nil {
		g = &segment{size: from.size()}
	} else if newest && g.centres != centres {
		return func() (*segment, error) {
			if s.ordering.centres != centres {
				s.ordering = ordering{centres: centres}
			}
			return s.ordering.step(g), nil
		}
	} else {
		s.wasted += p.stale.len()
		if s.wasted <= len(g.places)/vector.BlockItems || from.view.Revision() <= g.revision {
			return nil // copying the segment would cost more than the searches have spent on its stale blocks
		}
	}
	return func() (*segment, error) {
		if err := from.view.Err(); err != nil {
			return nil, err
		}
		// Loading a segment counts as a single step, so that even searches with short deadlines make
		// progress.
		defer from.view.Charge(from.view.Charge(nil))
		return g.refreshed(from, p.first, p.stale)
	}
}

// advance runs step for slot s and caches the result if it fits. REQUIRES: account held. It is released while
// step runs.
func (c *cache) advance(x *collection, s *slot, first uint32, step func() (*segment, error)) error {
	g, err := func() (*segment, error) {
		s.busy = true
		c.account.Unlock()
		defer func() {
			c.account.Lock()
			s.busy = false
		}()
		return step()
	}()
	if err != nil || g == s.segment || x.slots[first] != s {
		return err
	}
	s.segment, s.wasted, s.ordering = g, 0, ordering{}
	s.entry.Resize(slotBytes + g.bytes())
	return nil
}

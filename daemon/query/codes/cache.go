package codes

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/vector"
)

// slotBytes is about the memory of a slot without its segment.
const slotBytes = 8*segmentBlocks + 256

// cache holds the segments of one store.
type cache struct {
	// account guards the rest, the collections and the slots. Commits need it, so it is never held while the store is read.
	account     *memory.Account
	revision    uint64 // of the last commit
	collections map[entity.CollectionID]*collection
}

// collection is what a cache has of one collection.
type collection struct {
	dimension int
	slots     map[uint32]*slot // by the number of the first item

	// All revisions from centresSince on have the same centres. If known, these are those.
	centresSince uint64
	known        bool
	centres      *vector.Centres
}

// slot holds the newest version of a segment, and knows when each of its blocks has changed.
type slot struct {
	since   uint64                // all commits after this revision were noted
	changed [segmentBlocks]uint64 // the revision of the last one that changed each block
	latest  uint64                // the highest of those
	segment *segment              // nil: not loaded yet
	entry   memory.Entry
	wasted  int // how many blocks searches have read from the store because segment is stale

	// busy reports that a search makes the next version. That search owns ordering.
	busy     bool
	ordering ordering
}

// part is a segment as one view has it.
type part struct {
	first   uint32   // item number
	segment *segment // nil: it is not in memory
	stale   blockSet // what must be read from the view instead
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

// use returns the entry of a collection, and begins one if there is none. REQUIRES: account held.
func (c *cache) use(from source) *collection {
	id := from.collection
	if x := c.collections[id]; x != nil && x.dimension != from.dimension { // a collection without embeddings takes any dimension
		c.drop(id)
	}
	x := c.collections[id]
	if x == nil {
		x = &collection{dimension: from.dimension, slots: map[uint32]*slot{}, centresSince: c.revision}
		c.collections[id] = x
	}
	return x
}

// useSlot returns the slot of the segment that begins with the item first, and adds it if it is missing; nil: it does not fit. Item
// numbers are below next. The collection, with its centres, is removed with its last slot. REQUIRES: account held.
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

// centres returns the centres by which searches of a view use lists; nil: they use none. Views that have the same centres get the
// same pointer, unless they are older than what the cache knows.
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

// parts returns the segments of the item numbers below next for a view with these centres. It loads the segments that are missing
// and fit, and takes at most one further step towards segments that are current and ordered.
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
		stepped = stepped || s.segment != nil && (centres != nil || s.segment.centres != nil) // then it has assigned codes to lists
		if err := c.advance(x, s, p.first, step); err != nil {
			return nil, err
		}
		if x.slots[p.first] == s { // otherwise commits may have passed it by
			s.fill(p, revision)
		}
	}
	return parts, nil
}

// fill sets the segment of p, and which of its blocks may differ in a view. REQUIRES: cache.account held; revision >= s.since.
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

// step returns what makes the next version of the segment of p; nil: none is due. newest: no later centres are known.
// REQUIRES: cache.account held; s is not busy.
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
		// One segment is one step, so that searches with short deadlines also make progress.
		defer from.view.Charge(from.view.Charge(nil))
		return g.refreshed(from, p.first, p.stale)
	}
}

// advance takes a step for a slot, and keeps the result if it fits. REQUIRES: account held, which it releases during the step.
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

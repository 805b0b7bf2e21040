package codes

import (
	"bytes"
	"context"
	"iter"
	"math"
	"sync"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/vector"
)

const (
	// budgetFactor is the budget of the cache as a multiple of that of the columns. With the default, it holds nearly two million
	// codes of 384 or 768 dimensions.
	budgetFactor = 2
	// slotBytes is about the memory of a slot without its segment.
	slotBytes = 8*segmentBlocks + 256
	// idleSearches is for how many searches of other collections a collection must not have been searched to make room for them.
	// Collections that are searched in turns would otherwise displace each other all the time.
	idleSearches = 64
)

// cache holds the segments of one store.
type cache struct {
	budget int64

	// mu guards the rest, the collections and the slots. Commits need it, so it is never held while the store is read.
	mu          sync.Mutex
	revision    uint64 // of the last commit
	collections map[entity.CollectionID]*collection
	used        int64
	searches    uint64 // counts them, as a clock
}

// collection is what a cache has of one collection.
type collection struct {
	dimension  int
	slots      map[uint32]*slot // by the number of the first item
	lastSearch uint64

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
	charged int64                 // its part of cache.used
	wasted  int                   // how many blocks searches have read from the store because segment is stale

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

type cacheKey struct{}

func cacheOf(view *state.View) (*cache, error) {
	derived, err := view.DerivedFor(cacheKey{}, func(budget int64, revision uint64) state.Derived {
		budget = min(budget, math.MaxInt64/(2*budgetFactor)) * budgetFactor
		return &cache{budget: budget, revision: revision, collections: map[entity.CollectionID]*collection{}}
	})
	if err != nil {
		return nil, err
	}
	return derived.(*cache), nil
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revision = revision
	for w := range writes {
		if w.Op == state.OpDeleteRange {
			c.dropRange(w.Key, w.Value)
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

// dropRange drops the collections that may have codes or centres among the keys in [lower, upper).
func (c *cache) dropRange(lower, upper []byte) {
	for id := range c.collections {
		from, to := entity.CodesBounds(id)
		key := entity.CentresKey(id)
		if bytes.Compare(lower, to) < 0 && bytes.Compare(from, upper) < 0 || bytes.Compare(lower, key) <= 0 && bytes.Compare(key, upper) < 0 {
			c.drop(id)
		}
	}
}

func (c *cache) drop(id entity.CollectionID) {
	for _, s := range c.collections[id].slots {
		c.used -= s.charged
	}
	clear(c.collections[id].slots)
	delete(c.collections, id)
}

// use returns the entry of a collection, and begins one if there is none. REQUIRES: mu held.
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
	x.lastSearch = c.searches
	return x
}

// makeRoom drops idle collections until so many more bytes are within the budget, and reports whether they are. REQUIRES: mu held.
func (c *cache) makeRoom(bytes int64) bool {
	for c.used+bytes > c.budget {
		var oldest *collection
		var id entity.CollectionID
		for other, x := range c.collections {
			if len(x.slots) > 0 && x.lastSearch+idleSearches <= c.searches && (oldest == nil || x.lastSearch < oldest.lastSearch) {
				oldest, id = x, other
			}
		}
		if oldest == nil {
			return false
		}
		c.drop(id)
	}
	return true
}

// centres returns the centres by which searches of a view use lists; nil: they use none. Views that have the same centres get the
// same pointer, unless they are older than what the cache knows.
func (c *cache) centres(from source) (*vector.Centres, error) {
	c.mu.Lock()
	x, revision := c.use(from), from.view.Revision()
	centres, known := x.centres, x.known && revision >= x.centresSince
	c.mu.Unlock()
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
	c.mu.Lock()
	defer c.mu.Unlock()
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
	c.mu.Lock()
	defer c.mu.Unlock()
	c.searches++
	stepped := false
	for i := range parts {
		p, x := &parts[i], c.use(from)
		p.first, p.stale = uint32(i)*segmentItems, allBlocks
		s := x.slots[p.first]
		if s == nil {
			need := slotBytes + segmentBytes(int(min(segmentItems, next-p.first)), from.size())
			if !c.makeRoom(need) {
				continue
			}
			s = &slot{since: c.revision, charged: need}
			x.slots[p.first], c.used = s, c.used+need
		}
		if revision < s.since {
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

// fill sets the segment of p, and which of its blocks may differ in a view. REQUIRES: cache.mu held; revision >= s.since.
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
// REQUIRES: cache.mu held; s is not busy.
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
		// A search whose deadline is near would otherwise begin this again and again, and never finish it.
		defer from.view.Until(from.view.Until(context.Background()))
		return g.refreshed(from, p.first, p.stale)
	}
}

// advance takes a step for a slot, and keeps the result if it fits. REQUIRES: mu held, which it releases during the step.
func (c *cache) advance(x *collection, s *slot, first uint32, step func() (*segment, error)) error {
	g, err := func() (*segment, error) {
		s.busy = true
		c.mu.Unlock()
		defer func() {
			c.mu.Lock()
			s.busy = false
		}()
		return step()
	}()
	if err != nil || g == s.segment || x.slots[first] != s {
		return err
	}
	x.lastSearch = c.searches // makeRoom must not drop x itself
	c.used -= s.charged
	s.charged = slotBytes + g.bytes()
	if !c.makeRoom(s.charged) {
		delete(x.slots, first)
		return nil
	}
	c.used += s.charged
	s.segment, s.wasted, s.ordering = g, 0, ordering{}
	return nil
}

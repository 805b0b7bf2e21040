package columns

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// spotBytes is the size of a spot.
const spotBytes = 24

// cachedPlaces holds the cached blocks of a placeColumn. It belongs to the column for the spelling's first
// path.
type cachedPlaces struct {
	entry   memory.Entry
	blocks  []*placeBlock   // nil where not built yet
	watched []*cachedColumn // the columns that report their writes to note
}

// placeBlock holds a block's locations at a revision. Like a result, it cannot be used by an older view. Only
// moved ever changes.
type placeBlock struct {
	entry    memory.Entry
	revision uint64
	spots    []spot      // from south to north
	located  column.Bits // the items in spots

	// moved holds the items that were written in a watched column after revision. The account guards it.
	moved column.Bits
}

// placesOf returns the locations cached under name that are valid at revision, indexed by block, with nil for
// cache misses.
func (c *cache) placesOf(in inputs, name string, blocks uint32, revision uint64) []*placeBlock {
	current := make([]*placeBlock, blocks)
	c.account.Lock()
	defer c.account.Unlock()
	places := in.own.places[name]
	if places == nil {
		return current
	}

	for block, b := range places.blocks[:min(len(places.blocks), len(current))] {
		if b != nil && b.revision <= revision && in.current(uint32(block), b.revision) {
			b.entry.Touch()
			current[block] = b
		}
	}
	places.entry.Touch()
	return current
}

// outdatedPlaces returns the locations cached under name for block, and a superset of the items that have moved
// between then and revision. It returns nil if either is unknown.
func (c *cache) outdatedPlaces(in inputs, name string, block uint32, revision uint64) (_ *placeBlock, moved column.Bits) {
	c.account.Lock()
	defer c.account.Unlock()
	places := in.own.places[name]
	if places == nil || int(block) >= len(places.blocks) {
		return nil, moved
	}

	b := places.blocks[block]
	missedWrites := slices.ContainsFunc(places.watched, func(x *cachedColumn) bool { return x.since == never })
	if b == nil || b.revision > revision || missedWrites {
		return nil, moved
	}
	return b, b.moved
}

// note records the items that w writes in block. REQUIRES: account held.
func (p *cachedPlaces) note(block uint32, w state.Write) {
	if int(block) >= len(p.blocks) || p.blocks[block] == nil {
		return
	}

	b := p.blocks[block]
	written := new(column.Bits).Not() // A compacted block does not show which of its cells are new.
	if w.Op == state.OpAppend && b.moved.Len() <= maxMoved {
		written = column.Written(w.Value)
	}
	b.moved = b.moved.Or(&written)
}

// watch subscribes p to the writes of columns, instead of any earlier ones. REQUIRES: account held.
func (p *cachedPlaces) watch(columns []*cachedColumn) {
	if slices.Equal(p.watched, columns) {
		return
	}

	for _, x := range p.watched {
		x.watchers = slices.DeleteFunc(x.watchers, func(other *cachedPlaces) bool { return other == p })
	}
	for _, x := range columns {
		x.watchers = append(x.watchers, p)
	}
	p.watched = columns

	// A column is only replaced after an eviction, so some of its writes may have gone unreported.
	for _, b := range p.blocks {
		if b != nil {
			b.moved = new(column.Bits).Not()
		}
	}
}

// keepPlaces caches b if it is still current.
func (c *cache) keepPlaces(in inputs, name string, block uint32, b *placeBlock) {
	c.account.Lock()
	defer c.account.Unlock()
	x := in.own
	if !in.current(block, b.revision) {
		return
	}

	places := x.places[name]
	if places == nil {
		places = c.beginPlaces(x, name)
	}
	places.watch(in.all())
	places.blocks = append(places.blocks, make([]*placeBlock, len(x.blocks)-len(places.blocks))...)
	if former := places.blocks[block]; former != nil {
		former.entry.Drop()
	}

	b.entry = c.account.NewEntry(func() { places.blocks[block] = nil })
	places.blocks[block] = b
	b.entry.Resize(int64(entryBytes + 2*column.BlockItems/8 + spotBytes*cap(b.spots)))

	// Otherwise a long pass would evict its own column.
	x.entry.Touch()
	places.entry.Touch()
	places.entry.Resize(int64(entryBytes + len(name) + 8*cap(places.blocks)))
}

// beginPlaces adds an empty location cache to x. REQUIRES: account held.
func (c *cache) beginPlaces(x *cachedColumn, name string) *cachedPlaces {
	places := &cachedPlaces{}
	places.entry = c.account.NewEntry(func() {
		delete(x.places, name)
		places.watch(nil)
		for _, b := range places.blocks {
			if b != nil {
				b.entry.Drop()
			}
		}
	})

	if x.places == nil {
		x.places = map[string]*cachedPlaces{}
	}
	x.places[name] = places
	return places
}

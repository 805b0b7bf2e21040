package columns

import (
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// spotBytes is the size of a spot.
const spotBytes = 24

// cachedPlaces holds the cached blocks of a placeColumn. It belongs to the column for the spelling's first
// path.
type cachedPlaces struct {
	entry  memory.Entry
	blocks []*placeBlock // nil where not built yet
}

// placeBlock holds a block's locations at a revision. Like a result, it is immutable and cannot be used by an
// older view.
type placeBlock struct {
	entry    memory.Entry
	revision uint64
	spots    []spot      // from south to north
	located  column.Bits // the items in spots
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
	places.blocks = append(places.blocks, make([]*placeBlock, len(x.blocks)-len(places.blocks))...)
	if former := places.blocks[block]; former != nil {
		former.entry.Drop()
	}

	b.entry = c.account.NewEntry(func() { places.blocks[block] = nil })
	places.blocks[block] = b
	b.entry.Resize(int64(entryBytes + column.BlockItems/8 + spotBytes*cap(b.spots)))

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

package columns

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file implements geo search. No spatial index is stored. A reader parses a block's locations once,
// sorts them from south to north and caches them (placecache.go). A radius filter then costs a binary search
// per block, plus three multiplications for each location in its latitude band. After a write, only the items that
// it changed are parsed again.

// maxMoved is the largest number of changed items for which a block's locations are patched. Beyond that,
// rebuilding them from the columns is usually cheaper than reading the items.
const maxMoved = column.BlockItems / 8

// spot is one of an item's locations.
type spot struct {
	vector geo.Vector
	point  geo.Point
	offset uint32
}

func southToNorth(x, y spot) int { return cmp.Compare(x.vector.Z, y.vector.Z) }

// band returns the subslice of the sorted spots whose latitude allows them to be within chord of centre.
func band(spots []spot, centre geo.Vector, chord float32) []spot {
	spots = spots[sort.Search(len(spots), func(i int) bool { return spots[i].vector.Z >= centre.Z-chord }):]
	return spots[:sort.Search(len(spots), func(i int) bool { return spots[i].vector.Z > centre.Z+chord })]
}

// placeColumn reads the locations that are written in one filter.Spelling.
type placeColumn struct {
	c        *Columns
	spelling filter.Spelling
	values   []*Attribute // one per path of the spelling
	name     string       // cache key
	inputs   inputs
	cached   []*placeBlock // by block; nil where not cached
}

// locator reads each item's locations from the first place in which it has any. It holds each place's columns,
// in order of precedence.
type locator [][]*placeColumn

func (c *Columns) locatorOf(origin *filter.Origin) locator {
	l := locator{c.placeColumns(origin.Place)}
	for _, place := range origin.Fallbacks {
		l = append(l, c.placeColumns(place))
	}
	return l
}

// each calls visit with each column's locations in block, and with the subset of items that they apply to. It
// reads no further columns once all items have a location.
func (l locator) each(block uint32, items column.Bits, visit func(spots []spot, eligible column.Bits)) {
	for _, place := range l {
		if items == (column.Bits{}) {
			return
		}

		eligible := items
		for _, p := range place {
			b := p.locations(block)
			visit(b.spots, eligible)
			items = items.Without(&b.located)
		}
	}
}

// placeColumns returns a column for each spelling of place that may be in use.
func (c *Columns) placeColumns(place filter.Place) (all []*placeColumn) {
	for _, spelling := range place {
		if p := c.placeColumn(spelling); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// placeColumn returns the column for spelling, or nil if no item uses it.
func (c *Columns) placeColumn(spelling filter.Spelling) *placeColumn {
	var values []*Attribute
	for _, path := range spelling.Paths() {
		a := c.Attribute(path)
		if c.Err() != nil || a.isEmpty() {
			return nil
		}
		values = append(values, a)
	}

	p := &placeColumn{c: c, spelling: spelling, values: values, name: fmt.Sprintf("%q", spelling), inputs: values[0].inputs()}
	for _, a := range values[1:] {
		p.inputs.others = append(p.inputs.others, a.shared())
	}
	// Values can move between objects, or change their order, and remain the same set.
	p.inputs.others = append(p.inputs.others, c.attribute(column.Source{Column: column.Layouts}).shared())
	p.cached = c.cache.placesOf(p.inputs, p.name, c.Blocks(), c.view.Revision())
	return p
}

// isEmpty reports that no item has a value. It reads only bounds, which may still enclose values that are gone.
func (a *Attribute) isEmpty() bool {
	a.storedBounds(0)
	a.spills().storedBounds(0)
	return a.c.Converted() && len(a.bounds.groups) == 0 && len(a.spills().bounds.groups) == 0
}

// noLocations stands for any block without locations.
var noLocations placeBlock

// locations returns the locations in block, possibly including deleted items. The caller must not modify them.
func (p *placeColumn) locations(block uint32) *placeBlock {
	if b := p.cached[block]; b != nil {
		return b
	}
	isEmpty := func(a *Attribute) bool { return a.Bounds(block).Empty() }
	if p.c.Err() != nil || slices.ContainsFunc(p.values, isEmpty) {
		return &noLocations
	}

	b := &placeBlock{revision: p.c.view.Revision()}
	outdated, moved := p.c.cache.outdatedPlaces(p.inputs, p.name, block, b.revision)
	if outdated != nil && moved.Len() <= maxMoved {
		b.spots = patched(outdated.spots, &moved, p.appendFromItems(nil, block, &moved))
	} else {
		b.spots = p.read(block)
		slices.SortFunc(b.spots, southToNorth)
	}

	for _, s := range b.spots {
		b.located.Add(s.offset)
	}
	if p.c.err == nil && p.c.isStored(block) {
		p.c.cache.keepPlaces(p.inputs, p.name, block, b)
	}
	return b
}

// patched returns a copy of the sorted spots in which fresh replaces the locations of the moved items. It sorts
// fresh.
func patched(spots []spot, moved *column.Bits, fresh []spot) []spot {
	slices.SortFunc(fresh, southToNorth)

	size := len(fresh)
	for i := range spots {
		if !moved.Has(spots[i].offset) {
			size++
		}
	}

	merged := make([]spot, 0, size)
	for _, s := range spots {
		for len(fresh) > 0 && fresh[0].vector.Z < s.vector.Z {
			merged = append(merged, fresh[0])
			fresh = fresh[1:]
		}
		if !moved.Has(s.offset) {
			merged = append(merged, s)
		}
	}
	return append(merged, fresh...)
}

// read returns the locations in block, unordered. A cell holds only the set of an item's values, so the item
// itself is read when their order or grouping matters.
func (p *placeColumn) read(block uint32) []spot {
	spots := make([]spot, 0, column.BlockItems)
	add := func(offset uint32, point geo.Point) { spots = append(spots, spot{point.Vector(), point, offset}) }

	var undecided column.Bits
	switch {
	case p.spelling.GeoJSON != "":
		undecided = p.havingPoints(block)
	case p.spelling.Text != "":
		undecided = p.readTexts(block, add)
	default:
		undecided = p.readPairs(block, add)
	}

	return slices.Clone(p.appendFromItems(spots, block, &undecided)) // Do not cache unused capacity.
}

// appendFromItems reads the given items in block, and appends their locations to spots.
func (p *placeColumn) appendFromItems(spots []spot, block uint32, items *column.Bits) []spot {
	if *items == (column.Bits{}) {
		return spots
	}

	p.c.fail(column.EachItem(p.c.view, p.c.schema.ID, block, items, func(offset uint32, attrs []byte) {
		for _, point := range p.spelling.Points(attrs) {
			spots = append(spots, spot{point.Vector(), point, offset})
		}
	}))
	return spots
}

// havingPoints returns the items in block whose GeoJSON type holds locations. This avoids reading polygons,
// which can be large.
func (p *placeColumn) havingPoints(block uint32) (having column.Bits) {
	for types, items := range p.values[1].Blocks(block, new(new(column.Bits).Not())) {
		for offset := range items.All {
			for _, code := range types.Codes(offset) {
				if filter.IsPointType(types.Value(code)) {
					having.Add(offset)
				}
			}
		}
	}
	return having
}

// longLists returns the items in block whose values are too large for their cells. Deriving those values would
// fill the cache with a second, larger copy of the locations.
func (p *placeColumn) longLists(block uint32) (items column.Bits) {
	for _, a := range p.values {
		items = items.Or(a.stored(block).Referring())
	}
	return items
}

// readTexts calls add for each "lat,lon" string in block's cells. It returns the items that must be read instead.
func (p *placeColumn) readTexts(block uint32, add func(offset uint32, point geo.Point)) (long column.Bits) {
	long = p.longLists(block)
	for b, items := range p.values[0].Blocks(block, new(long.Not())) {
		for offset := range items.All {
			for _, code := range b.Codes(offset) {
				if point, ok := filter.PointInText(b.Value(code)); ok {
					add(offset, point)
				}
			}
		}
	}
	return long
}

// readPairs calls add for each item with exactly one latitude and one longitude. It returns the items that
// have more, or whose two values may not belong together.
func (p *placeColumn) readPairs(block uint32, add func(offset uint32, point geo.Point)) (several column.Bits) {
	paired := p.paired(block)
	several = p.longLists(block)
	for lats, items := range p.values[0].Blocks(block, new(several.Not())) {
		for lons, some := range p.values[1].Blocks(block, items) {
			for offset := range some.All {
				switch lat, lon := lats.Codes(offset), lons.Codes(offset); {
				case len(lat) == 0 || len(lon) == 0:
				case len(lat) > 1 || len(lon) > 1 || !paired.Has(offset):
					several.Add(offset)
				default:
					if point, ok := filter.PointOf(lats.Value(lat[0]), lons.Value(lon[0])); ok {
						add(offset, point)
					}
				}
			}
		}
	}
	return several
}

// HasPlace reports whether any of items, which must come from NewSet, has a location in the given spelling.
func (c *Columns) HasPlace(spelling filter.Spelling, items text.Set) bool {
	p := c.placeColumn(spelling)
	if p == nil {
		return false
	}

	for block := range c.Blocks() {
		offsets := BitsOf(items, block)
		if *offsets != (column.Bits{}) && offsets.And(&p.locations(block).located) != (column.Bits{}) {
			return true
		}
	}
	return false
}

// KeepWithin removes everything outside circle from items, which must come from NewSet.
func (c *Columns) KeepWithin(circle *filter.Circle, items text.Set) {
	places, centre := c.locatorOf(&circle.Origin), circle.Point.Vector()
	inner, outer := circle.Radius.Chords()
	for block := range c.Blocks() {
		offsets := BitsOf(items, block)
		if *offsets == (column.Bits{}) {
			continue
		}

		var inside column.Bits
		places.each(block, *offsets, func(spots []spot, eligible column.Bits) {
			spots = band(spots, centre, outer)
			for i := range spots {
				s := &spots[i]
				squared := s.vector.SquaredChord(centre)
				if squared > outer*outer || !eligible.Has(s.offset) {
					continue
				}
				if squared < inner*inner || geo.Between(circle.Point, s.point) <= circle.Radius {
					inside.Add(s.offset)
				}
			}
		})
		*offsets = inside
	}
}

// circleTest is like Attribute.Test for a radius filter. It evaluates all items up front, because locations
// are not indexed by item number.
func (c *Columns) circleTest(circle *filter.Circle) func(n uint32) bool {
	inside := c.Exists()
	c.KeepWithin(circle, inside)
	return inside.Has
}

// Approach calls offer for the locations of items, in no particular order. items must come from NewSet. offer
// returns the maximum distance from origin that is still of interest, which must never grow, and farther
// locations are skipped.
func (c *Columns) Approach(origin *filter.Origin, items text.Set, offer func(n uint32, distance geo.Distance) (reach geo.Distance)) {
	places, centre := c.locatorOf(origin), origin.Point.Vector()
	reach := geo.Farthest
	_, outer := reach.Chords()

	// Items are often loaded region by region. In the order of their numbers, each block might then be closer than all before it. In
	// bit-reversed order only a few are, so the reach shrinks early.
	width := bits.Len32(c.Blocks() - 1)
	for i := range uint32(1) << width {
		block := bits.Reverse32(i) >> (32 - width)
		if block >= c.Blocks() || *BitsOf(items, block) == (column.Bits{}) {
			continue
		}

		places.each(block, *BitsOf(items, block), func(spots []spot, eligible column.Bits) {
			spots = band(spots, centre, outer)
			for j := range spots {
				s := &spots[j]
				if s.vector.SquaredChord(centre) > outer*outer || !eligible.Has(s.offset) {
					continue
				}
				distance := geo.Between(origin.Point, s.point)
				if distance > reach {
					continue
				}
				if next := offer(block*column.BlockItems+s.offset, distance); next < reach {
					reach = next
					_, outer = reach.Chords()
				}
			}
		})
	}
}

package codes

import (
	"bytes"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/vector"
)

const (
	// segmentItems is the number of item numbers that a segment covers. An item's place is its offset within
	// the segment.
	segmentItems  = 1 << 16
	segmentBlocks = segmentItems / vector.BlockItems

	// stepCodes is how many codes of an unordered segment a search assigns to lists for the benefit of later ones.
	stepCodes = segmentItems / 16
	// mostFresh is the maximum number of changed codes that a search assigns to lists to keep a segment
	// ordered.
	mostFresh = segmentItems / 8

	// noList marks a code that should be dropped.
	noList = math.MaxUint16
)

// segment holds the codes of segmentItems consecutive item numbers at one revision, ordered by list. It is
// immutable.
type segment struct {
	revision  uint64
	centres   *vector.Centres // if nil, all codes are in list 0
	size      int             // bytes per code
	codes     []byte          // by position
	places    []uint16        // by position
	positions []uint16        // by place; arbitrary for a place without a code
	starts    []uint32        // the first position of each list, and the end of the last one
}

// segmentBytes returns the memory needed for a segment with the given number of codes, including scratch
// space for reordering.
func segmentBytes(codes, size int) int64 { return int64(codes) * int64(size+2+2+2) }

func (g *segment) bytes() int64 {
	return int64(len(g.codes) + 4*len(g.places) + 2*len(g.positions) + 4*len(g.starts))
}

func (g *segment) code(position int) []byte { return g.codes[position*g.size:][:g.size] }

// position returns the position of the code for place, or false if there is none.
func (g *segment) position(place uint16) (int, bool) {
	if int(place) >= len(g.positions) {
		return 0, false
	}
	at := int(g.positions[place])
	return at, g.places[at] == place
}

// listed holds unordered codes, with the place and list of each.
type listed struct {
	codes         []byte
	places, lists []uint16
}

// newSegment builds a segment from the codes in all, using a counting sort by list. It skips codes marked
// noList.
func newSegment(revision uint64, centres *vector.Centres, size int, all ...listed) *segment {
	lists, places := 1, 0
	if centres != nil {
		lists = centres.Lists()
	}
	g := &segment{revision: revision, centres: centres, size: size, starts: make([]uint32, lists+1)}
	for _, l := range all {
		for i, list := range l.lists {
			if list != noList {
				g.starts[int(list)+1]++
				places = max(places, int(l.places[i])+1)
			}
		}
	}
	for list := range lists {
		g.starts[list+1] += g.starts[list]
	}
	n, next := int(g.starts[lists]), slices.Clone(g.starts)
	g.codes, g.places, g.positions = make([]byte, n*size), make([]uint16, n), make([]uint16, places)
	for _, l := range all {
		for i, list := range l.lists {
			if list != noList {
				at := next[list]
				next[list]++
				copy(g.code(int(at)), l.codes[i*size:])
				g.places[at], g.positions[l.places[i]] = l.places[i], uint16(at)
			}
		}
	}
	return g
}

// refreshed returns a copy of g with its stale blocks reread from the view. The segment starts at item number
// first. If more than mostFresh codes have changed, the result is not ordered by list.
func (g *segment) refreshed(s source, first uint32, stale blockSet) (*segment, error) {
	kept := listed{g.codes, g.places, make([]uint16, len(g.places))}
	for list := range len(g.starts) - 1 {
		for at := g.starts[list]; at < g.starts[list+1]; at++ {
			kept.lists[at] = uint16(list)
		}
	}
	var fresh listed
	var unchanged [segmentItems / 64]uint64 // places
	err := s.blocks(first, stale, func(number uint32, block []byte) error {
		if cap(fresh.codes)-len(fresh.codes) < len(block) { // append would grow so large a slice in many small steps
			fresh.codes = slices.Grow(fresh.codes, max(len(block), len(fresh.codes)))
		}
		for i, code := range vector.Codes(block, g.size) {
			place := uint16(number-first) + uint16(i)
			if at, ok := g.position(place); ok && bytes.Equal(g.code(at), code) {
				unchanged[place/64] |= 1 << (place % 64)
			} else {
				fresh.codes, fresh.places = append(fresh.codes, code...), append(fresh.places, place)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	centres := g.centres
	if centres == nil || len(fresh.places) > mostFresh {
		centres, fresh.lists = nil, make([]uint16, len(fresh.places))
		clear(kept.lists)
	} else {
		fresh.lists = assign(nil, centres, fresh.codes, g.size)
	}
	for at, place := range g.places {
		if stale.has(place) && unchanged[place/64]>>(place%64)&1 == 0 {
			kept.lists[at] = noList
		}
	}
	return newSegment(s.view.Revision(), centres, g.size, kept, fresh), nil
}

// assign appends the list number of each code to lists.
func assign(lists []uint16, centres *vector.Centres, codes []byte, size int) []uint16 {
	a := centres.NewAssigner()
	for code := range slices.Chunk(codes, size) {
		lists = append(lists, uint16(a.List(code)))
	}
	return lists
}

// ordering tracks the progress of reordering a segment for new centres.
type ordering struct {
	centres *vector.Centres
	lists   []uint16 // assignments so far, by position
}

// step assigns the next batch of g's codes to lists. It returns a reordered segment once all are assigned,
// and g until then.
func (o *ordering) step(g *segment) *segment {
	done := len(o.lists)
	o.lists = assign(o.lists, o.centres, g.codes[done*g.size:min(done+stepCodes, len(g.places))*g.size], g.size)
	if len(o.lists) < len(g.places) {
		return g
	}
	return newSegment(g.revision, o.centres, g.size, listed{g.codes, g.places, o.lists})
}

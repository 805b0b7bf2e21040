package codes

import (
	"bytes"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/vector"
)

const (
	// segmentItems is the number of item numbers of a segment. The place of an item is its number within its segment.
	segmentItems  = 1 << 16
	segmentBlocks = segmentItems / vector.BlockItems

	// stepCodes is how many codes of an unordered segment a search assigns to lists for the benefit of later ones.
	stepCodes = segmentItems / 16
	// mostFresh is the number of changed codes that a search assigns to lists in order to keep a segment ordered.
	mostFresh = segmentItems / 8

	// noList is the list of a code that is to be left out.
	noList = math.MaxUint16
)

// segment has the codes of segmentItems consecutive item numbers at one revision, in the order of their lists. It does not change
// once it is made.
type segment struct {
	revision  uint64
	centres   *vector.Centres // nil: all codes are in list 0
	size      int             // of a code, in bytes
	codes     []byte          // by position
	places    []uint16        // by position
	positions []uint16        // by place; arbitrary for a place without a code
	starts    []uint32        // the first position of each list, and the end of the last one
}

// segmentBytes returns the memory of a segment with so many codes, also while it is being ordered anew.
func segmentBytes(codes, size int) int64 { return int64(codes) * int64(size+2+2+2) }

func (g *segment) bytes() int64 {
	return int64(len(g.codes) + 4*len(g.places) + 2*len(g.positions) + 4*len(g.starts))
}

func (g *segment) code(position int) []byte { return g.codes[position*g.size:][:g.size] }

// position returns where the code of a place is; false: there is none.
func (g *segment) position(place uint16) (int, bool) {
	if int(place) >= len(g.positions) {
		return 0, false
	}
	at := int(g.positions[place])
	return at, g.places[at] == place
}

// listed are codes in any order, with the place and the list of each.
type listed struct {
	codes         []byte
	places, lists []uint16
}

// newSegment returns a segment with the codes of all that are in a list.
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

// refreshed returns the segment that begins with the item first as the view has it, given that only the stale blocks differ from
// g. If more than mostFresh codes have changed, the result has no lists.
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

// assign appends the lists of codes to lists.
func assign(lists []uint16, centres *vector.Centres, codes []byte, size int) []uint16 {
	a := centres.NewAssigner()
	for code := range slices.Chunk(codes, size) {
		lists = append(lists, uint16(a.List(code)))
	}
	return lists
}

// ordering is the progress of putting a segment in the order of other centres.
type ordering struct {
	centres *vector.Centres
	lists   []uint16 // of the first positions
}

// step assigns further codes of g to lists, and returns g in the new order once all are assigned; until then it returns g.
func (o *ordering) step(g *segment) *segment {
	done := len(o.lists)
	o.lists = assign(o.lists, o.centres, g.codes[done*g.size:min(done+stepCodes, len(g.places))*g.size], g.size)
	if len(o.lists) < len(g.places) {
		return g
	}
	return newSegment(g.revision, o.centres, g.size, listed{g.codes, g.places, o.lists})
}

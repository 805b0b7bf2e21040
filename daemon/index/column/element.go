package column

import (
	"bytes"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

// ElementTest pairs a condition on an array element with the block that holds the values to test.
type ElementTest struct {
	Path  string // full path from the item's root
	Not   bool
	Block *Block
	Held  []bool // whether each code's value satisfies the condition, ignoring Not
}

// Special subjects of a layout entry. Any other value is the index of an ElementTest.
const (
	aboutNothing = -1 - iota
	aboutObjects
	aboutPartial
)

// SelectElements returns the subset of items in which a single object at path satisfies all parts, and the
// subset for which b, a Layouts block, is inconclusive. The parts' blocks must contain all values of these
// items.
func (b *Block) SelectElements(path string, parts []ElementTest, items *Bits) (selected, undecided Bits) {
	s := elementSelection{layouts: b, parts: parts, pairs: make([][]byte, len(parts))}
	s.readEntries(path)
	for offset := range items.All {
		switch holds, sure := s.decide(offset); {
		case !sure:
			undecided.Add(offset)
		case holds:
			selected.Add(offset)
		}
	}
	return selected, undecided
}

// elementSelection holds the state for one call to SelectElements.
type elementSelection struct {
	layouts *Block
	parts   []ElementTest

	about       []int8 // subject of each layout entry, indexed by code
	first       []int  // for each part, the index of the first part with the same path
	onlyNegated bool

	pairs [][]byte // the current item's pairs, by first part
}

func (s *elementSelection) readEntries(path string) {
	length := len(filter.Key(path))
	objectsKey := appendLayoutKey(nil, Of(path), length)
	keys := make([][]byte, len(s.parts))
	indexOf := func(key []byte) int {
		return slices.IndexFunc(keys, func(other []byte) bool { return bytes.Equal(key, other) })
	}

	s.onlyNegated = true
	for i, part := range s.parts {
		keys[i] = appendLayoutKey(nil, Of(part.Path), length)
		s.first = append(s.first, indexOf(keys[i]))
		s.onlyNegated = s.onlyNegated && part.Not
	}

	s.about = make([]int8, s.layouts.Len())
	for code := range s.about {
		switch entry := s.layouts.Value(uint32(code)); {
		case len(entry) <= layoutKeyBytes:
			s.about[code] = aboutPartial
		case bytes.HasPrefix(entry, objectsKey):
			s.about[code] = aboutObjects
		default:
			s.about[code] = int8(indexOf(entry[:layoutKeyBytes])) // aboutNothing if there is none
		}
	}
}

// objectSet is a set of the objects at a path.
type objectSet [(maxObjects + 63) / 64]uint64

func (s *elementSelection) decide(offset uint32) (holds, sure bool) {
	objects, partial := 0, false
	clear(s.pairs)
	for _, code := range s.layouts.Codes(offset) {
		switch about := s.about[code]; about {
		case aboutNothing:
		case aboutPartial:
			partial = true
		case aboutObjects:
			objects = int(s.layouts.Value(code)[layoutKeyBytes])
		default:
			s.pairs[about] = s.layouts.Value(code)[layoutKeyBytes:]
		}
	}

	// With at most one object, the conditions can be tested on the whole item. A missing count is conclusive
	// only if the layout is complete.
	if objects <= 1 {
		holds = (objects == 1 || !s.onlyNegated) && s.holdForItem(offset)
		return holds, objects == 1 || !partial
	}

	var failed objectSet
	words := (objects + 63) / 64
	for i := range s.parts {
		part := &s.parts[i]
		codes, pairs := part.Block.Codes(offset), s.pairs[s.first[i]]
		if len(codes) > 0 && len(pairs) == 0 {
			return false, false
		}

		var having objectSet
		for ; len(pairs) >= 2; pairs = pairs[2:] {
			object, index := pairs[0], int(pairs[1])
			if index >= len(codes) {
				return false, false
			}
			if part.Held[codes[index]] {
				having[object/64] |= 1 << (object % 64)
			}
		}
		for word := range words {
			if part.Not {
				failed[word] |= having[word]
			} else {
				failed[word] |= ^having[word]
			}
		}
	}

	for word := range words {
		existing := ^uint64(0) >> max(64*(word+1)-objects, 0)
		holds = holds || existing&^failed[word] != 0
	}
	return holds, true
}

// holdForItem evaluates the parts against the item as a whole, ignoring which element each value belongs to,
// and reports whether all of them match.
func (s *elementSelection) holdForItem(offset uint32) bool {
	for i := range s.parts {
		part := &s.parts[i]
		if slices.ContainsFunc(part.Block.Codes(offset), func(code uint32) bool { return part.Held[code] }) == part.Not {
			return false
		}
	}
	return true
}

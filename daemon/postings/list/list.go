// Package list has the postings of a term in the form in which a search combines and scores them.
//
// The stored postings are compact, but must be decoded from their beginning. A List can look up one item, be intersected with a set
// at 64 items a step, and skip the items that cannot be among the best ones. It does not change once it is made, so all searches
// share it.
//
// Callers: postings makes and caches lists; the stages of query read them.
package list

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// A segment is a bitmap if at least one of denseShare items is in it. From there on a bitmap with its ranks and ceilings takes about
	// as much memory as the numbers would.
	denseShare = 24
	// blockPostings is how many postings of an array share a ceiling.
	blockPostings = 32
	// segmentBytes is the memory of a segment without its slices.
	segmentBytes = 128
)

// List has items, each with a weight. The zero List is empty.
type List struct {
	segments []*segment // No item is in two of them, and none is empty.
}

// segment has postings by ascending number. As in a Roaring bitmap, few items are an array, and many are a bitmap.
type segment struct {
	weights []text.Weight

	numbers []uint32 // nil: it is a bitmap

	bitmap text.Set
	ranks  []uint32 // for each word of the bitmap, how many items precede it

	// ceilings has the text.Weight.Cover of each block: of a word of the bitmap, or of blockPostings of the array. These are the block
	// maxima of S. Ding and T. Suel (2011), as weights, so that they hold for any statistics.
	ceilings []text.Weight
	ceiling  text.Weight // of all blocks
}

// idle has the scratch memory of Build.
var idle = sync.Pool{New: func() any { return new(text.Decoded) }}

// Build returns a list of the postings that fill adds, in any order and each item once. Errors: that of fill.
func Build(fill func(*text.Decoded) error) (List, error) {
	d := idle.Get().(*text.Decoded)
	defer idle.Put(d)
	d.Reset()
	if err := fill(d); err != nil || len(d.Numbers) == 0 {
		return List{}, err
	}

	d.Sort()
	s := &segment{weights: slices.Clone(d.Weights)}
	if last := d.Numbers[len(d.Numbers)-1]; len(d.Numbers) > blockPostings && len(d.Numbers) >= int(last/denseShare) {
		s.makeBitmap(d.Numbers)
	} else {
		s.makeArray(d.Numbers)
	}
	return List{[]*segment{s}}, nil
}

func (s *segment) makeArray(numbers []uint32) {
	s.numbers = slices.Clone(numbers)
	s.ceilings = make([]text.Weight, 0, (len(numbers)+blockPostings-1)/blockPostings)
	for block := range slices.Chunk(s.weights, blockPostings) {
		s.ceilings = append(s.ceilings, cover(block))
	}
	s.ceiling = cover(s.ceilings)
}

func (s *segment) makeBitmap(numbers []uint32) {
	s.bitmap = text.NewSet(numbers[len(numbers)-1])
	for _, number := range numbers {
		s.bitmap[number/64] |= 1 << (number % 64)
	}

	s.ranks = make([]uint32, len(s.bitmap))
	s.ceilings = make([]text.Weight, len(s.bitmap))
	rank := 0
	for i, word := range s.bitmap {
		items := bits.OnesCount64(word)
		s.ranks[i] = uint32(rank)
		s.ceilings[i] = cover(s.weights[rank : rank+items])
		rank += items
	}
	s.ceiling = cover(s.ceilings)
}

// lowestWeight has the lowest frequency and the greatest length, so every other weight covers it.
var lowestWeight = text.MakeWeight(1, 1<<20)

func cover(weights []text.Weight) text.Weight {
	ceiling := lowestWeight
	for _, w := range weights {
		ceiling = ceiling.Cover(w)
	}
	return ceiling
}

// Join returns a list of the items of l and o, which have none in common. It copies no postings.
func (l List) Join(o List) List { return List{slices.Concat(l.segments, o.segments)} }

// Len returns the number of items.
func (l List) Len() (items int) {
	for _, s := range l.segments {
		items += len(s.weights)
	}
	return items
}

// Bytes returns about the memory of l.
func (l List) Bytes() (size int) {
	for _, s := range l.segments {
		size += segmentBytes + cap(s.weights) + cap(s.ceilings) + 4*(cap(s.numbers)+cap(s.ranks)) + 8*cap(s.bitmap)
	}
	return size
}

// First returns the lowest number of an item; 0: the list is empty.
func (l List) First() (first uint32) {
	for _, s := range l.segments {
		if own := s.first(); first == 0 || own < first {
			first = own
		}
	}
	return first
}

func (s *segment) first() uint32 {
	if s.numbers != nil {
		return s.numbers[0]
	}
	i := slices.IndexFunc(s.bitmap, func(word uint64) bool { return word != 0 })
	return uint32(i*64 + bits.TrailingZeros64(s.bitmap[i]))
}

// bound returns a number that no item is above.
func (l List) bound() (bound uint32) {
	for _, s := range l.segments {
		if s.numbers != nil {
			bound = max(bound, s.numbers[len(s.numbers)-1])
		} else {
			bound = max(bound, uint32(64*len(s.bitmap)-1))
		}
	}
	return bound
}

// Find returns the weight of an item, or false if it is not in the list.
func (l List) Find(number uint32) (text.Weight, bool) {
	for _, s := range l.segments {
		if w, ok := s.find(number); ok {
			return w, true
		}
	}
	return 0, false
}

func (s *segment) find(number uint32) (text.Weight, bool) {
	if s.numbers == nil {
		if !s.bitmap.Has(number) {
			return 0, false
		}
		return s.weights[rankOf(s.bitmap, s.ranks, number)], true
	}

	if at, ok := slices.BinarySearch(s.numbers, number); ok {
		return s.weights[at], true
	}
	return 0, false
}

// rankOf returns how many items of a set precede one that is in it. ranks has that for the beginning of its word.
func rankOf(set text.Set, ranks []uint32, number uint32) uint32 {
	return ranks[number/64] + uint32(bits.OnesCount64(set[number/64]&(1<<(number%64)-1)))
}

// AddTo adds the items to a set, as far as they are within its bound.
func (l List) AddTo(set text.Set) {
	for _, s := range l.segments {
		words := min(len(set), len(s.bitmap))
		set[:words].AddAll(s.bitmap[:words])
		for _, number := range s.numbers {
			set.Add(number)
		}
	}
}

// Each calls do for each item that is in the set among, or for all items if that is nil. They ascend within each list that was joined.
func (l List) Each(among text.Set, do func(number uint32, w text.Weight)) {
	for _, s := range l.segments {
		for at, number := range s.numbers {
			if among == nil || among.Has(number) {
				do(number, s.weights[at])
			}
		}

		for i, word := range s.bitmap {
			if among != nil {
				if i == len(among) {
					break
				}
				word &= among[i]
			}
			for ; word != 0; word &= word - 1 {
				number := uint32(i*64 + bits.TrailingZeros64(word))
				do(number, s.weights[rankOf(s.bitmap, s.ranks, number)])
			}
		}
	}
}

// Without returns l without some postings, which ascend. It returns l itself if that has none of them.
func (l List) Without(removed []text.Posting) List {
	var gone []uint32
	for _, p := range removed {
		if w, ok := l.Find(p.Number); ok && w == p.Weight {
			gone = append(gone, p.Number)
		}
	}
	if len(gone) == 0 {
		return l
	}

	isGone := text.NewSet(gone[len(gone)-1])
	for _, number := range gone {
		isGone.Add(number)
	}
	rest, _ := Build(func(d *text.Decoded) error { // It returns no error of its own.
		l.Each(nil, func(number uint32, w text.Weight) {
			if !isGone.Has(number) {
				d.Add(number, w)
			}
		})
		return nil
	})
	return rest
}

// Package list implements the in-memory posting lists that searches combine and score.
//
// Stored postings are compact, but must be decoded sequentially. A List supports point lookups, intersection
// with a bitmap 64 items at a time, and skipping items that cannot make the top k. It is immutable, so all
// searches share it.
package list

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/model/text"
)

const (
	// A segment is a bitmap if it contains at least 1/denseShare of the items. At that density, a bitmap with
	// its ranks and ceilings is about as large as an array.
	denseShare = 24
	// blockPostings is the number of array postings that share a ceiling.
	blockPostings = 32
	// segmentBytes is the size of a segment, excluding its slices.
	segmentBytes = 128
)

// List is a posting list: a set of items, each with a weight. The zero List is empty.
type List struct {
	segments []*segment // disjoint and non-empty
}

// segment holds postings in ascending item order. As in a Roaring bitmap, it is an array if sparse and a
// bitmap if dense.
type segment struct {
	weights []text.Weight

	numbers []uint32 // nil for a bitmap

	bitmap text.Set
	ranks  []uint32 // number of items before each bitmap word

	// ceilings holds the text.Weight.Cover of each block, which is one bitmap word or blockPostings array
	// entries. This is the block-max index of S. Ding and T. Suel (2011), stored as weights so that it is
	// valid for any statistics.
	ceilings []text.Weight
	ceiling  text.Weight // over all blocks
}

// idle pools scratch memory for Build.
var idle = sync.Pool{New: func() any { return new(text.Decoded) }}

// Build returns a list of the postings that fill adds. They may be in any order, but must not repeat an item.
// Build fails only if fill does.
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

// Join returns the union of l and o, which must be disjoint. It does not copy any postings.
func (l List) Join(o List) List { return List{slices.Concat(l.segments, o.segments)} }

// Len returns the number of items.
func (l List) Len() (items int) {
	for _, s := range l.segments {
		items += len(s.weights)
	}
	return items
}

// Bytes returns the approximate memory used by l.
func (l List) Bytes() (size int) {
	for _, s := range l.segments {
		size += segmentBytes + cap(s.weights) + cap(s.ceilings) + 4*(cap(s.numbers)+cap(s.ranks)) + 8*cap(s.bitmap)
	}
	return size
}

// First returns the lowest item number, or 0 if the list is empty.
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

// bound returns an upper bound on the item numbers.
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

// rankOf returns the number of items in set that precede number, which must be in it. ranks holds the count
// at the start of each word.
func rankOf(set text.Set, ranks []uint32, number uint32) uint32 {
	return ranks[number/64] + uint32(bits.OnesCount64(set[number/64]&(1<<(number%64)-1)))
}

// AddTo adds l's items to set, ignoring any that are out of its range.
func (l List) AddTo(set text.Set) {
	for _, s := range l.segments {
		words := min(len(set), len(s.bitmap))
		set[:words].AddAll(s.bitmap[:words])
		for _, number := range s.numbers {
			set.Add(number)
		}
	}
}

// Each calls do for each of l's items that is in among, or for all of them if among is nil. Items are visited
// in ascending order within each joined list, but not across them.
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

// Without returns l minus the sorted postings in removed. It returns l itself if it contains none of them.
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
	rest, _ := Build(func(d *text.Decoded) error { // Build fails only if the callback does.
		l.Each(nil, func(number uint32, w text.Weight) {
			if !isGone.Has(number) {
				d.Add(number, w)
			}
		})
		return nil
	})
	return rest
}

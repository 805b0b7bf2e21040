package text

import (
	"iter"
	"math/bits"
	"slices"
	"sync"
)

// pageItems is how many neighbouring numbers share a page of Sums.
const pageItems = 1024

// A sum has the score of an item below OneWord. Above, it counts the words of the query that the item contains.
const (
	OneWord   = 1 << 25
	scoreMask = OneWord - 1
)

// Sums has a sum for each item of an index, 0 at first. It needs memory only around items whose sum is not 0.
type Sums struct {
	pages []*page
	items int // whose sum is not 0
}

// page has the sums of items with neighbouring numbers.
type page [pageItems]uint32

// pages are those that no Sums uses. They have only zeros. A search needs up to four bytes for each item, and would otherwise spend
// much of its time on allocating them.
var pages = sync.Pool{New: func() any { return new(page) }}

// NewSums returns Sums for the items with numbers below next.
func NewSums(next uint32) *Sums { return &Sums{pages: make([]*page, next/pageItems+1)} }

// Release gives the memory of s to later Sums. s must not be used any longer.
func (s *Sums) Release() {
	for _, p := range s.pages {
		if p != nil {
			clear(p[:])
			pages.Put(p)
		}
	}
	s.pages = nil
}

// Len returns the number of items whose sum is not 0.
func (s *Sums) Len() int { return s.items }

// page returns the page of an item; nil: its number is too high.
func (s *Sums) page(number uint32) *page {
	i := number / pageItems
	if int(i) >= len(s.pages) {
		return nil
	}
	if s.pages[i] == nil {
		s.pages[i] = pages.Get().(*page)
	}
	return s.pages[i]
}

// Add adds to the sum of each item in postings what add has for its weight. add has no 0.
func (s *Sums) Add(postings []byte, add *[256]uint32) error {
	return s.change(postings, add, ^uint32(0))
}

// Raise raises the sum of each item in postings to what least has for its weight, if it is lower. least has no 0.
func (s *Sums) Raise(postings []byte, least *[256]uint32) error { return s.change(postings, least, 0) }

// change is Add if keep has all bits, and Raise if it has none.
func (s *Sums) change(b []byte, by *[256]uint32, keep uint32) error {
	for number := uint32(0); len(b) > 0; {
		var weight int
		number, weight = next(b, 0, number)
		p := s.page(number)
		if weight >= len(b) || p == nil {
			return ErrPostings
		}
		read, last, added := p.change(b[weight:], number%pageItems, by, keep)
		b, number, s.items = b[weight+read:], number-number%pageItems+last, s.items+added
	}
	return nil
}

// change changes the sum at a place, whose weight is b[0], and those of the next postings, while they are in this page and
// have two bytes. It returns the number of bytes read, the last place, and how many of the sums were 0.
//
// A search spends most of its time here. So the loop calls nothing, and no branch depends on a sum.
//
//go:noinline
func (p *page) change(b []byte, at uint32, by *[256]uint32, keep uint32) (read int, last uint32, added int) {
	for i := 0; ; i += 2 {
		sum := p[at%pageItems]
		p[at%pageItems] = max(sum, sum&keep+by[b[i]])
		added += int((uint64(sum) - 1) >> 63)
		if i+2 >= len(b) {
			return i + 1, at, added
		}
		step := uint32(b[i+1])
		if step-1 >= 0x7f || at+step >= pageItems {
			return i + 1, at, added
		}
		at += step
	}
}

// AddSums adds the sums of o, which is for the same items.
func (s *Sums) AddSums(o *Sums) {
	for number, sum := range o.All() {
		to := &s.page(number)[number%pageItems]
		if *to == 0 {
			s.items++
		}
		*to += sum
	}
}

// Keep sets the sums of the items to 0 that selects does not select.
func (s *Sums) Keep(selects func(number uint32) bool) {
	for number := range s.All() {
		if !selects(number) {
			s.pages[number/pageItems][number%pageItems] = 0
			s.items--
		}
	}
}

// Get returns the sum of an item.
func (s *Sums) Get(number uint32) uint32 {
	if i := number / pageItems; int(i) < len(s.pages) && s.pages[i] != nil {
		return s.pages[i][number%pageItems]
	}
	return 0
}

// All returns the numbers of the items whose sum is not 0, ascending, with their sums.
func (s *Sums) All() iter.Seq2[uint32, uint32] {
	return func(yield func(number, sum uint32) bool) {
		for i, p := range s.pages {
			if p == nil {
				continue
			}
			for at, sum := range p {
				if sum != 0 && !yield(uint32(i*pageItems+at), sum) {
					return
				}
			}
		}
	}
}

// Best returns the numbers of the best items, at most limit, which is above 0: those that contain so many words precede the others;
// then they are ordered by falling score, then by rising number. all counts the items with so many words.
func (s *Sums) Best(words, limit int) (numbers []uint32, all int) {
	full := max(uint32(words)*OneWord, 1)
	var heap []uint64  // of each item the order and, inverted, the number: if it is full, the last item is at the root
	least := uint32(0) // order of the root, if the heap is full
	for i, p := range s.pages {
		if p == nil {
			continue
		}
		for at := p.find(0, least, full); at < pageItems; at = p.find(at+1, least, full) {
			order := p[at] & scoreMask
			if p[at] >= full {
				all++
				order |= OneWord
			}
			if order <= least { // numbers rise, so the root precedes it
				continue
			}
			item := uint64(order)<<32 | uint64(^uint32(i*pageItems+at))
			if len(heap) == limit {
				replaceRoot(heap, item)
			} else if heap = append(heap, item); len(heap) == limit {
				slices.Sort(heap)
			}
			if len(heap) == limit {
				least = uint32(heap[0] >> 32)
			}
		}
	}
	slices.Sort(heap)
	for _, item := range slices.Backward(heap) {
		numbers = append(numbers, ^uint32(item))
	}
	return numbers, all
}

// find returns the first place from at on with a score above least or a sum of at least full; pageItems: there is none.
// Inside Best, its variables would not stay in registers.
//
//go:noinline
func (p *page) find(at int, least, full uint32) int {
	for at < pageItems {
		group := (*[8]uint32)(p[at&^7:])
		end := at&^7 + len(group)
		// No sum is above the union of their bits, and most groups have only low sums.
		if union := group[0] | group[1] | group[2] | group[3] | group[4] | group[5] | group[6] | group[7]; union&scoreMask > least || union >= full {
			for i, sum := range p[at:end] {
				if sum&scoreMask > least || sum >= full {
					return at + i
				}
			}
		}
		at = end
	}
	return pageItems
}

// replaceRoot replaces the lowest item of a heap.
func replaceRoot(heap []uint64, item uint64) {
	i := 0
	for child := 1; child < len(heap); child = 2*i + 1 {
		if child+1 < len(heap) {
			_, lower := bits.Sub64(heap[child+1], heap[child], 0) // a branch would be mispredicted half of the time
			child += int(lower)
		}
		if item <= heap[child] {
			break
		}
		heap[i], i = heap[child], child
	}
	heap[i] = item
}

// Set is a set of items.
type Set []uint64

// NewSet returns an empty set for items with numbers below next.
func NewSet(next uint32) Set { return make(Set, next/64+1) }

// Add adds an item.
func (s Set) Add(number uint32) {
	if i := number / 64; int(i) < len(s) {
		s[i] |= 1 << (number % 64)
	}
}

// AddPostings adds the items in postings.
func (s Set) AddPostings(postings []byte) error {
	return EachPosting(postings, func(number uint32, _ Weight) { s.Add(number) })
}

// Has reports whether s contains an item.
func (s Set) Has(number uint32) bool {
	i := number / 64
	return int(i) < len(s) && s[i]>>(number%64)&1 == 1
}

// Keep removes the items that are not in o.
func (s Set) Keep(o Set) {
	for i := range s {
		s[i] &= o[i]
	}
}

// Remove removes the items that are in o.
func (s Set) Remove(o Set) {
	for i := range s {
		s[i] &^= o[i]
	}
}

// Len returns the number of items in s.
func (s Set) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

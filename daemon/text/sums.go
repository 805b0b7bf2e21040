package text

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"slices"
	"sync"
)

// pageItems is how many neighbouring numbers share a page of Sums.
const pageItems = 4096

// A sum has the score of an item below OneWord. Above, it counts the words of the query that the item contains.
const (
	OneWord   = 1 << 25
	scoreMask = OneWord - 1
)

// Sums has a sum for each item of an index, 0 at first. It needs memory only around items whose sum is not 0, and time only for
// those.
type Sums struct {
	pages []*page
	next  uint32
	// numbers are the items whose sum is not 0, in the order in which they got it.
	numbers []uint32
	made    int // pages
	only    Set // see Restrict
}

// page has the sums of items with neighbouring numbers.
type page [pageItems]uint32

// idle are Sums that were released, with their pages, which have only zeros. A search needs up to eight bytes for each item, and
// would otherwise spend much of its time on allocating them.
var idle = sync.Pool{New: func() any { return new(Sums) }}

// NewSums returns Sums for the items with numbers below next.
func NewSums(next uint32) *Sums {
	s := idle.Get().(*Sums)
	if missing := int(next/pageItems) + 1 - len(s.pages); missing > 0 {
		s.pages = append(s.pages, make([]*page, missing)...)
	}
	s.next = next
	return s
}

// Release gives the memory of s to later Sums. s must not be used any longer.
func (s *Sums) Release() {
	s.Clear()
	s.only = nil
	idle.Put(s)
}

// Restrict makes Add and Raise ignore the items that are not in a set; nil: they ignore none.
func (s *Sums) Restrict(only Set) { s.only = only }

// Clear sets all sums to 0.
func (s *Sums) Clear() {
	if len(s.numbers) > s.made*pageItems/16 { // there is a sum in most lines of the processor's cache
		for _, p := range s.pages {
			if p != nil {
				clear(p[:])
			}
		}
	} else {
		for _, number := range s.numbers {
			*s.sum(number) = 0
		}
	}
	s.numbers = s.numbers[:0]
}

// Len returns the number of items whose sum is not 0.
func (s *Sums) Len() int { return len(s.numbers) }

// sum returns the sum of an item that has a page.
func (s *Sums) sum(number uint32) *uint32 { return &s.pages[number/pageItems][number%pageItems] }

// reach gives an item a page, and returns its sum.
func (s *Sums) reach(number uint32) *uint32 {
	if s.pages[number/pageItems] == nil {
		s.pages[number/pageItems] = new(page)
		s.made++
	}
	return s.sum(number)
}

// Add adds to the sum of each item in postings what add has for its weight. add has no 0.
func (s *Sums) Add(postings []byte, add *[256]uint32) error {
	return s.change(postings, add, ^uint32(0))
}

// Raise raises the sum of each item in postings to what least has for its weight, if it is lower. least has no 0.
func (s *Sums) Raise(postings []byte, least *[256]uint32) error { return s.change(postings, least, 0) }

// change is Add if keep has all bits, and Raise if it has none.
func (s *Sums) change(b []byte, by *[256]uint32, keep uint32) error {
	var block postingBlock
	pages := s.pages[:s.next/pageItems+1]
	for last := uint32(0); len(b) > 0; {
		n, read := block.decode(b, last)
		if n == 0 {
			return ErrPostings
		}
		b, last = b[read:], block.numbers[n-1]
		if int(last/pageItems) >= len(pages) {
			return ErrPostings
		}
		if s.only != nil {
			n = block.keep(n, s.only)
		}
		for done := 0; done < n; {
			s.numbers = slices.Grow(s.numbers, blockItems)
			s.reach(block.numbers[done])
			done = s.changeBlock(&block, done, n, by, keep)
		}
	}
	return nil
}

// changeBlock changes the sums of the items of a block from place i on, and returns n, or the place of an item without a page.
//
// A search spends most of its time here and in decoding. So the loop calls nothing, and no branch depends on a sum.
//
//go:noinline
func (s *Sums) changeBlock(block *postingBlock, i, n int, by *[256]uint32, keep uint32) int {
	pages, added := s.pages, uint(0)
	fresh := (*[blockItems]uint32)(s.numbers[len(s.numbers):cap(s.numbers)])
	for ; i < n; i++ {
		number := block.numbers[uint(i)%blockItems]
		p := pages[number/pageItems]
		if p == nil {
			break
		}
		sum := p[number%pageItems]
		p[number%pageItems] = max(sum, sum&keep+by[block.weights[uint(i)%blockItems]])
		fresh[added%blockItems] = number
		added += uint((uint64(sum) - 1) >> 63)
	}
	s.numbers = s.numbers[:len(s.numbers)+int(added)]
	return i
}

// blockItems is how many postings are decoded at a time.
const blockItems = 256

// postingBlock has decoded postings, whose numbers ascend.
type postingBlock struct {
	numbers [blockItems]uint32
	weights [blockItems]Weight
}

// keep moves those of the first n postings to the front whose items are in a set, and returns how many they are.
func (d *postingBlock) keep(n int, items Set) int {
	var kept uint
	for i, number := range d.numbers[:n] {
		d.numbers[kept%blockItems] = number
		d.weights[kept%blockItems] = d.weights[i]
		if word := int(number / 64); word < len(items) {
			kept += uint(items[word] >> (number % 64) & 1) // A branch would often be mispredicted.
		}
	}
	return int(kept)
}

// decode reads the first postings of b, which is not empty and follows the posting of item last. It returns how many there
// are and their bytes; 0: b is malformed.
func (d *postingBlock) decode(b []byte, last uint32) (n, read int) {
	first, i := next(b, 0, last)
	if i >= len(b) {
		return 0, 0
	}
	d.numbers[0], d.weights[0] = first, Weight(b[i])
	number, i := uint64(first), i+1
	for n = 1; n < blockItems; {
		// Differences of one and of two bytes come in any order, so a branch would often be mispredicted.
		for ; n < blockItems && i+4 <= len(b); n++ {
			x := binary.LittleEndian.Uint32(b[i : i+4])
			long := x >> 7 & 1
			step := x&0x7f | x>>1&0x3f80&-long
			if step == 0 || x&0x8080 == 0x8080 {
				break
			}
			number += uint64(step)
			d.numbers[uint(n)%blockItems], d.weights[uint(n)%blockItems] = uint32(number), Weight(x>>8>>(8*long))
			i += 2 + int(long)
		}
		if number > math.MaxUint32 {
			return 0, 0
		}
		if n == blockItems || i == len(b) || b[i] == 0 { // after two bytes 0, the numbers begin again
			break
		}
		following, weight := next(b, i, uint32(number))
		if weight >= len(b) {
			return 0, 0
		}
		d.numbers[n], d.weights[n] = following, Weight(b[weight])
		number, i, n = uint64(following), weight+1, n+1
	}
	return n, i
}

// Set sets the sum of an item, which is not 0.
func (s *Sums) Set(number, sum uint32) {
	to := s.reach(number)
	if *to == 0 {
		s.numbers = append(s.numbers, number)
	}
	*to = sum
}

// AddSums adds the sums of o, which is for the same items.
func (s *Sums) AddSums(o *Sums) {
	for _, number := range o.numbers {
		to := s.reach(number)
		if *to == 0 {
			s.numbers = append(s.numbers, number)
		}
		*to += *o.sum(number)
	}
}

// Keep sets the sums of the items to 0 that selects does not select.
func (s *Sums) Keep(selects func(number uint32) bool) {
	kept := s.numbers[:0]
	for _, number := range s.numbers {
		if selects(number) {
			kept = append(kept, number)
		} else {
			*s.sum(number) = 0
		}
	}
	s.numbers = kept
}

// Get returns the sum of an item.
func (s *Sums) Get(number uint32) uint32 {
	if i := number / pageItems; int(i) < len(s.pages) && s.pages[i] != nil {
		return s.pages[i][number%pageItems]
	}
	return 0
}

// All returns the numbers of the items whose sum is not 0, in no order, with their sums.
func (s *Sums) All() iter.Seq2[uint32, uint32] {
	return func(yield func(number, sum uint32) bool) {
		for _, number := range s.numbers {
			if !yield(number, *s.sum(number)) {
				return
			}
		}
	}
}

// Best returns the numbers of the best items, at most limit, which is above 0: those that contain so many words precede the others;
// then they are ordered by falling score, then by rising number. all counts the items with so many words.
func (s *Sums) Best(words, limit int) (numbers []uint32, all int) {
	full := max(uint32(words)*OneWord, 1)
	// Items that may be among the best are collected, and cut down to the best whenever there are twice as many as needed.
	best := make([]uint64, 0, 2*min(limit, len(s.numbers)))
	for rest, least := s.numbers, uint64(0); len(rest) > 0; {
		read, found, complete := s.collect(rest, best[len(best):cap(best)], least, full)
		rest, best, all = rest[read:], best[:len(best)+found], all+complete
		if len(best) > limit {
			least = selectHighest(best, limit)
			best = best[:limit]
		}
	}
	slices.Sort(best)
	numbers = make([]uint32, len(best))
	for i, key := range best {
		numbers[len(best)-1-i] = ^uint32(key)
	}
	return numbers, all
}

// collect fills keys with those of the first numbers that are above least. A key has whether the sum is at least full, the score,
// and the inverted number. It returns how many numbers it has read, how many keys there are, and how many sums were at least full.
// Inside Best, its variables would not stay in registers.
//
//go:noinline
func (s *Sums) collect(numbers []uint32, keys []uint64, least uint64, full uint32) (read, found, complete int) {
	pages := s.pages
	for i, number := range numbers {
		sum := pages[number/pageItems][number%pageItems]
		has := (uint64(full) - 1 - uint64(sum)) >> 63
		complete += int(has)
		if key := (has*OneWord|uint64(sum&scoreMask))<<32 | uint64(^number); key > least {
			keys[found] = key
			if found++; found == len(keys) {
				return i + 1, found, complete
			}
		}
	}
	return len(numbers), found, complete
}

// selectHighest moves the n highest of distinct keys to the front, and returns the lowest of those.
func selectHighest(keys []uint64, n int) uint64 {
	for rounds := 2 * bits.Len(uint(len(keys))); len(keys) > 8 && rounds > 0; rounds-- {
		last := len(keys) - 1
		pivot := keys[last/2]
		keys[last/2] = keys[last]
		above := 0
		for i, key := range keys[:last] {
			keys[i], keys[above] = keys[above], key
			_, higher := bits.Sub64(pivot, key, 0) // a branch would be mispredicted half of the time
			above += int(higher)
		}
		keys[last] = keys[above]
		keys[above] = pivot
		switch {
		case above == n-1:
			return pivot
		case above >= n:
			keys = keys[:above]
		default:
			keys, n = keys[above+1:], n-above-1
		}
	}
	slices.Sort(keys)
	slices.Reverse(keys)
	return keys[n-1]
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

// Delete removes an item that is below the bound of s.
func (s Set) Delete(number uint32) { s[number/64] &^= 1 << (number % 64) }

// AddAll adds the items that are in o.
func (s Set) AddAll(o Set) {
	for i := range s {
		s[i] |= o[i]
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

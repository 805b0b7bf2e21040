package list

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// searchSteps is the approximate number of array postings that can be scanned in the time of one binary
// search.
const searchSteps = 64

// sums holds the accumulators for term-at-a-time scoring of a set of items. There is one cell per item, so
// time and memory scale with the size of the set, and other items' postings cost almost nothing.
type sums struct {
	among   text.Set
	ranks   []uint32 // number of items before each non-empty word of among
	numbers []uint32 // the items, ascending
	cells   []cell   // parallel to numbers
}

// cell accumulates one item's score.
type cell struct {
	sum uint32
	// latest packs the 1-based number of the last matching word above that word's score, which takes the low
	// scoreBits.
	latest uint32
}

var idleSums = sync.Pool{New: func() any { return new(sums) }}

// addUp sums the scores of up to MaxWords words for each item in among. The caller must release the result.
func addUp(words []Word, among text.Set) *sums {
	s := idleSums.Get().(*sums)
	s.begin(among)
	for i, word := range words {
		for _, c := range word {
			for _, segment := range c.List.segments {
				s.add(segment, c.Scores, uint32(i+1)<<scoreBits)
			}
		}
	}
	return s
}

func (s *sums) release() {
	s.among = nil
	idleSums.Put(s)
}

func (s *sums) begin(among text.Set) {
	ranks, numbers := slices.Grow(s.ranks[:0], len(among))[:len(among)], s.numbers[:0]
	for i, word := range among {
		if word == 0 {
			continue
		}
		ranks[i] = uint32(len(numbers))
		for ; word != 0; word &= word - 1 {
			numbers = append(numbers, uint32(i*64+bits.TrailingZeros64(word)))
		}
	}

	cells := slices.Grow(s.cells[:0], len(numbers))[:len(numbers)]
	clear(cells)
	*s = sums{among: among, ranks: ranks, numbers: numbers, cells: cells}
}

// add accumulates a segment's scores for the word identified by tag (see cell.latest). It iterates over
// whichever side is cheaper and probes the other.
func (s *sums) add(from *segment, scores *[256]uint32, tag uint32) {
	fewItems := len(s.numbers) < len(from.bitmap) || len(s.numbers)*searchSteps < len(from.numbers)
	switch {
	case fewItems:
		for at, number := range s.numbers {
			if w, ok := from.find(number); ok {
				s.cells[at].raise(tag, scores[w])
			}
		}
	case from.numbers != nil:
		for at, number := range from.numbers {
			if s.among.Has(number) {
				s.cells[rankOf(s.among, s.ranks, number)].raise(tag, scores[from.weights[at]])
			}
		}
	default:
		s.addBitmap(from, scores, tag)
	}
}

func (s *sums) addBitmap(from *segment, scores *[256]uint32, tag uint32) {
	for i, own := range from.bitmap[:min(len(from.bitmap), len(s.among))] {
		wanted := s.among[i]
		for both := own & wanted; both != 0; both &= both - 1 {
			below := both&-both - 1
			weight := from.weights[int(from.ranks[i])+bits.OnesCount64(own&below)]
			s.cells[int(s.ranks[i])+bits.OnesCount64(wanted&below)].raise(tag, scores[weight])
		}
	}
}

// raise records score for the word identified by tag, unless another of its clauses scored higher. Tags must
// be ascending.
func (c *cell) raise(tag, score uint32) {
	// A new word's tag exceeds c.latest, so max resets the best score to 0 without a branch. The tags cancel
	// out in the subtraction.
	before := max(c.latest, tag)
	c.latest = max(before, tag|score)
	c.sum += c.latest - before
}

package list

import (
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// Scored is an item with its score.
type Scored struct{ Number, Score uint32 }

// key packs an item into a sort key. Higher scores have higher keys, and ties go to the lower number.
func key(number, score uint32) uint64 { return uint64(score)<<32 | uint64(^number) }

// Top is a top-k collector. Ties go to the lower item number.
//
// It buffers items until it has twice its limit, and then keeps the better half, which is cheaper than
// maintaining a heap. The worst item kept becomes the threshold that later items must beat.
type Top struct {
	limit     int
	keys      []uint64
	threshold uint64
}

// NewTop returns a Top that keeps up to limit items. limit must be at least 1.
func NewTop(limit int) *Top {
	const usual = 256 // Do not preallocate for a large limit that may never be reached.
	return &Top{limit: limit, keys: make([]uint64, 0, 2*min(limit, usual))}
}

// add adds a key that is above the threshold.
func (t *Top) add(key uint64) {
	t.keys = append(t.keys, key)
	if len(t.keys) == 2*t.limit {
		t.trim()
	}
}

func (t *Top) trim() {
	if len(t.keys) > t.limit {
		t.threshold = selectHighest(t.keys, t.limit)
		t.keys = t.keys[:t.limit]
	}
}

// Best returns the top items offered so far, best first.
func (t *Top) Best() []Scored {
	t.trim()
	slices.Sort(t.keys)
	best := make([]Scored, len(t.keys))
	for i, key := range t.keys {
		best[len(best)-1-i] = Scored{Number: ^uint32(key), Score: uint32(key >> 32)}
	}
	return best
}

// OfferSums offers each item in among, scored by its sum over up to MaxWords words. No item may be offered
// twice.
func (t *Top) OfferSums(words []Word, among text.Set) {
	s := addUp(words, among)
	defer s.release()
	for at, number := range s.numbers {
		if k := key(number, s.cells[at].sum); k > t.threshold {
			t.add(k)
		}
	}
}

// OfferWord offers each item in among that matches word. It uses block-max pruning to skip blocks whose
// ceiling cannot beat the threshold, which soon applies to nearly all of them. No item may be offered twice.
func (t *Top) OfferWord(word Word, among text.Set) {
	for i, c := range word {
		offer := func(number, score uint32) {
			if len(word) == 1 || word.isBest(i, number, score) {
				t.add(key(number, score))
			}
		}

		for _, s := range c.List.segments {
			switch {
			case key(0, c.Scores[s.ceiling]) <= t.threshold:
			case s.numbers != nil:
				t.scanArray(s, c.Scores, among, offer)
			default:
				t.scanBitmap(s, c.Scores, among, offer)
			}
		}
	}
}

// scanArray calls offer for each item in the array segment s that is in among and beats the threshold.
func (t *Top) scanArray(s *segment, scores *[256]uint32, among text.Set, offer func(number, score uint32)) {
	for block, ceiling := range s.ceilings {
		first := block * blockPostings
		if key(0, scores[ceiling]) <= t.threshold || key(s.numbers[first], scores[ceiling]) <= t.threshold {
			continue // The first test rejects most blocks without loading s.numbers.
		}

		weights := s.weights[first:min(first+blockPostings, len(s.weights))]
		numbers := s.numbers[first:][:len(weights)]
		for at, w := range weights {
			if key(numbers[at], scores[w]) > t.threshold && among.Has(numbers[at]) {
				offer(numbers[at], scores[w])
			}
		}
	}
}

// scanBitmap is like scanArray, for a bitmap segment.
func (t *Top) scanBitmap(s *segment, scores *[256]uint32, among text.Set, offer func(number, score uint32)) {
	for i, ceiling := range s.ceilings[:min(len(s.ceilings), len(among))] {
		first := uint32(i * 64)
		if key(first, scores[ceiling]) <= t.threshold {
			continue
		}

		own := s.bitmap[i]
		for both := own & among[i]; both != 0; both &= both - 1 {
			number := first + uint32(bits.TrailingZeros64(both))
			score := scores[s.weights[int(s.ranks[i])+bits.OnesCount64(own&(both&-both-1))]]
			if key(number, score) > t.threshold {
				offer(number, score)
			}
		}
	}
}

// selectHighest moves the n highest keys to the front and returns the lowest of them. The keys must be
// distinct. It uses quickselect, and falls back to sorting after too many rounds.
func selectHighest(keys []uint64, n int) uint64 {
	for rounds := 2 * bits.Len(uint(len(keys))); len(keys) > 8 && rounds > 0; rounds-- {
		last := len(keys) - 1
		pivot := keys[last/2]
		keys[last/2] = keys[last]
		above := 0
		for i, key := range keys[:last] {
			keys[i], keys[above] = keys[above], key
			_, higher := bits.Sub64(pivot, key, 0) // A branch would be mispredicted half of the time.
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

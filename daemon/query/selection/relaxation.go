package selection

import (
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// Relaxation says how many words of a text the items have. It is zero without TextRequest.Stepwise. Members exchange it as JSON, so the
// names of its fields never change.
type Relaxation struct {
	// Selected is the most words that an item has which the filter selects. The matches are the items with so many.
	Selected int `json:"Selected"`
	// Unfiltered is the same without the filter of the request.
	Unfiltered int `json:"Unfiltered"`
	// Dropped has the places in the text of the words that a match lacks, ascending.
	Dropped []int `json:"Dropped,omitempty"`
}

// Add merges the relaxation of a further shard.
func (x *Relaxation) Add(shard Relaxation) {
	x.Unfiltered = max(x.Unfiltered, shard.Unfiltered)
	switch {
	case shard.Selected > x.Selected:
		x.Selected, x.Dropped = shard.Selected, shard.Dropped
	case shard.Selected == x.Selected:
		x.Dropped = slices.Compact(slices.Sorted(slices.Values(slices.Concat(x.Dropped, shard.Dropped))))
	}
}

// Words returns those of a text in a collection that were dropped, each once.
func (x *Relaxation) Words(c *entity.Collection, typed string) (dropped []string) {
	if len(x.Dropped) == 0 {
		return nil
	}

	for i, word := range interpret.Words(c, typed) {
		if slices.Contains(x.Dropped, i) && !slices.Contains(dropped, word) {
			dropped = append(dropped, word)
		}
	}
	return dropped
}

// knownWords returns how many words of a query have any term.
func knownWords(q *interpret.Query) (known int) {
	for _, w := range q.Words {
		if len(w.Matches) > 0 {
			known++
		}
	}
	return known
}

// mostWords returns the most words that an item of the tiers has, and the items with so many. REQUIRES: the query has several words.
func mostWords(c *corpus.Corpus, q *interpret.Query, t Tiers) (items text.Set, words int) {
	switch {
	case !t.All.IsEmpty():
		return t.All, len(q.Words)
	case t.Any.IsEmpty():
		return t.Any, 0
	case t.Several.IsEmpty():
		return t.Any, 1
	}

	// The highest count has each bit, from the top one down, that any of the remaining items has.
	items = c.CopySet(t.Several)
	for bit, digit := range slices.Backward(countWords(c, q)) {
		if items.Meets(digit) {
			items.Keep(digit)
			words |= 1 << bit
		}
	}
	return items, words
}

// countWords returns how many words each item has, as a bit-sliced index (P. O'Neil and D. Quass, 1997): set i has the items whose count
// has bit i.
func countWords(c *corpus.Corpus, q *interpret.Query) []text.Set {
	digits := make([]text.Set, bits.Len(uint(len(q.Words))))
	for i := range digits {
		digits[i] = c.NewSet()
	}

	carries := c.NewSet() // No count overflows, so the last digit leaves it empty.
	for n, w := range q.Words {
		w.Postings.AddTo(carries)
		for _, digit := range digits[:bits.Len(uint(n+1))] {
			for i, carry := range carries {
				carries[i] = digit[i] & carry
				digit[i] ^= carry
			}
		}
	}
	return digits
}

// lacking returns the places of the words that any of some items lacks.
func lacking(c *corpus.Corpus, q *interpret.Query, items text.Set) (places []int) {
	having := c.NewSet()
	for i, w := range q.Words {
		if i > 0 {
			clear(having)
		}
		w.Postings.AddTo(having)
		if !items.Within(having) {
			places = append(places, i)
		}
	}
	return places
}

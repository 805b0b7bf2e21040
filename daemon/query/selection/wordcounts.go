package selection

import (
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// countWords counts the words that each item contains, as a bit-sliced index (P. O'Neil and D. Quass, 1997):
// set i holds the items whose count has bit i set.
func countWords(c *corpus.Corpus, words []list.Word) []text.Set {
	digits := make([]text.Set, bits.Len(uint(len(words))))
	for i := range digits {
		digits[i] = c.NewSet()
	}

	carries := c.NewSet() // No count overflows, so the last digit leaves it empty.
	for n, w := range words {
		w.AddTo(carries)
		for _, digit := range digits[:bits.Len(uint(n+1))] {
			for i, carry := range carries {
				carries[i] = digit[i] & carry
				digit[i] ^= carry
			}
		}
	}
	return digits
}

// withMoreWords returns a new set of the items in among that contain more than count of words. count must be
// less than len(words).
func withMoreWords(c *corpus.Corpus, words []list.Word, count int, among text.Set) text.Set {
	// Two counts are compared from their top bits down. The first bit that differs decides.
	more, equal := c.NewSet(), c.CopySet(among)
	for bit, digit := range slices.Backward(countWords(c, words)) {
		if count&(1<<bit) != 0 {
			equal.Keep(digit)
			continue
		}
		for i := range more {
			more[i] |= equal[i] & digit[i]
		}
	}
	return more
}

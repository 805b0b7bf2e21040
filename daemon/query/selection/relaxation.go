package selection

import (
	"math"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// If no item has all words of a text, the matches are the items with the words of the best one, and those with more words than it has. The
// best item is that with the highest score, so matching and ranking have one definition of it, and a word weighs in both by its rarity.

// The grades of matches. Those of the shards with the highest one are the matches of a collection.
const (
	// gradeLeft is that of the items with the words of the best one that the filter has left, if it has removed all matches.
	gradeLeft = 1 + iota
	gradeBest
	gradeComplete
)

// maxKeywords is the most words that a text may have, without the small ones, for all of its matches to precede the other items. A longer
// text is a sentence, of which long items have many words by chance. Those items count as matches, but are ranked by their scores alone.
const maxKeywords = 5

// Relaxation says how good the matches are. Members exchange it as JSON, so the names of its fields never change.
type Relaxation struct {
	// Selected is the grade of the matches; 0: there are none.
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

// Words returns those of an input in a collection that were dropped, each once.
func (x *Relaxation) Words(c *entity.Collection, in interpret.Input) (dropped []string) {
	if len(x.Dropped) == 0 {
		return nil
	}

	for i, word := range interpret.Words(c, in) {
		if slices.Contains(x.Dropped, i) && !slices.Contains(dropped, word) {
			dropped = append(dropped, word)
		}
	}
	return dropped
}

// WordSet has a bit for some of the words of a text, by their places. Small words are never among them.
type WordSet uint64

// MaxWordSets bounds Best.Words.
const MaxWordSets = interpret.MaxWords

// Best describes the items with the highest score for a text. Members exchange it as JSON, so the names of its fields never change.
type Best struct {
	Score uint32    `json:"Score"` // without popularity and small words; 0: no item has a word
	Words []WordSet `json:"Words"` // that each of them has, ascending and each once
}

// BestOfComplete returns the Best of items with all words, which is better than any score.
func BestOfComplete(q *interpret.Query) Best {
	var all WordSet
	for i, w := range q.Words {
		if !w.Small {
			all |= 1 << i
		}
	}
	return Best{Score: math.MaxUint32, Words: []WordSet{all}}
}

// Add merges further items into b.
func (b *Best) Add(other Best) {
	switch {
	case other.Score > b.Score:
		*b = other
	case other.Score == b.Score:
		words := slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.Words, other.Words))))
		b.Words = words[:min(len(words), MaxWordSets)]
	}
}

// Having returns a new set of those of some items that have the words of any of the best ones.
func (b *Best) Having(c *corpus.Corpus, q *interpret.Query, among text.Set) text.Set {
	all, having, word := c.NewSet(), c.NewSet(), c.NewSet()
	for _, words := range b.Words {
		copy(having, among)
		for ; words != 0; words &= words - 1 {
			clear(word)
			if place := bits.TrailingZeros64(uint64(words)); place < len(q.Words) {
				q.Words[place].Postings.AddTo(word)
			}
			having.Keep(word)
		}
		all.AddAll(having)
	}
	return all
}

// Bests has the best items of a collection with and without the filter of a request. Members exchange it as JSON, so the names of its
// fields never change.
type Bests struct {
	Selected   Best `json:"Selected"`
	Unfiltered Best `json:"Unfiltered"`
}

// WithAllWords returns m as a result that needs no relaxing. REQUIRES: it has items with all words.
func (m *Matches) WithAllWords() *Matches { return m.graded(gradeComplete) }

func (m *Matches) graded(grade int) *Matches {
	complete := *m
	complete.Relaxed = Relaxation{Selected: grade, Unfiltered: grade, Dropped: lacking(m.index.Corpus, m.query, m.All, true)}
	return &complete
}

// WithWordsOf returns m with the items that are as good as the best ones. Those without the filter decide, or adding a filter could
// raise the count. If it has removed them all, the others are only partial matches; see query.SearchResult.Settle.
func (m *Matches) WithWordsOf(best Bests) *Matches {
	if items, leading := m.asGoodAs(best.Unfiltered); !items.IsEmpty() {
		relaxed := m.with(items, gradeBest, gradeBest)
		relaxed.Leading = leading
		return relaxed
	}
	if items, _ := m.asGoodAs(best.Selected); !items.IsEmpty() {
		return m.with(items, gradeLeft, gradeBest)
	}
	return m
}

// asGoodAs returns a new set of the items that have the words of any of the best ones, or more words than it has. Otherwise the one item
// with a rare word would displace all that have two common ones. leading has those of them that precede all other items.
func (m *Matches) asGoodAs(best Best) (items, leading text.Set) {
	having := best.Having(m.index.Corpus, m.query, m.Any)
	if !m.query.Refined || m.Several.IsEmpty() {
		return having, having
	}

	var counting []list.Word
	for _, w := range m.query.Words {
		if !w.Small {
			counting = append(counting, w.Postings)
		}
	}
	fewest := len(counting)
	for _, words := range best.Words {
		fewest = min(fewest, bits.OnesCount64(uint64(words)))
	}

	// An item with all words has those of the best one anyway.
	if fewest+1 >= len(counting) {
		return having, having
	}
	items = withMoreWords(m.index.Corpus, counting, fewest, m.Several)
	items.AddAll(having)
	if len(counting) > maxKeywords {
		return items, having
	}
	return items, items
}

// lacking returns the places of the words that any of some items lacks. areComplete says that only small words can be.
func lacking(c *corpus.Corpus, q *interpret.Query, items text.Set, areComplete bool) (places []int) {
	var having text.Set
	for i, w := range q.Words {
		if areComplete && !w.Small {
			continue
		}
		if having == nil {
			having = c.NewSet()
		} else {
			clear(having)
		}

		w.Postings.AddTo(having)
		if !items.Within(having) {
			places = append(places, i)
		}
	}
	return places
}

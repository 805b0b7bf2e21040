package selection

import (
	"math"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// This file implements query relaxation. If no item contains all query words, the matches are the items that
// contain the best item's words, plus items with more words than that. The best item is the one with the
// highest score, so matching and ranking agree on it, and both weight words by rarity.

// Match grades. A collection's matches come from the shards with the highest grade.
const (
	// gradeLeft applies when the filter has removed all matches. It marks the items with the same words as
	// the best remaining item.
	gradeLeft = 1 + iota
	gradeBest
	gradeComplete
)

// maxKeywords is the maximum query length, excluding stop words, for which all matches rank before other
// items. A longer query is a sentence, and long items contain many of its words by chance. Such items count
// as matches, but are ranked by score alone.
const maxKeywords = 5

// Relaxation describes how far a query had to be relaxed. Members exchange it as JSON, so its field names
// must not change.
type Relaxation struct {
	// Selected is the grade of the matches, or 0 if there are none.
	Selected int `json:"Selected"`
	// Unfiltered is the grade without the request's filter.
	Unfiltered int `json:"Unfiltered"`
	// Dropped lists, in ascending order, the positions of the query words that some match lacks.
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

// Words returns the distinct words of in that were dropped.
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

// WordSet is a bitmap of query word positions. It never includes stop words.
type WordSet uint64

// MaxWordSets bounds Best.Words.
const MaxWordSets = interpret.MaxWords

// Best describes a query's top-scoring items. Members exchange it as JSON, so its field names must not
// change.
type Best struct {
	Score uint32    `json:"Score"` // excluding popularity and stop words; 0 if nothing matches
	Words []WordSet `json:"Words"` // the words of each such item, sorted and deduplicated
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

// Having returns a new set of the items in among that contain all the words of at least one best item.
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

// Bests describes a collection's best items with and without the request's filter. Members exchange it as
// JSON, so its field names must not change.
type Bests struct {
	Selected   Best `json:"Selected"`
	Unfiltered Best `json:"Unfiltered"`
}

// WithAllWords returns m as a result that needs no relaxing. REQUIRES: it has items with all words.
func (m *Matches) WithAllWords() *Matches {
	complete := *m
	complete.Relaxed = Relaxation{Selected: gradeComplete, Unfiltered: gradeComplete, Dropped: lacking(m.index.Corpus, m.query, m.All, true)}
	return &complete
}

// WithWordsOf relaxes m to the items that match as well as the best ones. It uses the unfiltered best items,
// because otherwise adding a filter could raise the count. If the filter removes all such matches, the rest
// are only partial matches; see query.SearchResult.Settle.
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

// AllLeading returns m with all of its matches in the top tier, however long the query is.
func (m *Matches) AllLeading() *Matches {
	if m.Relaxed.Selected != gradeBest {
		return m
	}

	all := *m
	all.Leading = m.Set
	return &all
}

// asGoodAs returns a new set of the items that contain a best item's words, or more words than it does.
// Without the second rule, one item with a rare word would displace every item with two common ones. leading
// is the subset that ranks before all other items.
func (m *Matches) asGoodAs(best Best) (items, leading text.Set) {
	having := best.Having(m.index.Corpus, m.query, m.Any)
	if m.Several.IsEmpty() {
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

	// An item with all words already contains the best item's words.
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

// lacking returns the positions of the words that are missing from any of items. areComplete means that only
// stop words can be missing.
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

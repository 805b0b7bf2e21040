package query

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/state"
)

// Statistics is what the score of an item depends on besides the item. Shards rank their items with the statistics of all of
// them, so a score never depends on where an item is. Members exchange Statistics, SearchRequest and SearchResult as JSON: the
// names of their fields never change.
type Statistics struct {
	text.Stats
	Most      entity.Mass        `json:"Most"`      // rank of the most popular item
	Unindexed uint64             `json:"Unindexed"` // about how many items are not indexed yet
	Words     [][]DictionaryTerm `json:"Words"`     // for each word of a text
	Counts    []uint32           `json:"Counts"`    // the numbers of items that have given terms
	Truncated Truncated          `json:"Truncated,omitempty"`
}

// StatisticsOf returns the statistics of a copy of a shard, which has the items of c, for an input. Errors: those of the store.
func StatisticsOf(view *state.View, c entity.Collection, scope Scope, in Input) (out Statistics, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	index, err := openIndex(items, scope, nil)
	if err != nil {
		return out, err
	}

	out = Statistics{Stats: index.Stats, Unindexed: items.Unindexed(), Most: rank.MostPopular(index)}
	var truncated []string
	out.Words, truncated, err = interpret.Candidates(index, in)
	out.Truncated.Add(truncated...)
	return out, err
}

// CountsOf returns the statistics of a copy of a shard for terms of the index.
func CountsOf(view *state.View, c entity.Collection, scope Scope, terms []string) (out Statistics, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	index, err := openIndex(items, scope, nil)
	if err != nil {
		return out, err
	}
	return countsIn(index, terms)
}

func countsIn(index *corpus.Index, terms []string) (Statistics, error) {
	out := Statistics{Stats: index.Stats, Unindexed: index.Unindexed(), Counts: make([]uint32, len(terms))}
	for i, t := range terms {
		h, err := index.Postings.Head([]byte(t))
		if err != nil {
			return out, err
		}
		out.Counts[i] = h.Items
	}
	return out, nil
}

// LatestOf returns the part of a shard in SortKey.Latest. Errors: those of the store.
func LatestOf(view *state.View, c entity.Collection) (latest int64, err error) {
	table := columns.Open(view, &c)
	defer table.Close(&err)
	return table.Scores.Trends().Latest(), nil
}

// Corrected returns the corrections among the Words that are terms of the index. A shard that has such a term only from words
// with other endings has not reported it, so their Items must be counted again.
func (s *Statistics) Corrected() (all []*DictionaryTerm) {
	for _, terms := range s.Words {
		for i := range terms {
			if t := &terms[i]; t.IsWholeCorrection() {
				all = append(all, t)
			}
		}
	}
	return all
}

// Combine returns the statistics of all shards, given those of each for the same text or terms.
func Combine(shards []Statistics) (all Statistics) {
	for _, s := range shards {
		all.Items, all.Length, all.Unindexed = all.Items+s.Items, all.Length+s.Length, all.Unindexed+s.Unindexed
		all.Truncated.Add(s.Truncated...)
		if s.Most.Compare(all.Most) > 0 {
			all.Most = s.Most
		}
		for i, terms := range s.Words {
			if i == len(all.Words) {
				all.Words = append(all.Words, nil)
			}
			all.Words[i] = append(all.Words[i], terms...)
		}
		for i, n := range s.Counts {
			if i == len(all.Counts) {
				all.Counts = append(all.Counts, 0)
			}
			all.Counts[i] += n
		}
	}
	for i, terms := range all.Words {
		var truncated []string
		all.Words[i], truncated = interpret.Choose(terms)
		all.Truncated.Add(truncated...)
	}
	return all
}

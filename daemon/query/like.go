package query

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// orderLike returns the order of a feed of items like others. Its lists are the same for all pages, so the items that were shown are
// left out only after they are fused.
func orderLike(
	items *corpus.Corpus, words *corpus.Index, selected *selection.Selection, steering *rank.Steering, requester *panel.Requester, r *FeedRequest,
) (feedOrder, error) {
	q, err := askLike(items, requester, r.Like)
	if err != nil {
		return feedOrder{}, err
	}
	order, err := askPanel(items, q, r)
	if err != nil {
		return order, err
	}

	// The lists are cut to their length by number, before their ids are known.
	without, _, err := findGiven(items.Items, r.Without)
	if err != nil {
		return order, err
	}
	selected = selected.ExceptSeen(slices.Concat(q.Liked.Own, numbersOf(without)))

	var ranking rank.Ranking
	if r.Common != nil { // The lists of all shards are merged before they are fused.
		ranking, err = steered(steering, r.DefersFactors, func(steering *rank.Steering) (rank.Ranking, error) {
			return steering.ByUsers(items, selected, order.affinity, min(r.Limit, FusedItems))
		})
	} else {
		given := rank.Given{IDs: r.Like, Numbers: q.Liked.Own}
		ranking, err = steering.Like(words, selected, order.affinity, given, Examined(r.Limit, r.Diversity, r.Distinct, r.Shown))
	}
	order.name = ByLikeness
	order.first = func(limit int) (rank.Ranking, error) { return ranking.Unshown(items, r.Shown, limit), nil }
	return order, err
}

// askLike returns the question for items with these ids. Error: *NoItemError, unless another shard may have them.
func askLike(items *corpus.Corpus, requester *panel.Requester, ids []string) (rank.Question, error) {
	given, absent, err := findGiven(items.Items, ids)
	if err == nil && !items.Schema.Sharded {
		err = CheckExist(ids, func(id string) bool { return !absent[id] })
	}
	return rank.AskLike(requester, given), err
}

// findGiven returns the items with these ids that have numbers, each once, and the ids that no item has. The earlier an item is among
// ids, the newer it counts.
func findGiven(items corpus.Items, ids []string) (given []panel.Given, absent map[string]bool, _ error) {
	absent = map[string]bool{}
	var row entity.Row
	for i, id := range ids {
		found, err := items.FindRow(id, &row)
		if err != nil {
			return nil, nil, err
		}
		if !found || !row.Exists {
			absent[id] = true
			continue
		}
		if row.Number != 0 && !slices.ContainsFunc(given, func(x panel.Given) bool { return x.Number == row.Number }) {
			given = append(given, panel.Given{Given: recommend.Given{Item: cmp.Or(row.Alias, row.Number), At: int64(-i)}, Number: row.Number})
		}
	}
	return given, absent, nil
}

func numbersOf(given []panel.Given) (numbers []uint32) {
	for _, x := range given {
		numbers = append(numbers, x.Number)
	}
	return numbers
}

// Traits are what items like others are found by.
type Traits struct {
	Items   []string               `json:"Items"` // the given items that there are
	Words   map[string]text.Weight `json:"Words"`
	Vectors map[string][]byte      `json:"Vectors"`          // by item
	Titles  []string               `json:"Titles,omitempty"` // the Words that titles have
	// Unindexed is about how many items of the shard are not indexed yet. The given ones may be among them.
	Unindexed uint64 `json:"Unindexed,omitempty"`
}

// TraitsOf returns the traits of those of the given items that are in a copy of a shard.
func TraitsOf(view *state.View, c entity.Collection, scope Scope, ids []string) (out Traits, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	index, err := openIndex(items, scope, nil)
	if err != nil {
		return out, err
	}
	return traitsIn(index, ids)
}

func traitsIn(index *corpus.Index, ids []string) (out Traits, _ error) {
	items := index.Corpus
	given, absent, err := findGiven(items.Items, ids)
	if err != nil {
		return out, err
	}

	out.Unindexed = items.Unindexed()
	for _, id := range ids {
		if absent[id] {
			continue
		}
		out.Items = append(out.Items, id)
		direction, err := rank.Direction(items.Items, id)
		if err != nil {
			return out, err
		}
		if direction != nil && out.Vectors == nil {
			out.Vectors = map[string][]byte{}
		}
		if direction != nil {
			out.Vectors[id] = direction
		}
	}

	out.Titles, err = rank.TitleWords(items, out.Items)
	if err != nil {
		return out, err
	}
	out.Words, err = rank.WordsOf(index, numbersOf(given))
	return out, err
}

// Given returns the words that items contain most often, without their Items, and the embeddings of the items, in the order of
// ids. Error: *NoItemError. parts has the traits of the items in each shard.
func Given(ids []string, parts []Traits) (words []AlikeWord, vectors [][]byte, err error) {
	most := map[string]text.Weight{}
	var titles []string
	for _, p := range parts {
		titles = append(titles, p.Titles...)
		for w, weight := range p.Words {
			most[w] = max(most[w], weight)
		}
	}

	partOf := func(id string) int {
		return slices.IndexFunc(parts, func(t Traits) bool { return slices.Contains(t.Items, id) })
	}
	if err := CheckExist(ids, func(id string) bool { return partOf(id) >= 0 }); err != nil {
		return nil, nil, err
	}
	for _, id := range ids {
		if v := parts[partOf(id)].Vectors[id]; v != nil {
			vectors = append(vectors, v)
		}
	}
	return rank.Frequent(most, titles), vectors, nil
}

// Telling selects the words by which to find similar items, giving priority to titles. given is the number of seed items.
func Telling(words []AlikeWord, given int, s text.Stats) []AlikeWord {
	return rank.Telling(words, given, s)
}

package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// This file handles cold start: it fills a personalized feed with content-based recommendations when
// collaborative filtering finds too few items, as on a new site. Such a feed has three tiers: the neighbours'
// items, items similar to the user's latest interests, and items that are merely popular. Members exchange
// these types as JSON, so their field names must not change.

const (
	// EnoughVoted is the number of collaborative filtering results at which no fallback is needed. It is the
	// default page size rather than the request's, because the order must not depend on pagination.
	EnoughVoted = api.DefaultFeedLimit
	// ResembledInterests is how many of the latest interests count.
	ResembledInterests = 3
	// RescoredItems is the number of embeddings that a feed reads for all interests together. It is three times
	// the share of a page that embeddings fill when words contribute too.
	RescoredItems = 30

	// similarItems is the number of similar items listed per interest.
	similarItems = 100
	// An item that scores below 1/faintShare of the best in its list is treated as a chance match.
	faintShare = 4

	// Content-based ratings lie between mostPopular, the highest popularity rating, and votedLead, which is
	// added to the rating of the neighbours' items.
	mostPopular = recommend.One / 100 * recommend.PopularityPercent
	votedLead   = recommend.One
)

// interestPercents weights the interests, latest first. The weights are close together, so that each interest
// is represented on a page.
var interestPercents = [ResembledInterests]float64{100, 90, 80}

// Probe is the query for items similar to one interest.
type Probe struct {
	Words  []AlikeWord `json:"Words,omitempty"`
	Vector []byte      `json:"Vector,omitempty"`
}

// Similar holds the items similar to one interest, unordered.
type Similar struct {
	ByText   []SimilarItem `json:"ByText,omitempty"`
	ByVector []SimilarItem `json:"ByVector,omitempty"`
}

// SimilarItem is an item found by text or vector similarity.
type SimilarItem struct {
	ID    string      `json:"ID"`
	Score float64     `json:"Score"` // without Boost
	Boost float64     `json:"Boost"`
	Mass  entity.Mass `json:"Mass"`

	number uint32 // valid only in the store that found the item
}

// Resemblance is an item that resembles interests of a user.
type Resemblance struct {
	ID      string   `json:"ID"`
	Rating  uint64   `json:"Rating"`  // see Entry
	Because []string `json:"Because"` // the interests, the most similar one first

	number uint32 // valid only in a replicated collection
}

// Voted counts the selected items that the neighbours voted for, stopping at EnoughVoted.
func (a *Affinity) Voted(c *corpus.Corpus, selected *selection.Selection) (count int, err error) {
	note := func(x recommend.Scored) (more bool) {
		if x.Score == 0 || selected.IsSeen(x.Number) || !selected.Has(x.Number) {
			return true
		}
		id := c.Columns.ID(x.Number)
		if id == "" { // It is deleted.
			return true
		}

		var admitted bool
		admitted, err = selected.Admits(id, x.Number)
		if admitted {
			count++
		}
		return err == nil && count < EnoughVoted
	}

	if members := selected.Members(); members != nil && members.Len() < a.liked.Len() {
		members.All()(func(number uint32) bool { return note(a.liked.Find(number)) })
	} else {
		a.liked.All()(note)
	}
	return count, err
}

// SimilarTo returns the selected items most similar to probe, plus the top items after boosting. Each vector
// search reads at most rescored embeddings, unless that is 0. REQUIRES: the selection is not lazy.
func (s *Steering) SimilarTo(index *corpus.Index, selected *selection.Selection, probe Probe, rescored int) (out Similar, _ error) {
	if len(probe.Words) > 0 {
		alike, err := findAlike(index, selected, probe.Words)
		if err != nil {
			return out, err
		}
		out.ByText, err = s.similarIn(index.Corpus, selection.Exactly(index.Corpus, alike.items), func(part *selection.Selection) (Ranking, error) {
			return alike.best(part.Set(), similarItems), nil
		})
		if err != nil {
			return out, err
		}
	}
	if len(probe.Vector) == 0 {
		return out, nil
	}

	var err error
	out.ByVector, err = s.similarIn(index.Corpus, selected, func(part *selection.Selection) (Ranking, error) {
		around, err := Around(index.Corpus, part, probe.Vector, similarItems)
		if err != nil {
			return Ranking{}, err
		}
		return around.roughly(rescored)
	})
	return out, err
}

func (s *Steering) similarIn(c *corpus.Corpus, selected *selection.Selection, of func(*selection.Selection) (Ranking, error)) ([]SimilarItem, error) {
	itemOf := func(number uint32, score, boost float64) SimilarItem {
		return SimilarItem{ID: c.Columns.ID(number), Score: score, Boost: boost, Mass: c.Columns.Scores.Mass(number), number: number}
	}
	if s == nil {
		plain, err := of(selected)
		items := make([]SimilarItem, len(plain.Entries))
		for i, x := range plain.Entries {
			items[i] = itemOf(x.Number, x.Score, 1)
		}
		return items, err
	}

	// The boosts only choose further candidates here, so the scores are noted before they are multiplied.
	scores := map[uint32]float64{}
	list := boostedList{selected, func(part *selection.Selection) (Ranking, error) {
		ranking, err := of(part)
		for _, x := range ranking.Entries {
			scores[x.Number] = cmp.Or(scores[x.Number], x.Score) // A later search must not change an estimate.
		}
		return ranking, err
	}}
	plain, err := list.of(selected)
	if err != nil {
		return nil, err
	}
	boosted, err := list.first(s.boosts, plain.Entries, len(plain.Entries) == similarItems, similarItems)

	numbers := slices.Concat(plain.Numbers(), Ranking{Entries: boosted}.Numbers())
	slices.Sort(numbers)
	var items []SimilarItem
	for _, number := range slices.Compact(numbers) {
		boost, _ := s.boosts.Of(number)
		items = append(items, itemOf(number, scores[number], boost))
	}
	return items, err
}

// Resembling fuses the similar items that all stores found for interests, which are ordered latest first.
// Each list contributes an item's score relative to the list's best, discounted by rank as in Fuse.
func Resembling(interests []string, similar []Similar) []Resemblance {
	most := 0
	for _, lists := range similar {
		most += len(lists.ByText) + len(lists.ByVector)
	}

	all := make([]Resemblance, 0, most)
	parts := make([][ResembledInterests]uint64, most) // parallel to all
	positions := make(map[string]int, most)
	for i, lists := range similar {
		for _, list := range [][]SimilarItem{lists.ByText, lists.ByVector} {
			list = clearlySimilar(list)
			for place, x := range list {
				at, known := positions[x.ID]
				if !known {
					at = len(all)
					positions[x.ID] = at
					all = append(all, Resemblance{ID: x.ID, number: x.number})
				}
				parts[at][i] += 1 + uint64(fusedOne*interestPercents[i]*x.Score/list[0].Score/float64(fusedOffset+place+1))
			}
		}
	}

	var highest uint64
	for i := range all {
		all[i].credit(interests, parts[i][:len(interests)])
		highest = max(highest, all[i].Rating)
	}
	for i := range all {
		all[i].Rating = mostPopular + 1 + all[i].Rating*(votedLead-mostPopular-1)/highest
	}
	return all
}

// credit sets x's rating and reasons, given each interest's contribution in parts.
func (x *Resemblance) credit(interests []string, parts []uint64) {
	for i, part := range parts {
		if part > 0 {
			x.Rating += part
			x.Because = append(x.Because, interests[i])
		}
	}
	partOf := func(interest string) uint64 { return parts[slices.Index(interests, interest)] }
	slices.SortStableFunc(x.Because, func(a, b string) int { return cmp.Compare(partOf(b), partOf(a)) })
}

// clearlySimilar sorts the combined list from all stores, drops weak matches, and keeps the top items both
// with and without boosts. Ties are broken by popularity.
func clearlySimilar(list []SimilarItem) []SimilarItem {
	slices.SortFunc(list, func(a, b SimilarItem) int {
		return cmp.Or(cmp.Compare(b.Score, a.Score), b.Mass.Compare(a.Mass), cmp.Compare(a.ID, b.ID))
	})
	if faint := slices.IndexFunc(list, func(x SimilarItem) bool { return x.Score <= 0 || faintShare*x.Score < list[0].Score }); faint >= 0 {
		list = list[:faint]
	}
	if len(list) <= similarItems {
		return list
	}

	boosted := slices.Clone(list)
	slices.SortStableFunc(boosted, func(a, b SimilarItem) int { return cmp.Compare(b.Score*b.Boost, a.Score*a.Boost) })
	isBoosted := map[string]bool{}
	for _, x := range boosted[:similarItems] {
		isBoosted[x.ID] = true
	}
	further := slices.DeleteFunc(list[similarItems:], func(x SimilarItem) bool { return !isBoosted[x.ID] })
	return list[:similarItems+len(further)]
}

// Resemble adds the content-based recommendations in items that exist in c. From then on the neighbours'
// items get a lead over them, even if c contains none of them.
func (a *Affinity) Resemble(c *corpus.Corpus, items []Resemblance) error {
	if len(items) == 0 {
		return nil
	}

	a.lead, a.resembling = votedLead, make(map[uint32]*Resemblance, len(items))
	var row entity.Row
	for i := range items {
		number := items[i].number
		if c.Schema.Sharded { // The item may belong to another shard.
			found, err := c.FindRow(items[i].ID, &row)
			if err != nil {
				return err
			}
			if !found || !row.Exists {
				continue
			}
			number = row.Number
		}

		if number != 0 && a.liked.Find(number).Score == 0 {
			a.resembling[number] = &items[i]
			a.resemblingOrder = append(a.resemblingOrder, number)
		}
	}
	return nil
}

package query

import (
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// chosen holds a query's matches and the by-products of choosing them.
type chosen struct {
	*selection.Matches
	scores   rank.Scores
	proposed *Bests // see SearchResult.Bests
}

// choose decides which of the found items count as matches. This is the only place where selection depends on
// scores: if no item contains all words, the best item determines which words are required. w is the window
// for the relevance order.
func (s search) choose(found *selection.Matches, w rank.Window) (out chosen, err error) {
	out.Matches = found
	if found.Complete > 0 {
		out.Matches = found.WithAllWords()
	}
	if s.AllWords || len(s.query.Words) == 1 {
		return out, nil
	}

	// An item that is only anticipated joins the matches, and displaces none.
	q, tiers := s.query.Unanticipated(), found.Unanticipated(found.Tiers)
	switch {
	case found.Complete > 0 && !tiers.All.IsEmpty():
		return out, nil
	case s.Bests != nil:
		return chosen{Matches: found.WithWordsOf(*s.Bests)}, nil
	}

	if len(s.Sort) > 0 || q != s.query {
		w = rank.Window{}
	}
	out.scores = rank.Score(s.index, q, tiers, w)
	bests := Bests{Selected: out.scores.Best, Unfiltered: out.scores.Best}
	if found.IsFiltered() {
		unfiltered, err := found.Unfiltered()
		if err != nil {
			return out, err
		}
		bests.Unfiltered = rank.Score(s.index, q, found.Unanticipated(unfiltered), rank.Window{}).Best
	}

	if s.inShard() { // Another shard may have better items.
		out.proposed = &bests
	} else if bests.Selected.Score > 0 {
		out.Matches = found.WithWordsOf(bests)
	}
	return out, nil
}

// BestsOf merges the shards' first-round results into the Bests that they need to determine their matches. It
// returns nil if the results are already final, because some item contains all words or no item contains any.
func BestsOf(shards []*SearchResult) *Bests {
	var all Bests
	for _, result := range shards {
		if result.Full && result.Bests == nil {
			return nil
		}
		if result.Bests != nil {
			all.Selected.Add(result.Bests.Selected)
			all.Unfiltered.Add(result.Bests.Unfiltered)
		}
	}
	if all.Selected.Score == 0 {
		return nil
	}
	return &all
}

// CutoffOf computes SearchRequest.Cutoff from the shards' results without a cutoff and their combined
// statistics. It returns nil if no shard needs one.
func CutoffOf(shards []*SearchResult, common *Statistics) *Standing {
	var fronts []*Front
	for _, result := range shards {
		if result.Front != nil {
			fronts = append(fronts, result.Front)
		}
	}
	if len(fronts) == 0 {
		return nil
	}
	return new(rank.CutoffOf(fronts, common.Stats))
}

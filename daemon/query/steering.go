package query

import (
	"math"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// steering holds the boosts and personalization of one search. Call release when done.
type steering struct {
	*rank.Steering                // nil if there are none
	affinity       *rank.Affinity // nil if the panel was not queried
	building       bool           // see SearchResult.Building
}

// steeringOf prepares r's boosts and personalization.
func steeringOf(index *corpus.Index, q *interpret.Query, r *SearchRequest) (out steering, _ error) {
	boosts, err := selection.BoostsOf(index.Corpus, r.Boosts)
	out.Steering = rank.Steer(boosts, nil)
	if err != nil || !r.Personal {
		return out, err
	}

	requester, err := panel.Read(index.View, index.Schema.ID, r.User)
	if err != nil {
		return out, err
	}
	// The user's interests may be in other shards, so a shard relies on the common neighbours.
	var common *rank.Neighbours
	if r.Neighbours != nil {
		common = &rank.Neighbours{Liked: &r.Neighbours.Liked, Disliked: &r.Neighbours.Disliked}
	} else if len(requester.Interests)+len(requester.Dislikes) == 0 {
		return out, nil
	}

	var ready bool
	options := panel.Options{Shards: r.Shards, Exact: r.ExactPanel, MinIndex: r.PanelIndex}
	out.affinity, ready, err = rank.Ask(index.Corpus, rank.AskFor(requester, r.Shards), options, common)
	out.building = !ready
	if err != nil {
		return out, err
	}

	history := rank.History{Items: requester.Items}
	if ready && !index.Schema.NoInteractions {
		history.Interests, err = requester.Choices()
		if err != nil {
			return out, err
		}
	}
	hasNeighbours := common != nil || out.affinity.HasNeighbours()
	if !hasNeighbours && len(history.Interests) == 0 {
		return out, nil
	}

	taste, err := rank.TasteOf(index, q, out.affinity, history)
	out.Steering = rank.Steer(boosts, taste)
	return out, err
}

func (s steering) release() { s.affinity.Release() }

// steered calls order with steering. If defers is set, it ranks without steering and only attaches the
// factors.
func steered(steering *rank.Steering, defers bool, order func(*rank.Steering) (rank.Ranking, error)) (rank.Ranking, error) {
	if !defers {
		return order(steering)
	}
	ranking, err := order(nil)
	return steering.Defer(ranking), err
}

// highestFactor returns an upper bound on the combined factor of any item in the sharded search r.
func (r *SearchRequest) highestFactor() float64 {
	if !r.Personal {
		return highestBoost(r.Boosts)
	}
	return highestBoost(r.Boosts) * rank.MaxPersonalFactor
}

// highestBoost returns an upper bound on the product of any item's boosts.
func highestBoost(boosts []Boost) float64 {
	highest := 1.0
	for _, b := range boosts {
		highest *= max(b.Factor, 1)
	}
	return highest
}

// Steers reports whether r has boosts or personalization, which multiply its scores.
func (r *SearchRequest) Steers() bool { return len(r.Boosts) > 0 || r.Personal }

// Examined returns how many of a fused list's top items r's result can depend on.
func (r *SearchRequest) Examined() int {
	if r.Describes() {
		return 2 * r.ListDepth()
	}
	return Examined(r.Limit, r.Diversity, r.Distinct, r.Shown)
}

// Examined returns how many of a fused list's top items a page can depend on.
func Examined(limit int, d Diversity, distinct Distinct, shown Shown) int {
	if distinct != "" {
		return math.MaxInt
	}
	return d.Scan(limit) + shown.Len()
}

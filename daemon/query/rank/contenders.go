package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// The contenders are the rescoring window: the top results by text score and popularity. Only they get the
// phrase proximity bonus, so it can only reorder them among themselves. The set of contenders does not depend
// on the page or on sharding.

const (
	// usualContenders is the number of contenders, unless the items are so long that they would exceed
	// contenderWords words in total.
	usualContenders = 100
	contenderWords  = 50_000
	// leastContenders is the minimum number of contenders, however long the items are.
	leastContenders = 32

	// Items with equal scores are all contenders, or none is. If such a tie crosses the last place, they are contenders only if it begins
	// within firstPage, and only up to maxContenders.
	firstPage     = 20
	maxContenders = popularText
)

// Standing is an item's sort key before the proximity bonus; higher is better. Members exchange it, so its
// format must not change.
type Standing uint64

// leadsBit is set in the Standing of top-tier matches. It is larger than any score.
const leadsBit Standing = 1 << 52

func (c candidate) standing() Standing {
	standing := Standing(c.score - uint64(c.near))
	if c.leads {
		standing |= leadsBit
	}
	return standing
}

// contenderPlaces returns the number of contenders for an index with the given statistics.
func contenderPlaces(stats text.Stats) int {
	const lengthUnit = 64 // see text.Weight.Length
	meanWords := max(stats.Length/max(stats.Items, 1)/lengthUnit, 1)
	return int(max(min(contenderWords/meanWords, usualContenders), leastContenders))
}

// cutoffOf returns the lowest Standing of a contender. standings must be in descending order and cover at
// least places+1 items, if there are that many.
func cutoffOf(standings []Standing, places int) Standing {
	if len(standings) <= places {
		return 0
	}
	beyond := standings[places]
	if standings[firstPage-1] == beyond {
		return beyond
	}
	return beyond + 1
}

// textPlaces returns how many of the best items by text a window needs.
func textPlaces(w Window) int { return max(w.Places, popularText) }

// withContenders applies the popularity boost and returns the top candidates, of which best[:contenders] are
// the contenders. It also returns the standings for cutoffOf. byText must hold the top textPlaces(w)
// candidates by text score, but may omit partial matches if the top tier fills w.
func (r *relevance) withContenders(byText []candidate, w Window) (best []candidate, standings []Standing, contenders int) {
	eligible := len(byText)
	switch {
	case len(r.words) == 1:
		eligible = 0
	case r.index.Shards == nil && r.found.Several.IsEmpty():
		eligible = 0
	case len(r.words) == 2: // No partial match has a pair.
		if partial := slices.IndexFunc(byText, func(c candidate) bool { return !c.leads }); partial >= 0 {
			eligible = partial
		}
	}

	places := contenderPlaces(r.index.Stats)
	standings = make([]Standing, min(eligible, places+1))
	best = r.withPopularity(byText, max(w.Places, len(standings)))
	for i := range standings {
		standings[i] = best[i].standing()
	}

	cutoff := cutoffOf(standings, places)
	if w.Cutoff != nil {
		cutoff = *w.Cutoff
	}
	if len(standings) > places && standings[places] >= cutoff {
		best = r.withPopularity(byText, max(w.Places, maxContenders))
	}
	for contenders < min(eligible, len(best), maxContenders) && best[contenders].standing() >= cutoff {
		contenders++
	}
	return best, standings, contenders
}

// Front describes the top items of a shard that ranked without the global cutoff. A shard's own cutoff is
// never higher than the global one, so it may have given the proximity bonus to too many items, but not too
// few. Members exchange it as JSON, so its field names must not change.
type Front struct {
	Standings []Standing `json:"Standings"` // in order
	// LowestRaised is the lowest Standing among the items in the window that got a bonus, or 0 if none did.
	LowestRaised Standing `json:"LowestRaised,omitempty"`
	// Undecided reports that the shard has returned no items, because it would have had to read too many.
	Undecided bool `json:"Undecided,omitempty"`
}

func lowestRaised(window []candidate) (lowest Standing) {
	for _, c := range window {
		if c.near > 0 && (lowest == 0 || c.standing() < lowest) {
			lowest = c.standing()
		}
	}
	return lowest
}

// Holds reports whether the shard would return the same items with a cutoff.
func (f *Front) Holds(cutoff Standing) bool {
	return !f.Undecided && (f.LowestRaised == 0 || f.LowestRaised >= cutoff)
}

// CutoffOf returns the lowest Standing of a contender across all shards, given their fronts and combined
// statistics.
func CutoffOf(fronts []*Front, stats text.Stats) Standing {
	var standings []Standing
	for _, f := range fronts {
		standings = append(standings, f.Standings...)
	}
	slices.Sort(standings)
	slices.Reverse(standings)
	return cutoffOf(standings, contenderPlaces(stats))
}

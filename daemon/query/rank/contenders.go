package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/text"
)

// The contenders are the first items of a search by their texts and their popularity. Only they are raised for the order of their words,
// so that changes nothing but their order among each other. Which items they are depends neither on the page nor on the shards.

const (
	// usualContenders is their number, unless the items are so long that they would have more than contenderWords together.
	usualContenders = 100
	contenderWords  = 50_000
	// leastContenders is their number for the longest items.
	leastContenders = 32

	// Items with equal scores are all contenders, or none is. If such a tie crosses the last place, they are contenders only if it begins
	// within firstPage, and only up to maxContenders.
	firstPage     = 20
	maxContenders = popularText
)

// Standing orders items before the order of their words counts, the highest first. Members exchange it, so its format never changes.
type Standing uint64

// leadsBit is in the Standing of the best matches, above any score.
const leadsBit Standing = 1 << 52

func (c candidate) standing() Standing {
	standing := Standing(c.score - uint64(c.near))
	if c.leads {
		standing |= leadsBit
	}
	return standing
}

// contenderPlaces returns how many places of an order the contenders have in an index with these statistics.
func contenderPlaces(stats text.Stats) int {
	const lengthUnit = 64 // see text.Weight.Length
	meanWords := max(stats.Length/max(stats.Items, 1)/lengthUnit, 1)
	return int(max(min(contenderWords/meanWords, usualContenders), leastContenders))
}

// cutoffOf returns the lowest Standing of a contender. standings has those of the first items in order, for one more than their places
// unless there are no further items.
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

// withContenders returns the first candidates with their popularity, of which the first so many are contenders. It also returns the
// standings from which cutoffOf decides. byText has the best candidates by text for textPlaces.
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

// Front describes the first items of a shard that has ranked without the cutoff of all shards. Its own cutoff is never higher than that, so it
// may have raised too many items, but not too few. Members exchange it as JSON, so the names of its fields never change.
type Front struct {
	Standings []Standing `json:"Standings"` // in order
	// LowestRaised is the lowest Standing of an item in the window that was raised; 0: none was.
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

// CutoffOf returns the lowest Standing of a contender in all shards, which have these fronts and these statistics together.
func CutoffOf(fronts []*Front, stats text.Stats) Standing {
	var standings []Standing
	for _, f := range fronts {
		standings = append(standings, f.Standings...)
	}
	slices.Sort(standings)
	slices.Reverse(standings)
	return cutoffOf(standings, contenderPlaces(stats))
}

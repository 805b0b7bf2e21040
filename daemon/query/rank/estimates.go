package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// leastEstimatedDimension is the lowest dimension at which codes are accurate enough to stand in for embeddings.
const leastEstimatedDimension = 64

// roughly is like Nearest(0), but reads the embeddings of only the first exact candidates, and estimates the
// others' cosines from their codes. If exact is 0, it reads them all.
func (n Neighbourhood) roughly(exact int) (Ranking, error) {
	canEstimate := len(n.vector)/entity.FloatBytes >= leastEstimatedDimension
	if !canEstimate || exact == 0 || exact >= len(n.candidates) || n.candidates[exact].Estimate <= 0 {
		return n.Nearest(0)
	}

	best := n
	best.candidates = n.candidates[:exact]
	ranking, err := best.Nearest(0)
	if err != nil {
		return Ranking{}, err
	}

	// Estimates are proportional to cosines, and the rescored candidates give the factor (a ratio estimator).
	var cosines, estimates float64
	for i, x := range best.candidates {
		cosines += ranking.Entries[i].Score
		estimates += float64(x.Estimate)
	}

	entries := slices.Grow(ranking.Entries, len(n.candidates)-exact)
	for _, x := range n.candidates[exact:] {
		entries = append(entries, Entry{Number: x.Number, Score: float64(x.Estimate) * cosines / estimates})
	}
	slices.SortFunc(entries, compareSteered)
	return Ranking{Entries: entries, Total: len(entries), Cut: n.More}, nil
}

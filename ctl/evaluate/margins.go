package evaluate

import (
	"math"
	"slices"
)

const (
	// confident is the number of standard errors within which a rate lies in 95 of 100 cases.
	confident = 1.96
	// LeastUsers is the number of users below which their trials say too little about the noise to name a winner.
	LeastUsers = 20
)

// Rate returns the share of the trials in which a list had the item, and its margin at 95 % confidence. Both are from 0 to 1.
func (p *Plan) Rate(o Outcome) (rate, margin float64) {
	return p.difference(o.Hits, make([]bool, len(o.Hits)))
}

// difference returns by how much the rate of a exceeds that of b in the same trials, and the margin of that.
func (p *Plan) difference(a, b []bool) (mean, margin float64) {
	gains := make([]float64, len(a))
	for i := range a {
		if a[i] {
			gains[i]++
		}
		if b[i] {
			gains[i]--
		}
		mean += gains[i]
	}
	n := float64(len(a))
	mean /= n

	// The trials of one user resemble each other, so their deviations are added up before they are squared. Beginning with one
	// square keeps the margin above 0 if all trials are alike.
	ofTrials, ofUsers := 1.0, 1.0
	var deviations []float64
	places := map[string]int{}
	for i, gain := range gains {
		user := p.Trials[i].User
		if _, known := places[user]; !known {
			places[user] = len(deviations)
			deviations = append(deviations, 0)
		}
		deviations[places[user]] += gain - mean
		ofTrials += (gain - mean) * (gain - mean)
	}
	for _, d := range deviations {
		ofUsers += d * d
	}
	return mean, min(confident*math.Sqrt(max(ofTrials, ofUsers))/n, 1)
}

// Leaders returns the places of the outcomes that the best one does not exceed by more than the noise, in order. There is a winner
// only if that is a single one.
func (p *Plan) Leaders(outcomes []Outcome) (places []int) {
	best := slices.MaxFunc(outcomes, func(a, b Outcome) int {
		mean, _ := p.difference(a.Hits, b.Hits)
		return int(math.Round(mean * float64(len(a.Hits))))
	})
	for i, o := range outcomes {
		if lead, margin := p.difference(best.Hits, o.Hits); lead <= margin || p.Users() < LeastUsers {
			places = append(places, i)
		}
	}
	return places
}

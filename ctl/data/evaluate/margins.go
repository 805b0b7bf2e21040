package evaluate

import (
	"math"
	"slices"
)

const (
	// confident is the z-score for a 95% confidence interval.
	confident = 1.96
	// LeastUsers is the minimum number of users needed to declare a winner. With fewer, the error estimate is
	// unreliable.
	LeastUsers = 20
)

// Rate returns o's hit rate, the fraction of trials in which the list contained the item, and its 95% margin
// of error. Both range from 0 to 1.
func (p *Plan) Rate(o Outcome) (rate, margin float64) {
	return p.difference(o.Hits, make([]bool, len(o.Hits)))
}

// difference returns the paired difference between the hit rates of a and b, and its 95% margin of error.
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

	// One user's trials are correlated, so this is a cluster-robust standard error with users as clusters,
	// bounded below by the ordinary standard error. Starting both sums at 1 keeps the margin above 0 if all
	// trials have the same result.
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

// Leaders returns, in ascending order, the indexes of the outcomes that are within the margin of error of the
// best one. There is a winner only if it returns exactly one.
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

package main

import (
	"cmp"
	"math"
	"slices"
)

// baselines holds the reference recommenders that Tidal's feeds are compared with, each with several
// parameter settings.
type baselines struct {
	items   []string
	numbers map[string]int

	// itemKNN is item-based collaborative filtering. It scores each item by summing its cosine similarity to
	// the given items that are among its 50 or 400 nearest neighbours.
	itemKNN []method
	// popular ranks by time-decayed popularity, with a half-life of 1/256, 1/64 or 1/16 of the events' time
	// span.
	popular []method
}

// method returns the top-ranked items for a trial.
type method func(trial) ([]string, error)

// best returns the best outcome that any of methods achieves on trials. This is an upper bound on what tuning
// with earlier data could achieve.
func best(trials []trial, methods []method) (top outcome) {
	for _, m := range methods {
		if o, _ := judge(trials, m); o.gain > top.gain { // No baseline fails.
			top = o
		}
	}
	return top
}

func newBaselines(events []event) *baselines {
	b := &baselines{numbers: map[string]int{}}
	for _, e := range events {
		if _, known := b.numbers[e.item]; !known {
			b.numbers[e.item], b.items = len(b.items), append(b.items, e.item)
		}
	}
	last := events[len(events)-1].at
	for _, parts := range []float64{256, 64, 16} {
		scores := make([]float32, len(b.items))
		for _, e := range events {
			scores[b.numbers[e.item]] += float32(math.Exp2(float64(e.at-last) * parts / float64(last-events[0].at)))
		}
		b.popular = append(b.popular, func(x trial) ([]string, error) { return b.first(slices.Clone(scores), x), nil })
	}
	cosines := b.cosines(events)
	for _, k := range []int{50, 400} {
		b.itemKNN = append(b.itemKNN, b.nearest(cosines, k))
	}
	return b
}

// cosines returns the cosine similarity of every pair of items, based on their users. Shrinkage keeps rare
// items from looking similar by chance.
func (b *baselines) cosines(events []event) [][]float32 {
	both, users := make([][]float32, len(b.items)), make([]float64, len(b.items))
	for i := range both {
		both[i] = make([]float32, len(b.items))
	}
	for _, items := range histories(events) {
		var numbers []int
		for _, item := range items {
			numbers = append(numbers, b.numbers[item])
		}
		for _, i := range numbers {
			users[i]++
			for _, j := range numbers {
				both[i][j]++
			}
		}
	}
	for i, row := range both {
		for j := range row {
			row[j] /= float32(math.Sqrt(users[i]*users[j]) + 10)
		}
		row[i] = 0
	}
	return both
}

func (b *baselines) nearest(cosines [][]float32, k int) method {
	type vote struct {
		item   int
		cosine float32
	}
	votes := make([][]vote, len(cosines)) // by given item
	for j, row := range cosines {
		for _, i := range highest(row, k) {
			votes[i] = append(votes[i], vote{j, row[i]})
		}
	}
	return func(x trial) ([]string, error) {
		scores := make([]float32, len(b.items))
		for _, item := range x.given {
			for _, v := range votes[b.numbers[item]] {
				scores[v.item] += v.cosine
			}
		}
		return b.first(scores, x), nil
	}
}

// first returns the highest-scoring items, excluding x.given. It modifies scores.
func (b *baselines) first(scores []float32, x trial) (ids []string) {
	for _, item := range x.given {
		scores[b.numbers[item]] = 0
	}
	for _, i := range highest(scores, listed) {
		ids = append(ids, b.items[i])
	}
	return ids
}

// highest returns the indexes of the n highest positive scores, in order.
func highest(scores []float32, n int) (places []int) {
	for i, score := range scores {
		if score <= 0 || len(places) == n && score <= scores[places[n-1]] {
			continue
		}
		at, _ := slices.BinarySearchFunc(places, i, func(a, b int) int { return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b)) })
		places = slices.Insert(places, at, i)
		places = places[:min(len(places), n)]
	}
	return places
}

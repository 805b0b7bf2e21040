package recommend

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// TestQuality holds out the last quarter of what each of some made-up people has seen, and measures how well the rest
// predicts it: nDCG@10 over all films that a person has not seen before. testenv/rank does the same with judged data.
func TestQuality(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	people := drawPeople()
	count := map[uint32]float64{}
	for _, p := range people {
		for _, n := range p.known {
			count[n]++
		}
	}
	popular := 0.0
	for _, c := range count {
		popular = max(popular, c)
	}
	var users []History
	for i, p := range people {
		users = append(users, History{User: User(i)})
		for _, n := range p.known {
			users[i].Items = append(users[i].Items, Interest{n, today})
		}
	}
	for i := range uint32(100_000) { // They look at one page each, and later than all others.
		users = append(users, History{User: User(1000 + i), Items: []Interest{{1 + i%1000, today + day}}})
	}
	all := panelOf(Limits{Entries: 20_000, Least: 2}, users)
	var alone, personal float64
	for i, p := range people {
		scores := map[uint32]float64{}
		for n, c := range count {
			scores[n] = PopularityPercent * c / popular / 100
		}
		alone += p.gain(scores)
		for x := range all.Rank(requestOf(users[i], false), &Neighbours{}).All() {
			scores[x.Number] += float64(x.Score) / One
		}
		personal += p.gain(scores)
	}
	alone, personal = alone/float64(len(people)), personal/float64(len(people))
	t.Logf("nDCG@10 of %d people: personal feed %.3f, popularity %.3f", len(people), personal, alone)
	if personal < 0.21 || alone > 0.05 {
		t.Errorf("nDCG@10 of the personal feed is %.3f, want at least 0.21; that of popularity is %.3f, at most 0.05 in these data", personal, alone)
	}
}

// person has seen films.
type person struct {
	known []uint32 // newest first
	later map[uint32]bool
}

// drawPeople makes up people who have seen 40 films each: four of five are of two genres that the person prefers, and
// well-known films are seen more often. The result is the same in every run.
func drawPeople() (people []person) {
	const genres, films, seen = 20, 50, 40
	r := rand.New(rand.NewPCG(1, 2))
	for range 400 {
		p, all := person{later: map[uint32]bool{}}, []uint32(nil)
		first := r.IntN(genres)
		prefers := []int{first, (first + 1 + r.IntN(genres-1)) % genres}
		for len(all) < seen {
			genre := r.IntN(genres)
			if r.IntN(5) > 0 {
				genre = prefers[r.IntN(2)]
			}
			if n := uint32(genre*films + int(films*r.Float64()*r.Float64()) + 1); !slices.Contains(all, n) {
				all = append(all, n)
			}
		}
		for _, n := range all[seen*3/4:] {
			p.later[n] = true
		}
		p.known = all[:seen*3/4]
		slices.Reverse(p.known)
		people = append(people, p)
	}
	return people
}

// gain returns the nDCG@10 of the ranking by scores.
func (p person) gain(scores map[uint32]float64) float64 {
	var order []uint32
	for n := range scores {
		if !slices.Contains(p.known, n) {
			order = append(order, n)
		}
	}
	slices.SortFunc(order, func(a, b uint32) int { return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b)) })
	var have, best float64
	for place := range 10 {
		worth := 1 / math.Log2(float64(place)+2)
		if place < len(order) && p.later[order[place]] {
			have += worth
		}
		if place < len(p.later) {
			best += worth
		}
	}
	return have / best
}

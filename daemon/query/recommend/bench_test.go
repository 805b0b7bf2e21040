package recommend

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

const benchItems = 100_000

// popularItem draws an item by Zipf's law. The popular ones are spread over the numbers.
func popularItem(rng *rand.Rand) uint32 {
	return 1 + uint32(math.Pow(benchItems, rng.Float64()))*7919%benchItems
}

// withInterest returns a history after its user has shown interest in an item.
func withInterest(h History, x Interest) History {
	earlier := slices.DeleteFunc(slices.Clone(h.Items), func(y Interest) bool { return y.Item == x.Item })
	h.Items = slices.Insert(earlier[:min(len(earlier), MaxKept-1)], 0, x)
	return h
}

// benchUsers returns users with 50 signals each, which are up to so many seconds apart.
func benchUsers(rng *rand.Rand, count int, apart uint32) []History {
	users := make([]History, count)
	for i := range users {
		users[i].User = User(rng.Uint64())
		time := uint32(today)
		for range 50 {
			time += rng.Uint32N(10*apart+1) / 10
			users[i] = withInterest(users[i], Interest{Item: popularItem(rng), Time: time})
		}
	}
	return users
}

// BenchmarkRank measures the part of a panel in a personal feed, which reads the first few dozen items of the ranking.
func BenchmarkRank(b *testing.B) {
	for _, c := range []struct {
		name  string
		users int
		apart uint32
	}{{"imported", 4000, 1}, {"spread", 4000, 3600}, {"many", 40_000, 3600}} {
		b.Run(c.name, func(b *testing.B) {
			rng := rand.New(rand.NewPCG(1, 2))
			users := benchUsers(rng, c.users, c.apart)
			p := panelOf(Limits{Entries: 4_000_000, Least: 2}, users)
			var requests []Request
			for _, h := range users[:1000] {
				requests = append(requests, requestOf(h, false))
			}

			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				r := p.Rank(requests[i%len(requests)], &Neighbours{})
				for place := range min(r.Len(), 60) {
					r.At(place)
				}
				r.Release()
			}
		})
	}
}

package rank

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestKeep_HasTheFrontOfAFullSort(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	for limit := 1; limit <= 20; limit++ {
		var all, top []int
		for range 100 {
			x := random.IntN(50)
			all = append(all, x)
			if len(top) < limit || x < top[0] {
				top = keep(top, x, limit, cmp.Compare)
			}
			slices.Sort(all)
			want := all[:min(len(all), limit)]
			if !slices.Equal(slices.Sorted(slices.Values(top)), want) || len(top) == limit && top[0] != want[limit-1] {
				t.Fatalf("the heap of the first %d of %v is %v", limit, all, top)
			}
		}
	}
}

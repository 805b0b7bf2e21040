package rank

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMergeSort_SortsUntilAStepFails(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	for _, n := range []int{sortedAtOnce + 1, 2*sortedAtOnce + 1, 20_001} {
		items := make([]int, n)
		for i := range items {
			items[i] = random.IntN(n)
		}
		want := slices.Sorted(slices.Values(items))

		for _, failsAt := range []int{1, 2, 3, 10, n} {
			steps, late := 0, 0
			step := func() error {
				steps++
				if steps >= failsAt {
					return context.Canceled
				}
				return nil
			}
			compare := func(a, b int) int {
				if steps >= failsAt {
					late++
				}
				return cmp.Compare(a, b)
			}

			got := slices.Clone(items)
			mergeSort(step, got, make([]int, n/2), compare)
			if steps >= failsAt {
				slices.Sort(got) // It must still be a permutation.
			}
			if late > 0 || !slices.Equal(got, want) {
				t.Errorf("%d items, failing at step %d: %d late comparisons, correct result: %t", n, failsAt, late, slices.Equal(got, want))
			}
		}
	}
}

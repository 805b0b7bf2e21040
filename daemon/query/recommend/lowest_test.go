package recommend

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMoveLowest_EqualsSorting(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 5))
	for name, valueAt := range map[string]func(i int) uint64{
		"random":     func(int) uint64 { return rng.Uint64() },
		"few values": func(int) uint64 { return rng.Uint64N(3) },
		"zeros":      func(int) uint64 { return 0 },
		"highest":    func(int) uint64 { return math.MaxUint64 - rng.Uint64N(10)/9 },
		"ascending":  func(i int) uint64 { return uint64(i) },
		"descending": func(i int) uint64 { return ^uint64(i) },
		"sawtooth":   func(i int) uint64 { return uint64(i % 50) },
	} {
		for range 50 {
			values := make([]uint64, rng.IntN(300))
			for i := range values {
				values[i] = valueAt(i)
			}
			want := slices.Sorted(slices.Values(values))

			count := rng.IntN(len(values) + 1)
			moveLowest(values, count)
			slices.Sort(values[:count])
			slices.Sort(values[count:])
			if !slices.Equal(values, want) {
				t.Fatalf("%s: the first %d values are %v, want %v", name, count, values[:count], want[:count])
			}
		}
	}
}

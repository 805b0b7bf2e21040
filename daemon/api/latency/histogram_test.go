package latency

import (
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestHistogram_PercentilesAreWithinABucket(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(rapid.Int64Range(0, int64(4*time.Minute)), 1, 300).Draw(t, "latencies")
		var halves [2]Histogram
		var live [2]Live
		for i, took := range all {
			halves[i%2].Observe(time.Duration(took))
			live[i%2].Observe(time.Duration(took))
		}
		measured := &halves[0]
		measured.Add(&halves[1])
		live[0].Add(&live[1])
		var reported Histogram
		reported.AddPairs(live[0].Take())

		slices.Sort(all)
		p := rapid.IntRange(1, 100).Draw(t, "percentile")
		want := time.Duration(all[int(math.Ceil(float64(len(all)*p)/100))-1])
		for width, h := range map[float64]*Histogram{0.011: measured, 0.19: &reported} {
			got := h.Percentile(uint64(p))
			tolerance := time.Duration(width*float64(want)) + time.Microsecond
			if (got-want).Abs() > tolerance || h.Count() != uint64(len(all)) {
				t.Errorf("p%d of %d latencies is %v, want %v ± %v of %d", p, h.Count(), got, want, tolerance, len(all))
			}
		}
		if want := time.Duration(slices.Max(all)).Round(time.Microsecond); measured.Max() != want {
			t.Errorf("the longest latency is %v, want %v", measured.Max(), want)
		}
	})
}

// A drill whose writes take exactly as long as its limit must pass.
func TestHistogram_EqualLatenciesAreExact(t *testing.T) {
	for _, took := range []time.Duration{0, time.Microsecond, 5 * time.Millisecond, time.Hour} {
		var h Histogram
		for range 7 {
			h.Observe(took)
			if got := h.Percentile(99); got != took {
				t.Errorf("p99 of %d times %v is %v", h.Count(), took, got)
			}
		}
	}
}

func TestLive_KeepsTheLayoutOfTheProtocol(t *testing.T) {
	var live Live
	for _, took := range []time.Duration{-1, 1024 * time.Microsecond, 1200 * time.Microsecond, time.Hour} {
		live.Observe(took)
	}
	if got, want := live.Take(), []uint32{0, 1, 40, 2, 111, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	var h Histogram
	h.AddPairs(live.Take())
	if got := h.Summary(); got != nil {
		t.Errorf("the second report has %+v", got)
	}

	h.AddPairs([]uint32{9999, 1, 3, 0, 40, 1, 7})
	if got, want := *h.Summary(), (api.Latency{P50MS: 1.117, P99MS: 246156.398}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

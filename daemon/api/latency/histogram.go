// Package latency counts latencies in logarithmic buckets and estimates their percentiles.
//
// A member counts its requests in a Live and reports them as the pairs that api.Sample describes. A Histogram sums such
// reports, or counts the latencies that a benchmark or a drill measures.
package latency

import (
	"math"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// perDoubling makes a bucket of a Histogram 1.1 % wide. It is a multiple of wirePerDoubling.
const perDoubling = 64

// Histogram is a distribution of latencies. The zero value is empty. It is not safe for concurrent use.
type Histogram struct {
	buckets []bucket // Sorted by index. Empty buckets are left out, because a drill keeps hundreds of histograms.
	count   uint64
	longest time.Duration
}

type bucket struct {
	index     int
	count     uint64
	low, high float64 // The bounds of the counted latencies, in nanoseconds.
}

// doublings returns the position of a latency on the logarithmic scale, which begins at one microsecond.
func doublings(took time.Duration) float64 {
	return math.Log2(max(float64(took)/float64(time.Microsecond), 1))
}

// Observe counts one latency. A negative one counts as 0.
func (h *Histogram) Observe(took time.Duration) {
	nanos := float64(max(took, 0))
	h.insert(bucket{index: int(perDoubling * doublings(took)), count: 1, low: nanos, high: nanos})
}

// Add counts the latencies of another histogram.
func (h *Histogram) Add(other *Histogram) {
	for _, b := range other.buckets {
		h.insert(b)
	}
}

func (h *Histogram) insert(b bucket) {
	if b.count == 0 {
		return
	}
	h.count += b.count
	h.longest = max(h.longest, time.Duration(b.high))

	i, found := slices.BinarySearchFunc(h.buckets, b.index, func(b bucket, index int) int { return b.index - index })
	if !found {
		h.buckets = slices.Insert(h.buckets, i, b)
		return
	}
	sum := &h.buckets[i]
	sum.count += b.count
	sum.low = min(sum.low, b.low)
	sum.high = max(sum.high, b.high)
}

// Count returns the number of latencies.
func (h *Histogram) Count() uint64 { return h.count }

// Max returns the longest latency, rounded to a microsecond, or 0 if there is none. After AddPairs it is an upper bound.
func (h *Histogram) Max() time.Duration { return h.longest.Round(time.Microsecond) }

// Percentile returns the nearest-rank percentile for p from 1 to 100, rounded to a microsecond, or 0 if there is no latency.
// It is off by at most the width of a bucket: 1.1 %, or 19 % after AddPairs.
func (h *Histogram) Percentile(p uint64) time.Duration {
	return h.AtRank((h.count*p + 99) / 100)
}

// AtRank estimates the latency at rank, which runs from 1 (the shortest) to Count. It returns 0 for a higher
// rank.
func (h *Histogram) AtRank(rank uint64) time.Duration {
	for _, b := range h.buckets {
		if rank <= b.count {
			// The estimate assumes that the latencies of a bucket are evenly spread on the logarithmic scale.
			within := (float64(rank) - 0.5) / float64(b.count)
			nanos := math.Pow(b.low, 1-within) * math.Pow(b.high, within)
			return time.Duration(nanos).Round(time.Microsecond)
		}
		rank -= b.count
	}
	return 0
}

// Summary returns the percentiles that the API reports, or nil if there is no latency.
func (h *Histogram) Summary() *api.Latency {
	if h.count == 0 {
		return nil
	}
	return &api.Latency{
		P50MS: float64(h.Percentile(50)) / float64(time.Millisecond),
		P99MS: float64(h.Percentile(99)) / float64(time.Millisecond),
	}
}

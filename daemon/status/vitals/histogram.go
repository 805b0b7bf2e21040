package vitals

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// The layout of the buckets is part of the protocol between members: see api.Sample. A bucket is 19 % wide, and the last one
// also has all latencies above 268 s.
const (
	bucketsPerDoubling = 4
	buckets            = 28 * bucketsPerDoubling
)

// liveHistogram counts the latencies of the current second.
type liveHistogram [buckets]atomic.Uint32

func (h *liveHistogram) observe(took time.Duration) {
	micros := max(float64(took)/float64(time.Microsecond), 1)
	h[min(int(bucketsPerDoubling*math.Log2(micros)), buckets-1)].Add(1)
}

// take empties the histogram, and returns the pairs of bucket and count that it had.
func (h *liveHistogram) take() (pairs []uint32) {
	for b := range h {
		if n := h[b].Swap(0); n > 0 {
			pairs = append(pairs, uint32(b), n)
		}
	}
	return pairs
}

// histogram is a sum of the histograms of samples.
type histogram struct {
	counts [buckets]uint64
	total  uint64
}

func (h *histogram) add(pairs []uint32) {
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		h.counts[min(pairs[0], buckets-1)] += uint64(pairs[1])
		h.total += uint64(pairs[1])
	}
}

// latency returns nil for an empty histogram.
func (h *histogram) latency() *api.Latency {
	if h.total == 0 {
		return nil
	}
	return &api.Latency{P50MS: h.percentile(50), P99MS: h.percentile(99)}
}

// percentile returns the nearest-rank percentile in milliseconds, rounded to a microsecond. It assumes that the latencies in
// a bucket are evenly spread.
func (h *histogram) percentile(p uint64) float64 {
	rank, b := (h.total*p+99)/100, 0
	for ; rank > h.counts[b]; b++ {
		rank -= h.counts[b]
	}
	within := (float64(rank) - 0.5) / float64(h.counts[b])
	return math.Round(math.Exp2((float64(b)+within)/bucketsPerDoubling)) / 1000
}

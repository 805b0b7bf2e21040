package latency

import (
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// The layout of the reported buckets is part of the protocol: see api.Sample. A bucket is 19 % wide, and the last one
// also has all latencies above 268 s.
const (
	wirePerDoubling = 4
	wireBuckets     = 28 * wirePerDoubling
)

// Live counts latencies for a report, without locks or allocations. The zero value is empty. It is safe for concurrent use.
type Live struct {
	counts [wireBuckets]atomic.Uint32
}

// Observe counts one latency.
func (l *Live) Observe(took time.Duration) {
	l.counts[min(int(wirePerDoubling*doublings(took)), wireBuckets-1)].Add(1)
}

// Add counts the latencies of other.
func (l *Live) Add(other *Live) {
	for b := range l.counts {
		l.counts[b].Add(other.counts[b].Load())
	}
}

// Take resets l, and returns its previous contents as pairs of a bucket and its count.
func (l *Live) Take() (pairs []uint32) {
	for b := range l.counts {
		if n := l.counts[b].Swap(0); n > 0 {
			pairs = append(pairs, uint32(b), n)
		}
	}
	return pairs
}

// AddPairs counts the latencies of a report from Live.Take. An unknown bucket counts as the last one, and an incomplete
// pair is ignored.
func (h *Histogram) AddPairs(pairs []uint32) {
	h.buckets = slices.Grow(h.buckets, min(len(pairs)/2, wireBuckets))
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		b := int(min(pairs[0], wireBuckets-1))
		h.insert(bucket{index: b * perDoubling / wirePerDoubling, count: uint64(pairs[1]), low: wireBound(b), high: wireBound(b + 1)})
	}
}

// wireBound returns the lower bound of a reported bucket in nanoseconds.
func wireBound(b int) float64 {
	return math.Exp2(float64(b)/wirePerDoubling) * float64(time.Microsecond)
}

package vector

import (
	"cmp"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/vector/heap"
)

// Estimated is an item, or a list, with the estimate of its code.
type Estimated struct {
	Estimate int64
	Number   uint32
}

// compareEstimated orders by falling estimate, and then by rising number.
func compareEstimated(x, y Estimated) int {
	if x.Estimate != y.Estimate {
		return cmp.Compare(y.Estimate, x.Estimate)
	}
	return cmp.Compare(x.Number, y.Number)
}

// Best keeps the items with the highest estimates and, among equal ones, the lowest numbers. The order in which they are added
// does not matter.
type Best struct {
	heap []Estimated // the last item comes first, once it is full
	last Estimated   // an item must precede it
}

// NewBest returns a Best that keeps at most limit items, which is at least 1.
func NewBest(limit int) *Best {
	return &Best{heap: make([]Estimated, 0, limit), last: Estimated{Estimate: math.MinInt64}}
}

// Wants reports whether x would be kept.
func (b *Best) Wants(x Estimated) bool {
	return x.Estimate > b.last.Estimate || x.Estimate == b.last.Estimate && x.Number < b.last.Number
}

// Least returns an estimate below which no item would be kept.
func (b *Best) Least() int64 { return b.last.Estimate }

// Add adds an item that b wants.
func (b *Best) Add(x Estimated) {
	b.heap = heap.Keep(b.heap, x, cap(b.heap), compareEstimated)
	if len(b.heap) == cap(b.heap) {
		b.last = b.heap[0]
	}
}

// Sorted returns the items, the best one first. b must not be used afterwards.
func (b *Best) Sorted() []Estimated {
	slices.SortFunc(b.heap, compareEstimated)
	return b.heap
}

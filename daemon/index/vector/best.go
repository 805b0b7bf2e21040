package vector

import (
	"cmp"
	"math"
	"slices"
)

// Estimated is an item or list with its estimated similarity.
type Estimated struct {
	Estimate int64
	Number   uint32
}

// precedes orders by descending estimate, then ascending number.
func (x Estimated) precedes(y Estimated) bool {
	return x.Estimate > y.Estimate || x.Estimate == y.Estimate && x.Number < y.Number
}

// Best is a bounded heap that keeps the items with the highest estimates. Ties go to the lower number, so the
// result does not depend on insertion order.
type Best struct {
	heap []Estimated // once full, the worst item is at the root
	last Estimated   // the item to beat
}

// NewBest returns a Best that keeps up to limit items. limit must be at least 1.
func NewBest(limit int) *Best {
	return &Best{heap: make([]Estimated, 0, limit), last: Estimated{Estimate: math.MinInt64}}
}

// Wants reports whether x would be kept.
func (b *Best) Wants(x Estimated) bool { return x.precedes(b.last) }

// Least returns an estimate below which no item would be kept.
func (b *Best) Least() int64 { return b.last.Estimate }

// Add adds x, for which Wants must be true.
func (b *Best) Add(x Estimated) {
	if len(b.heap) == cap(b.heap) {
		b.sink(0, x)
	} else {
		b.heap = append(b.heap, x)
		if len(b.heap) < cap(b.heap) {
			return
		}
		for i := len(b.heap)/2 - 1; i >= 0; i-- {
			b.sink(i, b.heap[i])
		}
	}
	b.last = b.heap[0]
}

// sink sifts x down from position i of the heap.
func (b *Best) sink(i int, x Estimated) {
	h := b.heap
	for child := 2*i + 1; child < len(h); i, child = child, 2*child+1 {
		if child+1 < len(h) && h[child].precedes(h[child+1]) {
			child++
		}
		if !x.precedes(h[child]) {
			break
		}
		h[i] = h[child]
	}
	h[i] = x
}

// Sorted returns the items, best first. b must not be used afterwards.
func (b *Best) Sorted() []Estimated {
	slices.SortFunc(b.heap, func(x, y Estimated) int {
		if x.Estimate != y.Estimate {
			return cmp.Compare(y.Estimate, x.Estimate)
		}
		return cmp.Compare(x.Number, y.Number)
	})
	return b.heap
}

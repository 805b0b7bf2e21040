// Package heap selects the first few of many items in some order, without sorting them all.
//
// A heap is a slice in which no item comes after its parent, so the last item is at the root. An order is a function as for
// slices.SortFunc. Unlike container/heap, the package puts no item into an interface, so it allocates only to grow a slice.
//
// Callers: vector, recommend, query.
package heap

// Keep adds x to top, which has at most limit items and is a heap once it has that many. If top is full, x replaces the last item,
// top[0], which x must precede. limit is at least 1.
func Keep[T any](top []T, x T, limit int, order func(a, b T) int) []T {
	if len(top) == limit {
		top[0] = x
		Sink(top, 0, order)
		return top
	}
	top = append(top, x)
	if len(top) == limit {
		Init(top, order)
	}
	return top
}

// Init arranges items as a heap.
func Init[T any](items []T, order func(a, b T) int) {
	for i := len(items)/2 - 1; i >= 0; i-- {
		Sink(items, i, order)
	}
}

// Sink restores a heap after the item at position i was replaced by one that comes earlier.
func Sink[T any](heap []T, i int, order func(a, b T) int) {
	x := heap[i]
	for child := 2*i + 1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && order(heap[child], heap[child+1]) < 0 {
			child++
		}
		if order(x, heap[child]) >= 0 {
			break
		}
		heap[i] = heap[child]
	}
	heap[i] = x
}

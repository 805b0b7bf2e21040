package rank

// The heaps here are max-heaps: the root is the item that sorts last under order, a comparison function as
// for slices.SortFunc. Packages vector and recommend have their own heaps, because for integers a comparison
// callback is measurably slower.

// keep adds x to top, which has at most limit items and is a heap once it has that many. If top is full, x replaces the last item,
// top[0], which x must precede. limit is at least 1.
func keep[T any](top []T, x T, limit int, order func(a, b T) int) []T {
	if len(top) == limit {
		top[0] = x
		sink(top, 0, order)
		return top
	}
	top = append(top, x)
	if len(top) == limit {
		for i := limit/2 - 1; i >= 0; i-- {
			sink(top, i, order)
		}
	}
	return top
}

// sink restores a heap after the item at position i was replaced by one that comes earlier.
func sink[T any](heap []T, i int, order func(a, b T) int) {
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

// queue is a heap of any size. Its last item is items[0].
type queue[T any] struct {
	items []T
	order func(a, b T) int
}

// makeQueue returns a queue of items, and reorders them.
func makeQueue[T any](items []T, order func(a, b T) int) queue[T] {
	for i := len(items)/2 - 1; i >= 0; i-- {
		sink(items, i, order)
	}
	return queue[T]{items, order}
}

func (q *queue[T]) push(x T) {
	i := len(q.items)
	q.items = append(q.items, x)
	for ; i > 0 && q.order(q.items[(i-1)/2], x) < 0; i = (i - 1) / 2 {
		q.items[i] = q.items[(i-1)/2]
	}
	q.items[i] = x
}

// pop removes the last item. REQUIRES: there is one.
func (q *queue[T]) pop() T {
	last, rest := q.items[0], len(q.items)-1
	q.items[0] = q.items[rest]
	q.items = q.items[:rest]
	if rest > 0 {
		sink(q.items, 0, q.order)
	}
	return last
}

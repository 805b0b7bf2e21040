package shard

import "slices"

// Part is what one shard returned: its first items, in order.
type Part[T any] struct {
	Items []T
	Ended bool // there are no others
}

// FirstItems returns how many items each of so many shards is asked for at first, for a result of so many items. It is
// usually enough, because the shards have about equal numbers of good items.
func FirstItems(limit, shards int) int { return 2*limit/shards + 4 }

// Merge merges the parts of all shards by order, in which no two items are equal. It returns the first items, at most
// limit, as far as no other item can precede them. more has the indexes of the parts of which more items are needed to
// get further: their last item could be part of the result. It is empty if the result is complete.
func Merge[T any](parts []Part[T], limit int, order func(a, b T) int) (items []T, more []int) {
	for _, p := range parts {
		items = append(items, p.Items...)
	}
	slices.SortFunc(items, order)
	items = items[:min(len(items), limit)]
	certain := len(items)
	for i, p := range parts {
		if p.Ended {
			continue
		}
		known := 0 // how many items of the result the part can vouch for
		if n := len(p.Items); n > 0 {
			at, _ := slices.BinarySearchFunc(items, p.Items[n-1], order)
			known = at + 1 // beyond the result if the last item is not in it
		}
		if known < limit {
			more = append(more, i)
			certain = min(certain, known)
		}
	}
	return items[:certain], more
}

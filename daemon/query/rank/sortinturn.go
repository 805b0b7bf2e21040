package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/query/columns"
)

// sortedAtOnce is the longest list that is sorted within one step of the request's turn.
const sortedAtOnce = 1024

// sortInTurn is slices.SortFunc for a list that can have as many as api.MaxDistinctScan items. If the request ends, the order
// is undefined and table reports the error.
//
// It is a merge sort, because a check in compare would slow down every comparison.
func sortInTurn[T any](table *columns.Columns, items []T, compare func(a, b T) int) {
	if len(items) <= sortedAtOnce {
		slices.SortFunc(items, compare)
		return
	}
	mergeSort(table.Err, items, make([]T, len(items)/2), compare)
}

// mergeSort sorts items until step fails. scratch must have room for half of them.
func mergeSort[T any](step func() error, items, scratch []T, compare func(a, b T) int) {
	if step() != nil {
		return
	}
	if len(items) <= sortedAtOnce {
		slices.SortFunc(items, compare)
		return
	}

	left, right := items[:len(items)/2], items[len(items)/2:]
	mergeSort(step, left, scratch, compare)
	mergeSort(step, right, scratch, compare)
	if step() != nil || compare(left[len(left)-1], right[0]) <= 0 {
		return
	}

	left = append(scratch[:0], left...)
	for i := 0; len(left) > 0; i++ { // The rest of right is already in place.
		if len(right) > 0 && compare(right[0], left[0]) < 0 {
			items[i], right = right[0], right[1:]
		} else {
			items[i], left = left[0], left[1:]
		}
	}
}

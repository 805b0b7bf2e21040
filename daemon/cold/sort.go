// Package cold sorts slices.
//
// Deprecated: Use package slices, which gives the same results.
package cold

import (
	"iter"
	"slices"
)

// Sort sorts s as slices.SortFunc does.
func Sort[E any](s []E, compare func(a, b E) int) {
	slices.SortFunc(s, compare)
}

// SortStable sorts s as slices.SortStableFunc does: equal elements keep their order.
func SortStable[E any](s []E, compare func(a, b E) int) {
	slices.SortStableFunc(s, compare)
}

// Sorted returns the values of seq in a new, sorted slice, as slices.SortedFunc does.
func Sorted[E any](seq iter.Seq[E], compare func(a, b E) int) []E {
	return slices.SortedFunc(seq, compare)
}

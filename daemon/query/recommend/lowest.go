package recommend

import (
	"math/bits"
	"slices"
)

// moveLowest moves the count lowest values to the front, in any order. It uses introselect: quickselect with
// a fallback to sorting after too many bad pivots.
func moveLowest(values []uint64, count int) {
	const few = 12
	for rounds := 4 * bits.Len(uint(len(values))); 0 < count && count < len(values); rounds-- {
		if len(values) <= few || rounds == 0 {
			slices.Sort(values)
			return
		}

		a, b, c := values[0], values[len(values)/2], values[len(values)-1]
		pivot := max(min(a, b), min(max(a, b), c)) // median of three
		low := partition(values, pivot)
		if low == len(values) && pivot > 0 {
			// The pivot is the maximum, so split off the values equal to it to make progress.
			low = partition(values, pivot-1)
			count = min(count, low)
		} else if low == len(values) {
			return
		}

		if count <= low {
			values = values[:low]
		} else {
			values = values[low:]
			count -= low
		}
	}
}

// partition moves the values <= bound to the front and returns their count. It is a branchless Lomuto
// partition, since a branch would be mispredicted half the time.
func partition(values []uint64, bound uint64) int {
	low := 0
	for i, value := range values {
		values[i] = values[low]
		values[low] = value
		_, isAbove := bits.Sub64(bound, value, 0)
		low += int(1 - isAbove)
	}
	return low
}

// resized returns a slice of the given length with arbitrary contents, reusing s if it is large enough.
func resized[T any](s []T, length int) []T { return slices.Grow(s[:0], length)[:length] }

package value

import (
	"bytes"
	"cmp"
	"math"
)

// Order is a sort order for scalars. All orders place vague dates, such as 2005-07, among the timestamps.
type Order uint8

const (
	// Ascending is the order of Value.Compare.
	Ascending Order = iota
	// Descending is the reverse of Ascending, so strings precede numbers. It suits titles, where "1917"
	// belongs at the end.
	Descending
	// HighestFirst is like Descending, but puts timestamps and numbers before other kinds. Placeholders such
	// as "", "Not yet rated" and false then follow the numbers in both directions.
	HighestFirst

	// Orders is the number of orders.
	Orders = 3
)

// wordsBit is set only in the abbreviations of strings and booleans.
const wordsBit = 1 << 63

// Rank is an Abbreviation's position in an Order. Higher ranks come first, and equal ranks are inconclusive.
type Rank uint64

// Rank returns the rank of a, which must come from AbbreviateForSort.
func (o Order) Rank(a Abbreviation) Rank {
	switch o {
	case Ascending:
		return Rank(^a)
	case HighestFirst:
		return Rank(a ^ wordsBit)
	}
	return Rank(a)
}

// Best returns an upper bound on the Rank of any scalar whose Abbreviate result is between low and high.
func (o Order) Best(low, high Abbreviation) Rank {
	best := o.bestWithin(low, high)
	if earliest, latest, ok := vagueDatesWithin(low, high); ok {
		best = max(best, o.bestWithin(earliest, latest))
	}
	return best
}

func (o Order) bestWithin(low, high Abbreviation) Rank {
	// HighestFirst flips the top bit, so in a range that crosses it the best rank lies between the endpoints.
	if o == HighestFirst && low&wordsBit != high&wordsBit {
		return math.MaxUint64
	}
	return max(o.Rank(low), o.Rank(high))
}

// Compare compares the canonical JSON scalars a and b. The result is negative if a sorts first, positive if b
// does, and 0 if they represent the same value.
func (o Order) Compare(a, b []byte) int {
	var order int
	if isPlainText(a) && isPlainText(b) {
		order = bytes.Compare(a[1:len(a)-1], b[1:len(b)-1])
	} else {
		x, y := ofSort(a), ofSort(b)
		if x.Kind != y.Kind {
			return cmp.Compare(o.Rank(y.Kind.Lowest()), o.Rank(x.Kind.Lowest()))
		}
		order = x.Compare(&y)
	}

	if o == Ascending {
		return order
	}
	return -order
}

package query

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// The costs of ranking, in multiples of looking at one item in the columns.
const (
	stepCost = 16  // passing over an item in a walk along the ranking
	rowCost  = 128 // reading a row from the store
)

// members are the items that a filter selects. A feed either ranks them directly, which costs the same for each of them, or
// walks along the ranking of all items until it has met enough of them. Both give the same result.
type members struct {
	set   text.Set
	count int // of set
	among int // about how many items the collection has
	table func() (*columns.Columns, error)
}

// few reports whether it is cheaper to rank the members directly, at a cost of each for one of them, than to walk until limit
// of them are found. It assumes that they are as popular as other items.
func (m *members) few(limit, each int) bool {
	return m != nil && (m.count == 0 || m.count*each <= limit*(rowCost+stepCost*m.among/m.count))
}

// patience returns after how many steps a walk has cost as much as ranking the members directly. Then it is abandoned, because
// the members are less popular than few assumed.
func (m *members) patience() int {
	if m == nil {
		return math.MaxInt
	}
	return m.count / stepCost
}

// bestMembers is best for a feed by score that has members.
func (f *feed) bestMembers(limit int) ([]Ranked, error) {
	top, err := f.bestPending(limit)
	if err != nil || f.members.count == 0 {
		return top, err
	}
	table, err := f.members.table()
	if err != nil {
		return nil, err
	}
	for n := range numbersOf(f.members.set) {
		top, err = f.offer(top, limit, table, n)
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(top, Precedence)
	return top, nil
}

// bestPersonalMembers is best for a personal feed that has members.
func (f *feed) bestPersonalMembers(limit int) (top []Ranked, err error) {
	for n := range numbersOf(f.members.set) {
		top, err = f.examineNumber(top, limit, n)
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(top, Precedence)
	return top, nil
}

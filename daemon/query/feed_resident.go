package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/query/columns"
)

// bestResident is best for a feed by score whose items are all among the most popular ones, which the columns have in order. ok is
// false if they are not, or if the columns are not at hand.
func (f *feed) bestResident(limit int) (top []Ranked, ok bool, err error) {
	if m := f.members; m != nil && m.count*2*columns.MaxPopular < limit*m.among {
		return nil, false, nil // too few of the members are likely to be there
	}
	table, err := columns.Worthwhile(f.view, f.c)
	if table == nil {
		return nil, false, err
	}
	numbers, all := table.Ranking()
	if len(numbers) <= limit && !all {
		return nil, false, nil
	}
	top, err = f.bestPending(limit)
	if err != nil {
		return nil, false, err
	}
	for _, n := range numbers {
		if len(top) == limit {
			// As in settled. The id is only read for a tie.
			if order := top[0].Mass.Compare(table.Rank(n)); order > 0 || order == 0 && top[0].ID < table.ID(n) {
				all = true
				break
			}
		}
		if f.selects != nil && !f.selects(n) {
			continue
		}
		top, err = f.offer(top, limit, table, n)
		if err != nil {
			return nil, false, err
		}
	}
	slices.SortFunc(top, Precedence)
	return top, all, nil
}

// offer adds item n of the columns to the heap of best, if it belongs there and bestPending has not examined it.
func (f *feed) offer(top []Ranked, limit int, table *columns.Columns, n uint32) ([]Ranked, error) {
	mass, full := table.Mass(n), len(top) == limit
	if full && mass.Compare(top[0].Mass) < 0 {
		return top, nil
	}
	found := Ranked{ID: table.ID(n), Mass: mass, number: n}
	if _, pending := f.pending.Signals[found.ID]; pending || full && Precedence(found, top[0]) > 0 {
		return top, nil
	}
	if excluded, err := f.excluded(found); excluded || err != nil {
		return top, err
	}
	return push(top, found, limit), nil
}

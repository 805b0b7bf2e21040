package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
)

// scannedItems is the size of a collection up to which a scan of its items is as cheap as a look at the index.
const scannedItems = 1024

// IDsOf returns the ids of all items that a filter selects, ascending. It returns false if so many match that a scan in the order of
// the ids finds the next limit of them sooner. Errors: those of the store.
func IDsOf(view *state.View, c entity.Collection, selects filter.Filter, limit int) (ids []string, ok bool, err error) {
	s := search{view: view, c: &c, r: SearchRequest{Filter: selects}, table: columns.Open(view, &c)}
	defer s.table.Close(&err)
	if s.table.Items() <= scannedItems || !s.table.Numbered() || !s.table.Converted() {
		return nil, false, nil
	}
	if err := s.readIndex(); err != nil {
		return nil, false, err
	}
	if err := s.filter(); err != nil {
		return nil, false, err
	}

	// A scan examines limit * items / count items for a page, and each costs about four times as much as an id.
	items := s.selectedSet()
	if count := items.Len(); count*count > 4*max(limit, 1)*s.table.Items() {
		return nil, false, nil
	}
	for n := range numbersOf(items) {
		ids = append(ids, s.table.ID(n))
	}
	slices.Sort(ids)
	return ids, true, nil
}

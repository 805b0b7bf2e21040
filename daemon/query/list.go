package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// scannedItems is the size of a collection up to which a scan of its items is as cheap as a look at the index.
const scannedItems = 1024

// IDsOf returns the ids of all items that a filter selects, ascending. It returns false if so many match that a scan in the order of
// the ids finds the next limit of them sooner. Errors: those of the store.
func IDsOf(view *state.View, c entity.Collection, selects filter.Filter, limit int) (ids []string, ok bool, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	table := items.Columns
	if table.Items() <= scannedItems || !table.Numbered() || !table.Converted() {
		return nil, false, nil
	}
	selected, err := selection.Of(items, selection.Conditions{Filter: selects})
	if err != nil {
		return nil, false, err
	}

	// A scan examines limit * items / count items for a page, and each costs about four times as much as an id.
	set := selected.Set()
	if count := set.Len(); count*count > 4*max(limit, 1)*table.Items() {
		return nil, false, nil
	}
	for n := range set.All() {
		ids = append(ids, table.ID(n))
	}
	slices.Sort(ids)
	return ids, true, nil
}

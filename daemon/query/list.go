package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// scannedItems is the collection size up to which a full scan is as cheap as using the index.
const scannedItems = 1024

// IDsOf returns the sorted ids of all items that match selects. It returns false if the columns are not
// ready, or if a scan in id order would find the next limit matches faster.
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

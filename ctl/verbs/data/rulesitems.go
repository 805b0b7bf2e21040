package data

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// The size of one lookup. It stays within a search's limits of 1,000 results and 64 KiB for the filter.
const (
	maxLookupIDs   = 1000
	maxLookupBytes = 60 << 10
)

// foundItems is the result of looking up items by id.
type foundItems struct {
	attrs map[string]json.RawMessage // by id
	// gaps lists the reasons why items that exist may not have been found.
	gaps []string
}

// missing returns the ids for which no item exists. An incomplete lookup cannot prove that, so the result is then empty.
func (f foundItems) missing(ids []string) []string {
	absent := []string{}
	if len(f.gaps) > 0 {
		return absent
	}

	for _, id := range ids {
		if _, exists := f.attrs[id]; !exists {
			absent = append(absent, id)
		}
	}
	return absent
}

// findItems looks up ids in batches, the way the server finds pinned items. fields selects the attributes, and nil all of them.
func (s itemScope) findItems(ctx context.Context, ids, fields []string) (foundItems, error) {
	found := foundItems{attrs: map[string]json.RawMessage{}}
	for _, filter := range idFilters(ids) {
		page, err := s.Search(ctx, api.SearchRequest{Filter: filter, Fields: fields, Limit: new(uint64(maxLookupIDs)), Rules: api.RulesOff})
		if err != nil {
			return found, err
		}

		for _, item := range page.Results {
			found.attrs[item.ID] = item.Attrs
		}
		if gaps := searchAnswer(page.SearchAnswer).Incomplete(); len(gaps) > 0 {
			found.gaps = gaps
		}
	}
	return found, nil
}

// idFilters returns filters that together match the items with these ids, and that each fit in one lookup.
func idFilters(ids []string) (filters []string) {
	var batch []string
	size := 0
	flush := func() {
		if len(batch) > 0 {
			filters = append(filters, "id:"+strings.Join(batch, "|"))
		}
		batch = nil
		size = 0
	}

	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		quoted, _ := json.Marshal(id) // Strings can always be encoded.
		if len(batch) == maxLookupIDs || size+len(quoted) > maxLookupBytes {
			flush()
		}
		batch = append(batch, string(quoted))
		size += len(quoted) + len("|")
	}
	flush()
	return filters
}

package data_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/testenv"
)

// Filters and sorts have the pending items. Programs wait for the index with a search without words, or with require=complete, so those
// still report it.
func TestFeed_IsDegradedByPendingItemsOnlyIfItNeedsTheirWords(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	d, ctx := newData(t, m), t.Context()
	m.Activate(t, ident.Supported)
	if _, err := d.Write(ctx, write(command.Index{Most: 1})); err != nil {
		t.Fatal(err)
	}

	const items = 1500
	var records []command.Record
	for i := range items {
		records = append(records, command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"shelf":%d,"title":"lamp"}`, i)})
	}
	if _, err := d.Write(ctx, write(records...)); err != nil {
		t.Fatal(err)
	}

	last := filter.Filter{{Attribute: "shelf", Values: []string{fmt.Sprint(items - 1)}}}
	for name, r := range map[string]data.FeedRequest{"filtered": {Filter: last}, "sorted": {Sort: query.Sort{{Attribute: "shelf", Descending: true}}}} {
		r.Collection, r.Limit = "default", 1
		feed, _, err := d.Feed(ctx, r)
		if err != nil || feed.Degraded || len(feed.Results) != 1 || feed.Results[0].ID != fmt.Sprint("i", items-1) {
			t.Errorf("the %s feed is %+v, %v; want the last item, and not degraded", name, feed, err)
		}

		r.Complete = true
		brief, cancel := context.WithTimeout(ctx, 2500*time.Millisecond) // This member appends no index records.
		defer cancel()
		if _, _, err := d.Feed(brief, r); !errors.As(err, new(*query.IndexBehindError)) {
			t.Errorf("the complete %s feed has the error %v, want that the index is behind", name, err)
		}
	}

	if feed, _, err := d.Feed(ctx, data.FeedRequest{Collection: "default", Limit: 1, Like: []string{"i0"}}); err != nil || !feed.Degraded {
		t.Errorf("the feed of similar items is %+v, %v; want it degraded", feed, err)
	}
	if found, _, err := d.Search(ctx, data.SearchRequest{SearchRequest: query.SearchRequest{Collection: "default"}}); err != nil || !found.Degraded {
		t.Errorf("the search without words is %+v, %v; want it degraded", found, err)
	}
}

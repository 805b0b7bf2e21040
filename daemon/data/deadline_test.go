package data_test

import (
	"context"
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/data"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/ops/opstest"
	"github.com/tidaldb/tidal/daemon/query"
)

// searchAndFeed returns the errors of a search and of a feed.
func searchAndFeed(ctx context.Context, d *data.Data, collection string, f filter.Filter) []error {
	_, _, search := d.Search(ctx, data.SearchRequest{SearchRequest: query.SearchRequest{Collection: collection, Limit: 1, Filter: f}})
	_, _, feed := d.Feed(ctx, data.FeedRequest{Collection: collection, Limit: 1, Filter: f})
	return []error{search, feed}
}

func TestData_SearchesAndFeedsEndWithTheirContext(t *testing.T) {
	t.Parallel()
	d := newData(t, opstest.New(t, opstest.Genesis("a"), "a"))
	errLate := errors.New("late")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errLate)
	for _, err := range searchAndFeed(ctx, d, "default", nil) {
		if err == nil || err.Error() != errLate.Error() {
			t.Errorf("a read after its deadline: %v, want %v", err, errLate)
		}
	}
}

func TestView_EndsALoopWithItsContext(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	view := m.Replica().View()
	defer func() { _ = view.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	view.Until(ctx)
	keys := 0
	err := view.Scan(nil, nil, func(_, _ []byte) error {
		keys++
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) || keys != 1 {
		t.Errorf("the scan read %d keys and ended with %v", keys, err)
	}
}

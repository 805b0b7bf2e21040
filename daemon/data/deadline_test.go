package data_test

import (
	"context"
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/data"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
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

func TestData_KeepsNewFiltersFromOlderShards(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	m.Activate(t, ident.CapSearch|ident.CapShards)
	m.PlaceShards(t, 1)
	d := newData(t, m)
	if _, err := d.Write(t.Context(), write(command.Collection{Name: "films", Schema: entity.DefaultCollection().Schema, Sharded: true})); err != nil {
		t.Fatal(err)
	}
	f := filter.Filter{{Attribute: filter.ID, Values: []string{"a"}, Not: true}}
	for _, err := range searchAndFeed(t.Context(), d, "films", f) {
		if _, ok := errors.AsType[*membership.CapabilityMissingError](err); !ok {
			t.Errorf("a sharded collection: %v, want a missing capability", err)
		}
	}
	if err := errors.Join(searchAndFeed(t.Context(), d, "default", f)...); err != nil {
		t.Errorf("a replicated collection: %v", err)
	}
}

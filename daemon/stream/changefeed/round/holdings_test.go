package round

import (
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

func TestHoldings_IgnoresAnOutdatedCheckpoint(t *testing.T) {
	got := Holdings([]Report{
		report("a", 90, Feed{After: "50", State: api.FeedExpired}),
		report("b", 90, Feed{After: "50", Unread: 40}),
		report("lagging", 30, Feed{After: "10", State: api.FeedExpired}),
		{Member: "without the feed", Applied: 5},
	})

	want := []forecast.Feed{{Name: "search", Unread: 40, Holders: []string{"b"}, Expired: []string{"a"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

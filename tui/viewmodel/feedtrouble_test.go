package viewmodel_test

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

func TestBuild_AFeedInTroubleIsNotWell(t *testing.T) {
	t.Parallel()
	one := api.FeedCount{Count: 1, First: "search"}
	for _, c := range []struct {
		feeds           api.FeedSummary
		level, headline string
	}{
		{api.FeedSummary{Feeds: 1}, "OK", "All is well."},
		{api.FeedSummary{Feeds: 1, Expired: one, Failing: one}, "ATTENTION", "The change feed search has expired."},
		{api.FeedSummary{Feeds: 2, Failing: api.FeedCount{Count: 2}}, "ATTENTION", "2 change feeds are failing."},
		{api.FeedSummary{Feeds: 1, Expiring: one}, "ATTENTION", "The change feed search is about to expire."},
	} {
		st := api.Status{
			At: time.Unix(1, 0), Leader: new("a"), Health: api.Health{Level: api.HealthOK}, Quorum: api.Quorum{Voters: 1, Up: 1, Needed: 1},
			Regions: []api.Region{{Name: "a", Role: api.RoleVoter, IsLeader: true, Reachable: true, Ready: new(true), Upkeep: &api.Upkeep{Feeds: &c.feeds}}},
		}
		s := viewmodel.Build(viewmodel.State{}.Add(viewmodel.Sample{At: st.At, Status: &st}), viewmodel.Choices{}, viewmodel.Setting{Now: st.At, Interval: time.Second})
		if s.Level != c.level || s.Headline[0] != c.headline {
			t.Errorf("%+v: %s %q, want %s %q", c.feeds, s.Level, s.Headline[0], c.level, c.headline)
		}
	}
}

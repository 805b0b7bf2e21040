package viewmodel_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// The leader has no contact with any of these learners.
func TestBuild_GoesByTheProgressOfAJoin(t *testing.T) {
	reports := func(phase, condition string) func(*api.Region) {
		return func(r *api.Region) {
			r.CatchUp = &api.CatchUp{Cause: api.CatchUpJoin, Phase: phase, Condition: condition, Done: 42, Total: 100, ETAMS: new(int64(200_000))}
		}
	}

	for name, c := range map[string]struct {
		change     func(*api.Region)
		level, now string
	}{
		"a snapshot":      {reports(api.CatchUpSnapshot, api.CatchUpAdvancing), "JOINING", "snapshot 42%, 3m left"},
		"an install":      {reports(api.CatchUpInstall, api.CatchUpAdvancing), "JOINING", "installing a snapshot"},
		"the log":         {reports(api.CatchUpLog, api.CatchUpAdvancing), "JOINING", "log 42%, 3m left"},
		"a stall":         {reports(api.CatchUpSnapshot, api.CatchUpStalled), "DEGRADED", "snapshot stalled at 42%"},
		"too many writes": {reports(api.CatchUpLog, api.CatchUpFallingBehind), "DEGRADED", "falling further behind"},
	} {
		s := scenes.Status(scenes.Members(4), 0)
		scenes.Join(&s, "eu-west", 60)
		r := scenes.Row(&s, "eu-west")
		r.UptimeMS = new(int64(600_000))
		r.PromotionPending.Reason = api.PendingNoContact
		c.change(r)

		screen := watch([]viewmodel.Sample{at(0, s)}, 0, viewmodel.Choices{})
		if now := row(t, screen, "eu-west").Now; screen.Level != c.level || now != c.now {
			t.Errorf("%s: the cluster is %s with %q, want %s with %q", name, screen.Level, now, c.level, c.now)
		}
	}
}

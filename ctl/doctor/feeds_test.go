package doctor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestExamine_FindsTheTroubleOfFeeds(t *testing.T) {
	t.Parallel()
	summary := &api.FeedSummary{
		Feeds: 4, Expired: api.FeedCount{Count: 1, First: "my index", Cause: "compacted"}, Failing: api.FeedCount{Count: 2, First: "hook", Cause: "HTTP 500"},
		Expiring: api.FeedCount{Count: 1, First: "slow", Cause: "80%"}, LagMS: 600_001, Laggard: "slow", LagAt: new(time.Unix(0, 0)), Unreported: []string{"a"},
	}
	// The leader runs an earlier version, which must not hide what the other member reports.
	status := api.Status{Regions: []api.Region{{Name: "a", IsLeader: true, Upkeep: &api.Upkeep{}}, {Name: "b", Upkeep: &api.Upkeep{Feeds: summary}}}}
	var got strings.Builder
	for _, f := range doctor.Examine(doctor.Input{Status: status}) {
		if strings.HasPrefix(f.Check, "feed_") && f.Fails() {
			_, _ = fmt.Fprintln(&got, f.Check, f.Detail, "|", f.Command)
		}
	}
	want := `feed_expired my index: compacted | tidalctl feeds show 'my index'
feed_failing hook: HTTP 500; and 1 more | tidalctl feeds list
feed_expiring slow: 80% | tidalctl feeds show slow
feed_behind slow as of 1970-01-01T00:00:00Z; since then not reported by a | tidalctl feeds show slow
`
	if got.String() != want {
		t.Errorf("found:\n%swant:\n%s", &got, want)
	}
}

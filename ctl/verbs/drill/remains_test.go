package drill

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/past"
)

func TestRemains_IncludeTheLeaderChange(t *testing.T) {
	for name, tc := range map[string]struct {
		leader string
		age    time.Duration
		want   int
	}{
		"moved":           {"a", time.Hour, 1},
		"not moved":       {"b", time.Hour, 0},
		"long ago":        {"a", 2 * runs.ResumeWithin, 0},
		"earlier release": {"", time.Hour, 0},
	} {
		header := past.Header{StartedAt: time.Now().Add(-tc.age), Endpoints: []string{"http://a"}, Baseline: runbooks.Baseline{Leader: tc.leader}}
		r := remains{journals: []*past.Journal{{Header: header}}, status: &api.Status{ClusterID: "ours", Leader: new("b"), Term: 5, Consistent: true}}
		if got := r.undos(); len(got) != tc.want {
			t.Errorf("%s: the undo commands are %+v, want %d", name, got, tc.want)
		}
	}
}

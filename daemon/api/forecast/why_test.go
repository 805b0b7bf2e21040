package forecast

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestUpgrade_JudgesOnlyTheResponsesOfEarlierReleases(t *testing.T) {
	s := api.Status{Leader: new("a"), BadLinks: []api.BadLink{{From: "b", To: "c", Down: true}}}
	for _, name := range []string{"a", "b", "c"} {
		s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter, Reachable: true})
	}

	for _, tc := range []struct {
		member     string
		forecasted bool
		want       string
	}{
		{"a", false, "remove"},
		{"b", false, "leader links"},
		{"b", true, ""},
	} {
		w := api.Why{Member: tc.member, Forecasted: tc.forecasted}
		w.Questions = []api.Question{{Question: api.WhyLeader, OK: true}, {Question: api.WhyRemove, OK: true}}

		var failed []string
		for _, q := range Upgrade(w, s).Questions {
			if !q.OK {
				failed = append(failed, q.Question)
			}
		}
		if got := strings.Join(failed, " "); got != tc.want {
			t.Errorf("%+v: the answer is no to %q", tc, got)
		}
	}
}

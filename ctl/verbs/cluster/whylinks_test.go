package cluster

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestWithLinks_AgreesWithTheCommands(t *testing.T) {
	s := api.Status{Leader: new("a"), BadLinks: []api.BadLink{{From: "b", To: "c", Down: true}}}
	for _, name := range []string{"a", "b", "c"} {
		s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter, Reachable: true})
	}

	for member, want := range map[string]string{"a": "remove", "b": "leader links"} {
		w := api.Why{Member: member, Questions: []api.Question{{Question: api.WhyLeader, OK: true}, {Question: api.WhyRemove, OK: true}}}
		var failed []string
		for _, q := range withLinks(w, s) {
			if !q.OK {
				failed = append(failed, q.Question)
			}
		}
		if got := strings.Join(failed, " "); got != want {
			t.Errorf("for %s, the answer is no to %q, want %q", member, got, want)
		}
	}
}

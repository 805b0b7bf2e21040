package runbooks

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestBaseline_Changes(t *testing.T) {
	for want, change := range map[string]func(*api.Status){
		"":                                       func(s *api.Status) { s.Term++ },
		"the leader was a and is now b":          func(s *api.Status) { s.Leader = new("b") },
		"b does not respond":                     func(s *api.Status) { s.Regions[1].Reachable = false },
		"b still applies the partition f-1":      func(s *api.Status) { s.Regions[1].Faults = []api.Fault{{ID: "f-1"}} },
		"b was a voter and is now a learner":     func(s *api.Status) { s.Regions[1].Role = api.RoleLearner },
		"b ran version 1.4.2 and now runs 1.5.0": func(s *api.Status) { s.Regions[1].Version = new("1.5.0") },
		"d has joined; b is no longer a member":  func(s *api.Status) { s.Regions[1].Name = "d" },
	} {
		now := sample()
		change(&now)
		if got := strings.Join(baselineOf(sample()).Changes(now), "; "); got != want {
			t.Errorf("the changes are %q, want %q", got, want)
		}
	}
}

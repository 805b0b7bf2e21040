package runbooks

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestCondition_Holds(t *testing.T) {
	for _, tc := range []struct {
		condition string
		change    func(*api.Status)
		want      bool
		seen      string
	}{
		{"healthy", nil, true, "ok, 3 of 3 voters up, can lose 1"},
		{"leader", nil, true, "leader a"},
		{"leader", func(s *api.Status) { s.Consistent = false }, false, "members disagree about the leader"},
		{"leader=a", nil, true, "leader a"},
		{"leader=b", nil, false, "leader a"},
		{"leader!=b", nil, true, "leader a"},
		{"leader!=a", nil, false, "leader a"},
		{"leader!=a", func(s *api.Status) { s.Leader = nil }, false, "no leader, 3 of 3 voters up, can lose 1"},
		{"member=a:leader", nil, true, "a is leader"},
		{"member=b:leader", nil, false, "b is voter"},
		{"member=b:voter", nil, true, "b is voter"},
		{"member=x:removed", nil, true, "x is not a member"},
		{"member=b:boot=7", nil, true, "b has a boot count of 7"},
		{"member=b:boot=8", nil, false, "b has a boot count of 7"},
		{"member=b:boot=7", func(s *api.Status) { s.Regions[1].Reachable = false }, false, "b does not respond"},
		{"member=b:version=1.4.2", nil, true, "b runs version 1.4.2"},
		{"member=b:version=1.4.3", nil, false, "b runs version 1.4.2"},
	} {
		s := sample()
		if tc.change != nil {
			tc.change(&s)
		}
		c, err := ParseCondition(tc.condition)
		if err != nil {
			t.Errorf("%s: %v", tc.condition, err)
			continue
		}
		if got, seen := c.Holds(s); got != tc.want || seen != tc.seen {
			t.Errorf("%s holds: %t, %q; want %t, %q", tc.condition, got, seen, tc.want, tc.seen)
		}
	}
	for _, bad := range []string{"", "sun", "leader=", "leader!=", "member", "member=", "member=:voter", "member=a:king", "member=a:boot=x", "member=a:version="} {
		if _, err := ParseCondition(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestHealthy_CountsOnlyVotersThatAreInTime(t *testing.T) {
	t.Parallel()
	healthy, err := ParseCondition("healthy")
	if err != nil {
		t.Fatal(err)
	}

	// If all voters are late, a restart makes nothing worse, and may be the cure.
	for late, want := range map[int]bool{0: true, 1: false, 3: true} {
		s := scenes.Status(scenes.Members(3), 0)
		scenes.Measure(&s)
		for _, r := range s.Regions[:late] {
			r.Progress.InTime = false
		}
		if got, seen := healthy.Holds(s); got != want {
			t.Errorf("with %d late voters: %t, %s", late, got, seen)
		}
	}
}

func TestRollingRestart_TransfersToAVoterThatIsWell(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Measure(&s)
	scenes.Impede(&s, "b", api.ConditionSlow, api.StageSync, 700)

	steps, err := RollingRestart().Plan(s, Args{Restart: func(api.Region) string { return "true" }})
	if err != nil || steps[2].Command != "tidalctl promote c --yes" {
		t.Errorf("%+v, %v", steps, err)
	}
}

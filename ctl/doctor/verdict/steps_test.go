package verdict_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestNext_NamesEachMemberAndItsCure(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ b, c, action, first string }{
		{"timeout", "timeout", "Restart b, c, or repair the network", "b"},
		{"refused", "refused", "Start tidald on b, c", "b"},
		{"timeout", "refused", "Start tidald on c. Restart b, or repair the network", "c"},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		scenes.Lose(&s, "b", c.b, 0)
		scenes.Lose(&s, "c", c.c, 0)

		next := verdict.OfStatus(s).Next
		if next.Action != c.action || next.Command != "tidalctl members restart "+c.first {
			t.Errorf("b fails with %s, and c with %s: got %+v", c.b, c.c, next)
		}
	}
}

func TestSteps_BeginWithTheQuickestEndOfAnOutage(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c", "d", "e"}, 0)
	scenes.Lose(&s, "b", "refused", 0)
	for _, name := range []string{"c", "d"} {
		r := scenes.Row(&s, name)
		r.Quarantine = &api.Quarantine{Cause: "log_write", EndsWith: api.EndsWithReopen}
		r.Ready, r.Up, r.Takes = new(false), new(false), &api.Takes{}
		scenes.Because(&s, api.HealthCritical, api.ReasonQuarantined, name, "")
	}
	s.Leader, s.Quorum.Up, s.Quorum.Spare = nil, 2, 0

	steps := verdict.OfStatus(s).Steps
	if len(steps) != 2 || steps[0].Brief() != "Start tidald on b: writes resume" || steps[1].Code != "disk_failed" {
		t.Errorf("the steps are %+v", steps)
	}
}

func TestNext_PutsADeadVoterBeforeOneThatCrashedEarlier(t *testing.T) {
	t.Parallel()
	for _, ago := range []time.Duration{10 * time.Second, 2 * time.Minute, 2 * time.Hour} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		scenes.Row(&s, "b").Progress = &api.MemberProgress{Restarts: 3}
		scenes.Lose(&s, "c", "refused", 0)
		scenes.Row(&s, "c").LastSeen = new(s.At.Add(-ago))

		v := verdict.OfStatus(s)
		if !slices.Equal(v.Next.Members, []string{"c"}) || len(v.Steps) != 2 {
			t.Errorf("c went down %s ago: the steps are %+v", ago, v.Steps)
		}
	}
}

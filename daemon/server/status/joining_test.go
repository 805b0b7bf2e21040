package status

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// joinOf returns the status of a leader that writes 100 entries a second, and of a member that last heard from it eight seconds ago.
func joinOf(role string, c *api.CatchUp) api.Status {
	leader := with(says("1", "a", "1", 7, 9000, 0), func(a *api.LocalStatus, _ *api.GroupStatus) {
		a.EntriesPerSecond = new(100.0)
		if role == api.RoleLearner {
			a.Pending = map[string]api.Pending{"2": {Reason: api.PendingNoContact}}
		}
	})

	joiner := says("2", "b", "1", 7, 1000, 8*time.Second)
	joiner.Member.Role = role
	joiner.Local.CatchUp = c
	return aggregate("a", []Report{leader, joiner}, testNow)
}

func TestAggregate_GoesByTheProgressOfAJoin(t *testing.T) {
	applies := func(rate float64, condition string) *api.CatchUp {
		return &api.CatchUp{Cause: api.CatchUpJoin, Phase: api.CatchUpLog, Condition: condition, Rate: rate}
	}
	for name, c := range map[string]struct {
		report  *api.CatchUp
		pending string
		cutOff  bool
	}{
		"it gains":           {applies(300, api.CatchUpAdvancing), api.PendingBehind, false},
		"it only thinks so":  {applies(80, api.CatchUpAdvancing), api.PendingFallingBehind, true},
		"it has stalled":     {applies(300, api.CatchUpStalled), api.PendingNoContact, true},
		"an earlier version": {nil, api.PendingNoContact, true},
	} {
		learner := joinOf(api.RoleLearner, c.report).Regions[1]
		if learner.PromotionPending.Reason != c.pending || learner.Partitioned != c.cutOff {
			t.Errorf("%s: the learner is pending for %s, cut off: %t", name, learner.PromotionPending.Reason, learner.Partitioned)
		}
		if got := joinOf(api.RoleNonVoter, c.report).Health.Has(api.ReasonPartitioned); got != c.cutOff {
			t.Errorf("%s: the non-voter is cut off: %t", name, got)
		}
		if !joinOf(api.RoleVoter, c.report).Health.Has(api.ReasonPartitioned) {
			t.Errorf("%s: the voter is not cut off", name)
		}
	}

	got := joinOf(api.RoleLearner, applies(300, api.CatchUpAdvancing)).Regions[1].CatchUp
	if got.Left() != 8000 || *got.ETAMS != 40_000 {
		t.Errorf("%d entries and %d ms are left, want 8000 and 40000", got.Left(), *got.ETAMS)
	}
}

func TestAggregate_GivesAReopenedReplicaTimeToFindItsLeader(t *testing.T) {
	for idleMS, wantCutOff := range map[int64]bool{50: false, 6000: true} {
		reopened := with(says("2", "b", "1", 7, 9000, 0), func(a *api.LocalStatus, g *api.GroupStatus) {
			a.UptimeMS = time.Hour.Milliseconds()
			a.CatchUp = &api.CatchUp{Cause: api.CatchUpReseed, Phase: api.CatchUpLog, Condition: api.CatchUpFollowing, IdleMS: idleMS}
			g.Leader = nil
			g.LeaderAgeMS = nil
		})

		s := aggregate("a", []Report{says("1", "a", "1", 7, 9000, 0), reopened}, testNow)
		if got := s.Health.Has(api.ReasonPartitioned); got != wantCutOff {
			t.Errorf("%d ms after the install, partitioned = %t, want %t", idleMS, got, wantCutOff)
		}
	}
}

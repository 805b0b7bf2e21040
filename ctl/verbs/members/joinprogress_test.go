package members

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestJoinProgress_GoesByNumbers(t *testing.T) {
	t.Parallel()
	waiting := func(text string) api.LocalStatus {
		return api.LocalStatus{Phase: api.PhaseJoining, Checks: []api.ReadyCheck{{}, {Detail: text}}}
	}
	receiving := func(bytes int64) api.LocalStatus {
		return api.LocalStatus{Phase: api.PhaseJoining, ID: "4", Groups: []api.GroupStatus{{Install: &api.Install{Bytes: bytes, Total: 1 << 30}}}}
	}
	following := func(applied, last uint64) api.LocalStatus {
		return api.LocalStatus{Phase: api.PhaseServing, ID: "4", Groups: []api.GroupStatus{{AppliedIndex: applied, LeaderLast: &last}}}
	}

	var p joinProgress
	for i, step := range []struct {
		status api.LocalStatus
		moved  bool
	}{
		{waiting("db1 does not respond"), false},
		{waiting("db2 does not respond"), false},
		{receiving(0), true},
		{receiving(1000), true},
		{receiving(1000), false},
		{following(100, 900), true},
		{following(500, 1000), true},
		{following(600, 2000), false},
		{following(2100, 2100), true},
		{following(2200, 2200), false},
	} {
		if moved := p.advance(step.status); moved != step.moved {
			t.Errorf("step %d: moved is %t, want %t", i, moved, step.moved)
		}
	}
}

func TestSteadyPhase_StaysInThePromotionUnderWrites(t *testing.T) {
	t.Parallel()
	var steady steadyPhase
	for i, step := range []struct {
		lag  uint64
		want string
	}{
		{5, "3/4 catch up"},
		{0, joinPromote},
		{5, joinPromote},
		{api.BehindEntries + 1, "3/4 catch up"},
		{5, "3/4 catch up"},
	} {
		learner := api.GroupStatus{Role: api.RoleLearner, AppliedIndex: 100, LeaderLast: new(100 + step.lag)}
		s := api.LocalStatus{Phase: api.PhaseServing, ID: "4", Groups: []api.GroupStatus{learner}}
		if got := steady.of(s, joinStep(s)).Phase; got != step.want {
			t.Errorf("step %d, %d entries behind: the phase is %q, want %q", i, step.lag, got, step.want)
		}
	}
}

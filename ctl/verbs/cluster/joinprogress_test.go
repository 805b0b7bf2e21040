package cluster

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

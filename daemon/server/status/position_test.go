package status

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

func TestInstallStallMS_CountsOnlyTheReplacementOfTheData(t *testing.T) {
	t.Parallel()
	var catchUp progress.CatchUp
	start := time.Now()

	for _, step := range []struct {
		name   string
		at     time.Duration
		phase  lifecycle.ReseedPhase
		wantMS int64
	}{
		{"the snapshot has arrived", 0, lifecycle.PhasePermit, 0},
		{"the leader withholds its permit", 10 * time.Minute, lifecycle.PhasePermit, 0},
		{"the install begins", 11 * time.Minute, lifecycle.PhaseInstall, 0},
		{"it takes a usual time", 11*time.Minute + 30*time.Second, lifecycle.PhaseInstall, 0},
		{"it has stalled", 13 * time.Minute, lifecycle.PhaseInstall, 120_000},
	} {
		data := &lifecycle.Status{
			Closed:  step.phase == lifecycle.PhaseInstall,
			Reseed:  &lifecycle.ReseedStatus{Phase: step.phase},
			Install: &lifecycle.InstallStatus{Bytes: 1024, Total: 1024},
		}
		now := start.Add(step.at)
		position := positionOf(member.Status{Data: data}, api.MemberProgress{}, catchUp.Phase(), now)
		if got := installStallMS(data, catchUp.Observe(now, position, 0)); got != step.wantMS {
			t.Errorf("%s: stalled for %d ms, want %d", step.name, got, step.wantMS)
		}
	}
}

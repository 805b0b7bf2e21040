package verdict_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestNext_LeavesADrainedMemberToItsOwner(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		voters, down, cause string
		ago                 time.Duration
		wantText            string
	}{
		"just stopped":         {"a b c", "c", "refused", time.Second, "c is down and drained by ann (patching)."},
		"stopped for hours":    {"a b c", "c", "refused", 2 * time.Hour, "c is down and drained by ann (patching)."},
		"rebooting":            {"a b c", "c", "timeout", 2 * time.Minute, "c is down and drained by ann (patching)."},
		"beside a dead member": {"a b c d e", "c d", "refused", 2 * time.Minute, "Start tidald on d."},
		"in an outage":         {"a b c", "b c", "refused", 2 * time.Minute, "Start tidald on b, c"},
	} {
		s := scenes.Status(strings.Fields(tc.voters), 0)
		s.Drains = []api.Drain{{Member: "c", By: "ann", Reason: "patching", ExpiresAt: s.At.Add(time.Hour)}}
		for _, member := range strings.Fields(tc.down) {
			scenes.Lose(&s, member, tc.cause, 0)
			scenes.Row(&s, member).LastSeen = new(s.At.Add(-tc.ago))
		}

		v := verdict.OfStatus(s)
		if !strings.HasPrefix(v.Next.Text, tc.wantText) || len(v.Steps) != 1 {
			t.Errorf("%s: the advice is %+v, want only %q", name, v.Steps, tc.wantText)
		}
	}
}

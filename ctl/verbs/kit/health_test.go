package kit

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// A member that drains fails its readiness probe on purpose, so the cause must come before the effect.
func TestStateOf_AMemberThatDrainsIsStopping(t *testing.T) {
	for _, tc := range []struct {
		reachable, draining bool
		want                string
	}{
		{reachable: true, draining: true, want: "stopping"},
		{reachable: true, draining: false, want: "not-ready"},
		{reachable: false, draining: true, want: "down"},
	} {
		member := api.Region{Name: "db2", Reachable: tc.reachable}
		member.Ready = new(false)
		member.Progress = &api.MemberProgress{Draining: tc.draining}

		if got := StateOf(member, nil); got != tc.want {
			t.Errorf("%+v: the state is %q", tc, got)
		}
	}
}

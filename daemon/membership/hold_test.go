package membership

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/ident"
)

func TestHold_KeepsTheWayBackOpen(t *testing.T) {
	t.Parallel()
	const (
		from010 = ident.CapSearch | ident.CapInteractions | ident.CapBulk
		from020 = from010 | ident.CapErasure | ident.CapFinding
		holds   = ident.Supported | ident.CapHold
	)
	for _, tc := range []struct {
		name          string
		active, other ident.Capabilities
		due           ident.Capabilities
		manageHeld    bool // a request for the capability manage, which 0.1.0 lacks, is refused
	}{
		{name: "no member holds", active: from020, other: ident.Supported, due: ident.Eager &^ from020},
		{name: "from 0.2.0", active: from020, other: holds},
		{name: "from 0.1.0", active: from010 | ident.CapShards, other: holds, manageHeld: true},
		{name: "a new cluster", other: holds, due: from020},
		{name: "finalized", active: ident.Eager, other: holds},
	} {
		t.Run(tc.name, func(t *testing.T) {
			v := View{Activated: tc.active, Eager: ident.Eager, Roster: Roster{Members: []Member{
				{ID: 1, Name: "a", Role: RoleVoter, BootEpoch: 1, Capabilities: ident.Supported},
				{ID: 2, Name: "b", Role: RoleVoter, BootEpoch: 1, Capabilities: tc.other},
			}}}
			if got := v.Due(); got != tc.due {
				t.Errorf("due are %q, want %q", got, tc.due)
			}
			_, err := v.Activate(ident.CapManage)
			missing, refused := errors.AsType[*CapabilityMissingError](err)
			if refused != tc.manageHeld || refused && (!missing.Held || missing.Problem().Retryable) {
				t.Errorf("activating manage: %v; want it held back, and no retry: %t", err, tc.manageHeld)
			}

			record, err := v.Finalize()
			if after := tc.active | record.Features; err != nil || !after.Has(ident.Eager) || v.Roster.Held(after) != 0 {
				t.Errorf("finalizing activates %q, after which %q are held back: %v", record.Features, v.Roster.Held(after), err)
			}
			v.Roster.Members[0].Capabilities = ident.CapBase | from010
			if _, err := v.Finalize(); (err == nil) != (tc.active == ident.Eager) {
				t.Errorf("finalizing beside a member of 0.1.0: %v", err)
			}
		})
	}
}

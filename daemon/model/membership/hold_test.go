package membership

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestHold_AllowsADowngradeToTheLastRelease(t *testing.T) {
	t.Parallel()
	const (
		from010 = ident.CapSearch | ident.CapInteractions | ident.CapBulk
		holds   = ident.Supported | ident.CapHold
	)
	for _, tc := range []struct {
		name          string
		active, other ident.Capabilities
		due           ident.Capabilities
		isHeld        bool
	}{
		{name: "no member holds", active: from010, other: ident.Supported, due: ident.Eager &^ from010},
		{name: "a new cluster", other: holds, due: ident.Baseline, isHeld: true},
		{name: "from 0.1.0", active: from010 | ident.CapShards, other: holds, due: ident.Baseline &^ from010, isHeld: true},
		{name: "from the last release", active: ident.Baseline, other: holds, isHeld: true},
		{name: "finalized", active: ident.Eager, other: holds},
	} {
		t.Run(tc.name, func(t *testing.T) {
			v := View{Activated: tc.active, Eager: ident.Eager, Roster: Roster{Members: []Member{
				{ID: 1, Name: "a", Role: RoleVoter, BootEpoch: 1, Capabilities: ident.Supported},
				{ID: 2, Name: "b", Role: RoleVoter, BootEpoch: 1, Capabilities: tc.other},
			}}}
			if got := v.Roster.Due(v.Eager, v.Activated); got != tc.due {
				t.Errorf("due are %q, want %q", got, tc.due)
			}
			if _, err := v.Activate(ident.CapManage); err != nil {
				t.Errorf("activating manage, which the last release supports: %v", err)
			}
			_, err := v.Activate(ident.CapDated)
			missing, refused := errors.AsType[*CapabilityMissingError](err)
			if refused != tc.isHeld || refused && (!missing.Held || missing.Problem().Retryable) {
				t.Errorf("activating dated: %v; want it held back, and no retry: %t", err, tc.isHeld)
			}

			record, err := v.Finalize()
			if after := tc.active | record.Features; err != nil || !after.Has(ident.Eager) || v.Roster.Held(after) != 0 {
				t.Errorf("finalizing activates %q, after which %q are held back: %v", record.Features, v.Roster.Held(after), err)
			}
			v.Roster.Members[0].Capabilities = ident.Required
			if _, err := v.Finalize(); (err == nil) != (tc.active == ident.Eager) {
				t.Errorf("finalizing beside a member of the last release: %v", err)
			}
		})
	}
}

func TestHold_EndsOnlyWhenTheUpgradeIsFinalized(t *testing.T) {
	t.Parallel()
	v := View{Activated: ident.Baseline, Eager: ident.Eager, Roster: Roster{Version: 1}, Seen: map[ident.MemberID]Seen{}}
	for id := ident.MemberID(1); id <= 3; id++ {
		v.Roster.Members = append(v.Roster.Members, Member{ID: id, Role: RoleVoter, BootEpoch: 1, Capabilities: ident.CapBase})
		v.Seen[id] = Seen{Said: &Said{BootEpoch: 2, Capabilities: ident.Supported}}
	}
	// settle does the leader's duties, and returns how many members the roster then marks.
	settle := func() (marked int) {
		for record := v.Duty(); !record.Empty(); record = v.Duty() {
			if record.Features != 0 {
				t.Fatalf("the leader activates %s", record.Features)
			}
			v.Roster = record.Roster
		}
		for _, m := range v.Roster.Members {
			if m.Capabilities.Has(ident.CapHold) {
				marked++
			}
		}
		return marked
	}
	v.Seen[2].Said.Capabilities |= ident.CapHold
	v.Seen[3].Said.Capabilities |= ident.CapHold
	settle()
	v.Seen[2].Said.Capabilities = ident.Supported
	v.Roster.Members = v.Roster.Members[:2]
	if marked := settle(); marked != 2 {
		t.Errorf("after one holder has restarted without the setting and the other was removed, %d of 2 members hold", marked)
	}

	v.Activated = ident.Eager
	v.Seen[2].Said.Capabilities |= ident.CapHold
	if marked := settle(); marked != 1 {
		t.Errorf("after the upgrade, %d members would hold the next one back, want only the one with the setting", marked)
	}
}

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
		from030 = from020 | ident.CapNotes | ident.CapCatalog
		from040 = from030 | ident.CapApplied | ident.CapChanges | ident.CapLasting
		from050 = from040 | ident.CapOnce | ident.CapWork | ident.CapTitles | ident.CapGroups
		from060 = from050 | ident.CapAnalyses | ident.CapProse | ident.CapSecrets
		from070 = from060 | ident.CapRanking
		from080 = from070 | ident.CapDrains | ident.CapPurge | ident.CapRepeats | ident.CapBrowsing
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
		{name: "a new cluster", other: holds, due: from080},
		{name: "from 0.3.0", active: from030, other: holds},
		{name: "from 0.4.0", active: from040, other: holds},
		{name: "from 0.5.0", active: from050, other: holds},
		{name: "from 0.6.0", active: from060, other: holds},
		{name: "from 0.7.0", active: from070, other: holds},
		{name: "from 0.8.0", active: from080, other: holds},
		{name: "from a build between two releases", active: from040 | ident.CapOnce | ident.CapWork, other: holds},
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

func TestHold_EndsOnlyWhenTheUpgradeIsFinalized(t *testing.T) {
	t.Parallel()
	v := View{Activated: ident.Eager &^ ident.CapAnalyses, Eager: ident.Eager, Roster: Roster{Version: 1}, Seen: map[ident.MemberID]Seen{}}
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

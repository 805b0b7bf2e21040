package members

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The capabilities of members that hold upgrades.
var (
	lastVersion = (ident.Required | ident.CapHold).Names()
	thisVersion = (ident.Supported | ident.CapHold).Names()
	nextVersion = append(slices.Clone(thisVersion), "future")
)

// The capabilities of a cluster, as its newest member reports them.
var (
	heldAtLast      = api.Upgrade{Active: ident.Baseline.Names(), Waiting: (ident.Eager &^ ident.Baseline).Names()}
	finalized       = api.Upgrade{Active: ident.Eager.Names()}
	heldAtThis      = api.Upgrade{Active: ident.Eager.Names(), Waiting: []string{"future"}}
	finalizedAtNext = api.Upgrade{Active: append(ident.Eager.Names(), "future")}
)

// upgrading returns s with these capabilities, one list for each member.
func upgrading(s scaleState, upgrade api.Upgrade, versions ...[]string) scaleState {
	s.upgrade = upgrade
	for i, capabilities := range versions {
		s.Regions[i].Capabilities, s.Regions[i].Version = capabilities, new("dev")
	}
	return s
}

func TestScaleGoal_FinalizesOnlyAnUpgradeThatHasSucceeded(t *testing.T) {
	t.Parallel()
	after := scaleGoal{sets: []memberSet{{"db", 3, true}}, sameVersion: true}
	before, plain := after, after
	before.prepare = true
	plain.sameVersion = false

	for _, c := range []struct {
		name  string
		goal  scaleGoal
		state scaleState
		want  string // the first step
	}{
		{"all members are upgraded", after, upgrading(statusOf(), heldAtLast, thisVersion, thisVersion, thisVersion), "finalize"},
		{"nothing is pending", after, upgrading(statusOf(), finalized, thisVersion, thisVersion, thisVersion), ""},
		{"the rollout is under way", after, upgrading(statusOf(), heldAtLast, lastVersion, thisVersion, thisVersion), "wait db-0"},
		{"the rollout has not begun", after, upgrading(statusOf(), api.Upgrade{Active: heldAtLast.Active}, lastVersion, lastVersion, lastVersion), "wait db-0"},
		{"a downgrade has not begun", after, upgrading(statusOf(), heldAtThis, nextVersion, nextVersion, nextVersion), "wait db-0"},
		{"a surplus member remains", after, upgrading(statusOf("db-3:non_voter"), heldAtLast, thisVersion, thisVersion, thisVersion, thisVersion), "wait db-3"},
		{"a member elsewhere is old", after, upgrading(statusOf("edge:non_voter"), heldAtLast, thisVersion, thisVersion, thisVersion, lastVersion), ""},
		{"before a change", before, upgrading(statusOf(), heldAtLast, thisVersion, thisVersion, thisVersion), ""},
		{"without the flag", plain, upgrading(statusOf(), heldAtLast, thisVersion, thisVersion, thisVersion), ""},
	} {
		got := ""
		if steps := c.goal.steps(c.state); len(steps) > 0 {
			got = strings.TrimSpace(steps[0].Action + " " + steps[0].Member)
		}
		if got != c.want {
			t.Errorf("%s: the first step is %q, want %q", c.name, got, c.want)
		}
	}
}

func TestScaleGoal_RefusesAVersionThatCannotTakePart(t *testing.T) {
	t.Parallel()
	upgrade := scaleGoal{prepare: true, sameVersion: true}
	rollback := scaleGoal{prepare: true, sameVersion: true, anyHealth: true}
	neverFinalized := api.Upgrade{Active: (ident.Baseline &^ ident.CapRepeats).Names()}

	for _, c := range []struct {
		name  string
		goal  scaleGoal
		state scaleState
		want  string
	}{
		{"an upgrade", upgrade, upgrading(statusOf(), heldAtLast, lastVersion, lastVersion, lastVersion), ""},
		{"a rollback of a held upgrade", rollback, upgrading(statusOf(), heldAtThis, nextVersion, nextVersion, nextVersion), ""},
		{"a rollback of a finalized upgrade", rollback, upgrading(statusOf(), finalizedAtNext, nextVersion, nextVersion, nextVersion), "lacks (future)"},
		{"an upgrade to an older image", upgrade, upgrading(statusOf(), finalizedAtNext, nextVersion, nextVersion, nextVersion), "lacks (future)"},
		{"the previous upgrade is still held", upgrade, upgrading(statusOf(), neverFinalized, lastVersion, lastVersion, lastVersion), "never finalized"},
	} {
		err := c.goal.checkVersion(c.state)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

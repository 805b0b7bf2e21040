package membership

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// A missing capability is retryable, and says so, unless a member needs an upgrade.
func TestRoster_MissingIsRetryableUnlessAMemberIsOlder(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		member    Member
		retryable bool
	}{
		{"not activated yet", Member{BootEpoch: 1, Capabilities: ident.Supported}, true},
		{"the last release", Member{BootEpoch: 1, Capabilities: ident.Required}, false},
	} {
		tc.member.Name, tc.member.Role = "n1", RoleVoter
		p := Roster{Members: []Member{tc.member}}.Missing(ident.CapDated, 0).Problem()
		if p.Retryable != tc.retryable || strings.Contains(p.Detail, "try again") != tc.retryable || (p.RetryAfterMS > 0) != tc.retryable {
			t.Errorf("%s: %+v, want retryable %t", tc.name, p, tc.retryable)
		}
	}
}

// After all members were stopped to skip releases, one that is still down is listed with its old capabilities.
func TestRoster_OldCapabilitiesOfAnAbsentMemberBlockOnlyNewOnes(t *testing.T) {
	t.Parallel()
	v := View{Activated: ident.CapSearch, Eager: ident.Eager, Roster: Roster{Members: []Member{
		{ID: 1, Name: "a", Role: RoleVoter, BootEpoch: 2, Capabilities: ident.Supported},
		{ID: 2, Name: "b", Role: RoleVoter, BootEpoch: 1, Capabilities: ident.CapBase | ident.CapSearch},
	}}}
	if got, want := v.Duty().Features, ident.Baseline&^ident.CapSearch; got != want {
		t.Errorf("the leader activates %q, want %q", got, want)
	}
	if record, err := v.Activate(ident.CapManage); err != nil || record.Features != ident.CapManage {
		t.Errorf("the first use of manage activates %q: %v", record.Features, err)
	}
	if _, err := v.Finalize(); err == nil {
		t.Error("the upgrade is finalized, although b may return with the last release")
	}
}

func TestView_JoinRefusesAnOlderRelease(t *testing.T) {
	t.Parallel()
	old := candidate("n4", 9)
	old.Capabilities &^= ident.CapDrains
	if _, _, err := testView(3).Join(old); err == nil || !strings.Contains(err.Error(), "only 0.8.0 or later") {
		t.Errorf("got %v, want a refusal that names the required version", err)
	}
}

package membership

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/ident"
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
		{"not reported yet", Member{Capabilities: ident.CapBase}, true},
		{"an older binary", Member{BootEpoch: 1, Capabilities: ident.CapBase}, false},
		{"an older binary in the genesis record", Member{Capabilities: ident.CapBase | ident.CapEvents}, false},
	} {
		tc.member.Name, tc.member.Role = "n1", RoleVoter
		p := Roster{Members: []Member{tc.member}}.Missing(ident.CapSearch, 0).Problem()
		if p.Retryable != tc.retryable || strings.Contains(p.Detail, "try again") != tc.retryable || (p.RetryAfterMS > 0) != tc.retryable {
			t.Errorf("%s: %+v, want retryable %t", tc.name, p, tc.retryable)
		}
	}
}

package status

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The last release takes some newer records for damage, and then reports a reseed that never ends.
func TestAggregate_AQuarantinedMemberThatIsTooOldNeedsAnUpgrade(t *testing.T) {
	for _, c := range []struct {
		name              string
		active, supported ident.Capabilities
		wantEnd           string
	}{
		{"an old member after the upgrade", ident.Eager, ident.Required, api.EndsWithUpgrade},
		{"an old member during the upgrade", ident.Baseline, ident.Required, api.EndsWithReseed},
		{"a new member", ident.Eager, ident.Supported, api.EndsWithReseed},
	} {
		leader := says("1", "a", "1", 7, 9, 0)
		leader.Local.Upgrade = &api.Upgrade{Active: c.active.Names()}
		damaged := with(says("2", "b", "1", 7, 9, 0), func(a *api.LocalStatus, g *api.GroupStatus) {
			a.Capabilities = c.supported.Names()
			g.Quarantine = &api.Quarantine{Cause: "state_error", EndsWith: api.EndsWithReseed}
			g.ReseedRequired = true
		})

		row := aggregate("a", []Report{leader, damaged}, testNow).Regions[1]
		if row.Quarantine.EndsWith != c.wantEnd || row.ReseedRequired != (c.wantEnd == api.EndsWithReseed) {
			t.Errorf("%s: the quarantine is %+v, reseed required: %t; want it to end with %s", c.name, row.Quarantine, row.ReseedRequired, c.wantEnd)
		}
	}
}

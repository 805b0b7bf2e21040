package members

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestDemotion_OfTheLastDeclaredVoterRecommendsClusterID(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, verb, roleOfB, configured string
		want                            bool
	}{
		{"the last one", "demote", api.RoleNonVoter, "", true},
		{"another one remains", "demote", api.RoleVoter, "", false},
		{"it is set", "demote", api.RoleNonVoter, "c1", false},
		{"a promotion", "promote", api.RoleNonVoter, "", false},
	} {
		declared := &api.Identity{Declared: true, Configured: tc.configured}
		s := &api.Status{ClusterID: "c1", Regions: []api.Region{
			{Name: "a", Role: api.RoleVoter, Identity: declared},
			{Name: "b", Role: tc.roleOfB, Identity: declared},
			{Name: "joined", Role: api.RoleVoter, Identity: &api.Identity{}},
		}}
		notes := memberChangeDocument(api.MemberChanged{OK: true, Verb: tc.verb, Name: "a"}, false, client.Source{}, s).View(false).Notes
		if got := strings.Contains(strings.Join(notes, "\n"), "set cluster_id: c1"); got != tc.want {
			t.Errorf("%s: notes %q, want the advice: %t", tc.name, notes, tc.want)
		}
	}
}

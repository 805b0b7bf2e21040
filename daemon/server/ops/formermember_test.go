package ops

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member"
)

func TestCanReceive_OnlyACurrentMemberOfTheSameCluster(t *testing.T) {
	self := member.Status{ID: 3, Cluster: ident.ClusterID{1}}
	for name, tc := range map[string]struct {
		change func(*api.LocalStatus)
		want   bool
	}{
		"a current member":     {func(*api.LocalStatus) {}, true},
		"a restored cluster":   {func(s *api.LocalStatus) { s.ClusterID = ident.ClusterID{2}.String() }, false},
		"no leader":            {func(s *api.LocalStatus) { s.Groups[0].Leader = nil }, false},
		"another removed disk": {func(s *api.LocalStatus) { s.Groups = nil }, false},
		"the lost history":     {func(s *api.LocalStatus) { s.Roster.Members = []api.Member{{ID: self.ID.String()}} }, false},
	} {
		other := api.LocalStatus{ClusterID: self.Cluster.String(), Groups: []api.GroupStatus{{Leader: new("1")}}, Roster: &api.Roster{}}
		tc.change(&other)
		if got := canReceive(other, self); got != tc.want {
			t.Errorf("%s: canReceive = %t, want %t", name, got, tc.want)
		}
	}
}

package members

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestCopiesAfter_WarnsOnlyIfCopiesAreLost(t *testing.T) {
	t.Parallel()
	cluster := func(roleOfC string, holders ...string) *api.Status {
		s := &api.Status{Regions: []api.Region{{Name: "a", Role: api.RoleVoter}, {Name: "b", Role: api.RoleVoter}, {Name: "c", Role: roleOfC}}}
		for _, name := range holders {
			s.Shards = append(s.Shards, api.Shard{Copies: []api.ShardCopy{{Member: "a"}, {Member: name}}})
		}
		return s
	}
	moving := cluster(api.RoleVoter, "b", "c")
	moving.Shards[0].Copies = append(moving.Shards[0].Copies, api.ShardCopy{Member: "c", State: api.CopyFetching})

	for name, c := range map[string]struct {
		status      *api.Status
		hold, warns bool
	}{
		"no member takes over":         {cluster(api.RoleNonVoter, "b"), false, true},
		"it keeps its copies":          {cluster(api.RoleNonVoter, "b"), true, false},
		"a voter takes over":           {cluster(api.RoleVoter, "b"), false, false},
		"a non-voter holds shards too": {cluster(api.RoleNonVoter, "b", "c"), false, false},
		"a copy is moving already":     {moving, false, false},
		"there are no shards":          {cluster(api.RoleNonVoter), false, false},
		"the status is not known":      {nil, false, false},
	} {
		if got := copiesAfter(c.status, "demote", "b", c.hold); (got != "") != c.warns || c.warns && !strings.Contains(got, "from 2 to 1") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestShardsToMove_WarnsWhileTheMemberHoldsReplicas(t *testing.T) {
	t.Parallel()
	on := func(member string) api.Shard { return api.Shard{Copies: []api.ShardCopy{{Member: member}}} }
	s := &api.Status{Shards: []api.Shard{on("a"), on("b"), on("b")}}

	if got := strings.Join(shardsToMove(s, "b"), ""); !strings.Contains(got, "b holds 2 shard replicas") {
		t.Errorf("the warning for b is %q", got)
	}
	if got := shardsToMove(s, "c"); got != nil {
		t.Errorf("c holds no replica, but gets %q", got)
	}
}

package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestNext_MissingShards(t *testing.T) {
	t.Parallel()
	ready := api.ShardCopy{Member: "us-east", State: api.CopyReady}
	down := api.ShardCopy{Member: "us-west", State: api.CopyUnreachable}
	removed := api.ShardCopy{Member: "member 3", State: api.CopyUnreachable}
	for name, tc := range map[string]struct {
		first, second []api.ShardCopy
		want          string
	}{
		"its members were removed":     {[]api.ShardCopy{ready, removed}, []api.ShardCopy{removed}, "tidalctl shards reset 2"},
		"one of its members is down":   {[]api.ShardCopy{ready}, []api.ShardCopy{removed, down}, "tidalctl shards"},
		"another shard may come back":  {[]api.ShardCopy{removed}, []api.ShardCopy{down}, "tidalctl shards"},
		"it is being rebuilt from log": {[]api.ShardCopy{ready}, []api.ShardCopy{removed, {Member: "us-east", State: api.CopyMissing}}, "tidalctl shards"},
	} {
		got := OfStatus(api.Status{
			ClusterID: "c", Leader: new("us-east"),
			Regions: []api.Region{{Name: "us-east", Role: api.RoleVoter, Reachable: true}, {Name: "us-west", Role: api.RoleVoter, Reachable: !slices.Contains(tc.second, down)}},
			Health:  api.Health{Level: api.HealthCritical, Reasons: []api.Reason{{Code: "shard_unavailable"}}},
			Shards:  []api.Shard{{Shard: 1, Copies: tc.first}, {Shard: 2, Copies: tc.second}},
		}).Next
		if got.Command != tc.want {
			t.Errorf("%s: the advice is %+v, want %s", name, got, tc.want)
		}
	}
}

func TestNext_ResetsNoShardThatReturns(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*api.Status)
		reset  bool
	}{
		"it is lost":                {func(*api.Status) {}, true},
		"the log has it":            {func(s *api.Status) { s.Shards[0].InLog = true }, false},
		"there is no leader":        {func(s *api.Status) { s.Leader = nil }, false},
		"its member is reseeded":    {func(s *api.Status) { s.Regions[1].ReseedRequired = true }, false},
		"its member is quarantined": {func(s *api.Status) { s.Regions[1].Quarantine = &api.Quarantine{EndsWith: api.EndsWithReseed} }, false},
		"its member is behind": {func(s *api.Status) {
			s.Health.Reasons = append(s.Health.Reasons, api.Reason{Code: api.ReasonBehind, Member: "b"})
		}, false},
	} {
		voter := func(name string) api.Region {
			return api.Region{Name: name, Role: api.RoleVoter, Reachable: true, UptimeMS: new(time.Hour.Milliseconds())}
		}
		s := api.Status{
			ClusterID: "c", Leader: new("a"), Regions: []api.Region{voter("a"), voter("b")},
			Health: api.Health{Level: api.HealthCritical, Reasons: []api.Reason{{Code: api.ReasonNoCopy}}},
			Shards: []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "b", State: api.CopyMissing}}}},
		}
		tc.change(&s)

		if next := OfStatus(s).Next; (next.Command == "tidalctl shards reset 1") != tc.reset {
			t.Errorf("%s: the advice is %+v", name, next)
		}
	}
}

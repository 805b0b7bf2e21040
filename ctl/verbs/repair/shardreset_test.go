package repair

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestHeldBy_NamesOnlyMembersThatCanComeBack(t *testing.T) {
	status := &api.Status{
		Regions: []api.Region{{Name: "db1"}},
		Shards: []api.Shard{
			{Shard: 1, Copies: []api.ShardCopy{{Member: "member 2"}, {Member: "db1"}}},
			{Shard: 2, Copies: []api.ShardCopy{{Member: "member 2"}}},
		},
	}

	for number, want := range map[int]string{1: ", even if db1 comes back", 2: ""} {
		got := heldBy(status, number)
		if got != want {
			t.Errorf("shard %d: got %q, want %q", number, got, want)
		}
	}
}

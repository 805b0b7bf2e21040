package shards

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestShardAdvice_AsksOnlyAboutCurrentMembers(t *testing.T) {
	status := &api.Status{Regions: []api.Region{{Name: "db1"}}}
	down := api.ShardCopy{Member: "db1", State: api.CopyUnreachable}
	removed := api.ShardCopy{Member: "member 2", State: api.CopyUnreachable}

	for _, tc := range []struct {
		copies []api.ShardCopy
		want   string
	}{
		{[]api.ShardCopy{down}, "tidalctl why db1"},
		{[]api.ShardCopy{removed, down}, "tidalctl why db1"},
		{[]api.ShardCopy{removed}, "tidalctl status"},
	} {
		got := shardAdvice(status, api.Shard{Shard: 1, Copies: tc.copies})
		if got.Command != tc.want {
			t.Errorf("the advice for %v is %q, want %q", tc.copies, got.Command, tc.want)
		}
	}
}

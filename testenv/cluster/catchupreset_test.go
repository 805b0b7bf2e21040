//go:build soak && linux

package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/datadir"
)

func TestCatchUp_AfterAShardWasReset(t *testing.T) {
	t.Parallel()
	s := startEventSender(t, "--set", "replication.log_keep=256KiB", "--set", "replication.log_segment=64KiB")
	member := s.old.Members[0]
	var settings api.CollectionAnswer
	if err := s.old.Get(member, "/collections/parts?consistency=linearizable", &settings); err != nil {
		t.Fatal(err)
	}
	s.old.compactPast(member, settings.AppliedIndex)
	s.old.offline(member.Name, func(datadir.Contents) {
		if err := os.RemoveAll(filepath.Join(member.Dir, "shards")); err != nil {
			t.Fatal(err)
		}
	})
	for number := 1; number <= 3; number++ {
		s.old.Until("the reset of a shard", func() error {
			_, _, err := s.client.ResetShard(t.Context(), api.ShardResetRequest{Shard: number})
			return err
		})
	}
	s.old.shards(member, 1)

	s.exits(exitcode.Refused, s.importLine("old", "parts", 10), "a shard reset")
	s.exits(exitcode.Refused, s.importLine("old", "parts", 12), "a shard reset")
	s.send("old", "whole", 12)

	// The doubt travels with the data.
	s.exits(0, "-c old copy --to new", "")
	s.exits(exitcode.Refused, s.importLine("new", "parts", 12), "a shard reset")
	s.exits(0, "-c old backup save DIR/store", "")
	collectionRestorer{s.twoClusters, t.TempDir()}.restores(0, "DIR/store --yes --collection parts --as parts-restored")
	s.exits(exitcode.Refused, s.importLine("old", "parts-restored", 12), "a shard reset")

	// The remedy in the message works.
	s.must(s.old, "DELETE", "/collections/parts", "null")
	s.must(s.old, "PUT", "/collections/parts", `{"sharded":true}`)
	s.addItems(s.old, "parts")
	s.send("old", "parts", 12)
	s.send("old", "parts", 13)
}

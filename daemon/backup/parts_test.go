package backup_test

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

func TestJoin_TakesOnlyPartsThatTheLogConnects(t *testing.T) {
	t.Parallel()
	part := func(cluster string, term, index uint64) api.Snapshot {
		return api.Snapshot{ClusterID: cluster, Term: term, Index: index, Bytes: 1, Files: []api.SnapshotFile{{Name: "1.sst", Bytes: 1}}}
	}
	for _, tc := range []struct {
		shard api.Snapshot
		ok    bool
	}{
		{part("c", 2, 10), true},
		{part("c", 2, 20), true},
		{part("c", 2, 9), false},
		{part("c", 2, 21), false},
		{part("c", 3, 15), false},
		{part("d", 2, 15), false},
	} {
		all, err := backup.Join(part("c", 2, 10), []api.Snapshot{tc.shard}, part("c", 2, 20))
		want := []api.SnapshotFile{{Name: "log.1.sst", Bytes: 1}, {Name: "state.1.sst", Bytes: 1}, {Name: "shard-1.1.sst", Bytes: 1}}
		if (err == nil) != tc.ok || tc.ok && (all.Index != 20 || all.Bytes != 3 || !slices.Equal(all.Files, want)) {
			t.Errorf("Join with %+v = %+v, %v", tc.shard, all, err)
		}
	}
}

package restoration_test

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/base/aside"
)

func TestDiscard_RemovesOldDataOnlyAfterTheRestoreAndInTheRightCluster(t *testing.T) {
	w := newWorld(t)
	expect := func(cluster string, wantRemoved bool) {
		t.Helper()
		for _, m := range w.machines {
			_, err := m.Do(t.Context(), restoration.Discard, restoration.Request{ClusterID: cluster})
			left := aside.Find(m.Disk.DataDir)
			if (err == nil) != wantRemoved || (len(left) == 0) != wantRemoved {
				t.Fatalf("discarding on %s in cluster %q returned %v and left %v", m.member.Name, cluster, err, left)
			}
		}
	}

	w.killBefore(restoration.Start)
	expect("", false)
	expect("old", false)

	w.mustRestore(restoration.Options{Source: latest})
	expect("old", false)
	expect("new1", true)
	w.expectData("new1 AB")
}

package backup

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

func TestInRestoredHistory_CompletesOnlyTheRestoredIndex(t *testing.T) {
	t.Parallel()
	const cluster = "55bece21f0a94d6c8e7b3a2d19c4f607"
	restored := api.RestorePoint{ClusterID: cluster, History: cluster + "00000001" + "0c41e2b62cf4a5f5", Index: 166}

	for _, c := range []struct {
		typed    archive.Target
		restored api.RestorePoint
		want     string
	}{
		{archive.Target{Index: 166}, restored, "index=166:0c41e2b6"},
		{archive.Target{Index: 167}, restored, "index=167"},
		{archive.Target{Index: 166, History: "366fd970"}, restored, "index=166:366fd970"},
		{archive.Target{Index: 166}, api.RestorePoint{}, "index=166"},
	} {
		if got := inRestoredHistory(c.typed, c.restored).String(); got != c.want {
			t.Errorf("@%s in a cluster restored to %+v: got @%s, want @%s", c.typed, c.restored, got, c.want)
		}
	}
}

package backup

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

func TestCheckUnmarked_WaitsForTheHostsMarker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := api.BackupStore{Policy: api.BackupPolicy{Store: t.TempDir(), Host: "db1", DirectoryID: "NEW", ClusterID: "own"}}
		found := backupagent.Findings{Agent: "db2", Cluster: "own"}
		if err := checkUnmarked(t.Context(), store, found); err == nil {
			t.Error("a directory that is never marked counts as shared")
		}

		marked := make(chan error, 1)
		time.AfterFunc(2*api.BackupOfferEvery, func() { marked <- markDirectory(t.Context(), store.Policy) })
		if err := errors.Join(checkUnmarked(t.Context(), store, found), <-marked); err != nil {
			t.Errorf("a directory that its host is about to mark: %v", err)
		}
	})
}

func TestCheckUnmarked_NamesTheOwnerOfASharedDirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := backup.Dir{Path: t.TempDir()}
		saved := backup.Backup{TakenAt: time.Now(), Snapshot: api.Snapshot{ID: strings.Repeat("a", 32), ClusterID: "production"}}
		saved.Files = []api.SnapshotFile{{Name: "state", Sum: strings.Repeat("0", 64)}}
		manifest, err := json.Marshal(saved)
		if err != nil {
			t.Fatal(err)
		}
		if err := dir.Put(t.Context(), "backups/"+saved.ID+".json", strings.NewReader(string(manifest)), int64(len(manifest))); err != nil {
			t.Fatal(err)
		}

		store := api.BackupStore{Paused: true, Policy: api.BackupPolicy{Store: dir.Path, Host: "db1", DirectoryID: "NEW", ClusterID: "production"}}
		err = checkUnmarked(t.Context(), store, backupagent.Findings{Agent: "db4", Cluster: "staging"})
		if _, ok := errors.AsType[*backupagent.OtherClusterError](err); !ok {
			t.Errorf("got %v, want the store's owner", err)
		}
	})
}

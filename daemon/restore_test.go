package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestRestore_FromAStagedBackupNeedsNoPermissionAndWinsOverTheFlag(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, store := startWithUsers(t, "us-east", "us-west", "ap-south")
	former := r.status("us-east").ClusterID
	r.stopAndSetAside()

	staged := filepath.Join(r.dir, "us-west", api.StagedBackupDir)
	id := filepath.Join(r.dir, "us-west", api.RestoreIDFile)
	mustSucceed(t, os.CopyFS(staged, os.DirFS(store)))
	mustSucceed(t, os.WriteFile(filepath.Join(staged, api.StagedTargetFile), []byte("latest\n"), 0o600))
	mustSucceed(t, os.WriteFile(id, nil, 0o600))

	r.settings = "membership: {bootstrap: manual}\n"
	r.restoreFrom(filepath.Join(r.dir, "missing"))
	for _, name := range r.names {
		r.must(name, "GET", "/items/lamp", "", nil)
		if from := r.running[name].backups.Record().RestoredFrom; from.ClusterID != former {
			t.Errorf("%s was restored from %+v, want cluster %s", name, from, former)
		}
	}

	r.until("the staged backup to be removed", func() error {
		if _, err := os.Stat(staged); !errors.Is(err, os.ErrNotExist) {
			return errors.New("it is still there")
		}
		return nil
	})
	_, err := os.Stat(id)
	mustSucceed(t, err)
}

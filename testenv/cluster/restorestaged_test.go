package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

// The store has no erasure files, as if 0.8.0 had written it, and is gone by the time that the members start.
func TestRestore_FromABackupThatIsStagedOnOneVoter(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := &twoClusters{t: t, dir: t.TempDir(), old: Start(t, Binary(t), Options{Nodes: 1})}
	store := filepath.Join(p.dir, "store")

	p.must(p.old, http.MethodPost, "/items", `{"id":"dune"}`)
	for _, user := range []string{"ada", "bob"} {
		p.must(p.old, http.MethodPost, "/signals", fmt.Sprintf(`{"user":%q,"item":"dune","signal":"view"}`, user))
	}
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/store", "")
	base, err := backup.Find(t.Context(), backup.Dir{Path: store}, "")
	if err != nil || !slices.Contains(base.Capabilities, api.CapabilityApplied) {
		t.Fatalf("the backup records the capabilities %q: %v", base.Capabilities, err)
	}

	p.tidalctlOn(p.old, exitcode.OK, "users delete ada --confirm=ada", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/store", "")
	if err := os.RemoveAll(filepath.Join(store, "erasures")); err != nil {
		t.Fatal(err)
	}

	restored := Start(t, Binary(t), Options{})
	restored.Stop()
	for _, m := range restored.Members {
		if err := os.RemoveAll(m.Dir); err != nil {
			t.Fatal(err)
		}
	}
	dataDir := restored.Members[1].Dir
	p.withTidald("backup restore store@" + base.ID + " --data-dir " + dataDir)
	if err := os.RemoveAll(store); err != nil {
		t.Fatal(err)
	}

	restored = Start(t, Binary(t), Options{Dir: restored.Dir})
	if restored.hasHistory("ada") || !restored.hasHistory("bob") {
		t.Error("want only ada to be deleted")
	}
	restored.Until("the staged backup is removed", func() error {
		if _, err := os.Stat(filepath.Join(dataDir, api.StagedBackupDir)); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("it still exists: %v", err)
		}
		return nil
	})
}

package onhost

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/datadir"
)

// A restore deletes what it takes for incomplete data, so this must agree with the member's own code.
func TestHasData_OnceAMemberHasCompletedItsFirstData(t *testing.T) {
	disk := Disk{DataDir: filepath.Join(t.TempDir(), "data")}
	if err := disk.mark("id"); err != nil {
		t.Fatal(err)
	}
	dir, err := datadir.Open(datadir.Options{FS: vfs.Default, Path: disk.DataDir, Name: "a", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })

	_, err = dir.Group(0).CreateAhead(func(logDir, stateDir string) error {
		err := errors.Join(os.MkdirAll(logDir, 0o700), os.MkdirAll(stateDir, 0o700))
		if disk.hasData() {
			t.Error("incomplete data counts")
		}
		return err
	})
	if err != nil || !disk.hasData() {
		t.Errorf("complete data does not count: %v", err)
	}
}

package outbox

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// openInDataDir opens an outbox in a new data directory on the real file system.
func openInDataDir(t *testing.T, dataDir string) *Box {
	t.Helper()
	b, err := Open(Options{
		Dir: filepath.Join(dataDir, "outbox"), Owner: ident.Incarnation{1},
		CheckOwner: func() error {
			_, err := os.Stat(dataDir)
			return err
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

// The kernel keeps accepting writes and syncs to an open file that a restart would no longer find.
func TestTake_FailsOnceItsFileIsGone(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	b := openInDataDir(t, dataDir)
	if _, err := b.Take(view("before"), 0); err != nil {
		t.Fatal(err)
	}

	if err := os.RemoveAll(b.opts.Dir); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Take(view("lost"), 0); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("got %v, want an error for the missing file", err)
	}

	b.Tidy()
	if s := openInDataDir(t, dataDir).Status(); s.Pending != 1 {
		t.Errorf("%d operations are on the disk again, want 1", s.Pending)
	}
}

// A new file would be durable, but no member would ever start from its directory.
func TestTake_DoesNotRecreateADeletedDataDirectory(t *testing.T) {
	t.Parallel()
	for queued := range 2 {
		dataDir := t.TempDir()
		b := openInDataDir(t, dataDir)
		for range queued {
			if _, err := b.Take(view("before"), 0); err != nil {
				t.Fatal(err)
			}
		}

		if err := os.RemoveAll(dataDir); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if _, err := b.Take(view("lost"), 0); err == nil {
				t.Errorf("with %d queued: the operation was accepted", queued)
			}
			b.Tidy()
		}

		if _, err := os.Stat(dataDir); err == nil {
			t.Errorf("with %d queued: the data directory exists again", queued)
		}
		if s := b.Status(); s.Failed == nil || s.Pending != queued {
			t.Errorf("with %d queued: %+v", queued, s)
		}
	}
}

package outbox

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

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

func TestBox_RewritesADeletedFile(t *testing.T) {
	t.Parallel()
	closeBox := func(b *Box) { _ = b.Close() }
	for name, rewrite := range map[string]func(*Box){
		"in Tidy":  (*Box).Tidy,
		"in Close": closeBox,
		"in Close, after a failed write": func(b *Box) {
			_, _ = b.Take(view("refused"), 0)
			closeBox(b)
		},
	} {
		dataDir := t.TempDir()
		b := openInDataDir(t, dataDir)
		if _, err := b.Take(view("queued"), 0); err != nil {
			t.Fatal(err)
		}
		if err := os.RemoveAll(b.opts.Dir); err != nil {
			t.Fatal(err)
		}

		rewrite(b)
		if s := openInDataDir(t, dataDir).Status(); s.Pending != 1 {
			t.Errorf("%s: %d operations are on the disk, want 1", name, s.Pending)
		}
	}
}

// A member must report its status while its disk hangs.
func TestIsOwnerMissing_WaitsOnlyOnceForAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checkOwner := func() error { return nil }
		b, err := Open(Options{FS: vfs.NewMem(), Dir: "outbox", Owner: ident.Incarnation{1}, CheckOwner: func() error { return checkOwner() }})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Take(view("queued"), 0); err != nil {
			t.Fatal(err)
		}

		repaired := make(chan struct{})
		checkOwner = func() error {
			<-repaired
			return os.ErrNotExist
		}
		start := time.Now()
		for range 3 {
			if b.IsOwnerMissing() {
				t.Error("a hung disk is reported as a missing directory")
			}
		}
		if waited := time.Since(start); waited != ownerCheckWait {
			t.Errorf("three calls took %s, want %s", waited, ownerCheckWait)
		}

		close(repaired)
		synctest.Wait()
		if !b.IsOwnerMissing() {
			t.Error("the missing directory is not reported")
		}
	})
}

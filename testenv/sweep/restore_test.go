//go:build full || soak

package sweep

import (
	"bytes"
	"context"
	"io"
	"maps"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

type staged struct{ lease *snapshot.Lease }

func (s staged) Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	var b bytes.Buffer
	err := s.lease.WriteFile(ctx, f.Name, &b)
	return io.NopCloser(&b), err
}

// saved returns a backup of a cluster of one, and the outcome of each write.
func saved(t *testing.T) (*restore.Backup, map[string]fate) {
	t.Helper()
	k := &memory{fates: map[string]fate{}}
	n, err := newRoom(1).boot("m1", simfs.New())
	if err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	if err := k.put(t.Context(), []string{item("before", 1), item("before", 2)}, n); err != nil {
		t.Fatal(err)
	}
	r, err := n.Replica()
	if err != nil {
		t.Fatal(err)
	}
	lease, err := n.Stage(r.Status().Applied)
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Close(true)
	dir := t.TempDir()
	if _, err := backup.Save(t.Context(), backup.Dir{Path: dir}, lease.Snapshot("m1", "1"), staged{lease}, time.Now(), func(backup.Progress) {}); err != nil {
		t.Fatal(err)
	}
	b, err := restore.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return b, k.fates
}

// Power fails anywhere in the life of a cluster that begins with a backup: it has what the backup has, and what it
// acknowledged itself.
func TestRestore_CrashEverywhere(t *testing.T) {
	testenv.Slow(t)
	from, fates := saved(t)
	crashEverywhere(t, "a cluster of one, from a backup on", 2*stride, 1, func(t *testing.T, fs *simfs.FS) func() boot {
		k := &memory{from: from, fates: maps.Clone(fates)}
		if err := liveAlone(fs, k); err != nil && !fs.Off() {
			t.Fatal(err)
		}
		return func() boot { return k.clone().boot }
	})
}

// A disk call fails anywhere in that life.
func TestRestore_FailEverywhere(t *testing.T) {
	testenv.Slow(t)
	from, fates := saved(t)
	failEverywhere(t, "a cluster of one, from a backup on", 2*stride, func(t *testing.T, fs *simfs.FS, p *trap) func() boot {
		k := &memory{from: from, fates: maps.Clone(fates)}
		if err := liveAlone(fs, k); err != nil && p.sprung.Load() == nil {
			t.Fatal(err)
		}
		return func() boot { return k.clone().boot }
	})
}

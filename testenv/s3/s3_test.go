// Package s3 tests backups in a bucket against a server that speaks the protocol of S3. It is a module of its own, so
// that nothing of that server is among the dependencies of Tidal.
package s3

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/s3"
)

// files is the source of a snapshot, by name.
type files map[string]string

func (f files) Open(_ context.Context, file api.SnapshotFile) (io.ReadCloser, error) {
	if text, ok := f[file.Name]; ok {
		return io.NopCloser(strings.NewReader(text)), nil
	}
	return nil, errors.New("the member is gone")
}

func snapshot(f files) api.Snapshot {
	s := api.Snapshot{ID: strings.Repeat("01", 16), Index: 7}
	for name, text := range f {
		sum := blake3.Sum256([]byte(text))
		s.Files = append(s.Files, api.SnapshotFile{Name: name, Bytes: int64(len(text)), Sum: hex.EncodeToString(sum[:])})
		s.Bytes += int64(len(text))
	}
	return s
}

func quiet(backup.Progress) {}

// bucket starts a server with an empty bucket.
func bucket(t *testing.T) (*s3.Store, *s3mem.Backend) {
	t.Helper()
	_, backend := serve(t, nil)
	return open(t), backend
}

func TestStore_KeepsBackups(t *testing.T) {
	store, backend := bucket(t)
	f := files{"1.sst": strings.Repeat("one", 1<<20), "2.sst": "two", "3.sst": ""}
	b, err := backup.Save(t.Context(), store, snapshot(f), f, time.Now(), quiet)
	if err != nil || b.NewBytes != b.Bytes {
		t.Fatalf("%+v, %v", b, err)
	}
	if again, err := backup.Save(t.Context(), store, snapshot(f), files{}, time.Now(), quiet); err != nil || again.NewBytes != 0 {
		t.Errorf("the same again: %d bytes, %v", again.NewBytes, err)
	}
	dir := backup.Dir{Path: t.TempDir()}
	if _, err := backup.Copy(t.Context(), dir, store, b, quiet); err != nil {
		t.Error(err)
	}
	if damaged, err := backup.Verify(t.Context(), dir, []backup.Backup{b}, quiet); err != nil || len(damaged) > 0 {
		t.Errorf("the copy: %+v, %v", damaged, err)
	}

	// The store loses a file.
	sum := blake3.Sum256([]byte("two"))
	name := hex.EncodeToString(sum[:])
	if _, err := backend.DeleteObject("backups", "orders/objects/"+name[:2]+"/"+name); err != nil {
		t.Fatal(err)
	}
	if damaged, err := backup.Verify(t.Context(), store, []backup.Backup{b}, quiet); err != nil || len(damaged) != 1 || !strings.Contains(damaged[0].Name, name) {
		t.Errorf("a lost file: %+v, %v", damaged, err)
	}
	if _, err := store.Open(t.Context(), "objects/no"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file that is not there: %v", err)
	}
	if p, err := (&backup.Pruner{Store: store, Keep: 1}).Prune(t.Context(), time.Now()); err != nil || len(p.Backups) > 0 {
		t.Errorf("%+v, %v", p, err)
	}
}

// breaks ends in the middle.
type breaks struct{ files }

func (b breaks) Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	r, err := b.files.Open(ctx, f)
	return io.NopCloser(io.MultiReader(io.LimitReader(r, f.Bytes/2), broken{})), err
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("the connection broke") }

// What breaks off leaves no backup, and no file that looks whole.
func TestStore_ABrokenConnectionLeavesNothing(t *testing.T) {
	store, _ := bucket(t)
	f := files{"1.sst": strings.Repeat("one", 1<<20)}
	if _, err := backup.Save(t.Context(), store, snapshot(f), breaks{f}, time.Now(), quiet); err == nil {
		t.Fatal("a backup of half a file")
	}
	if all, err := store.List(t.Context(), "objects"); err != nil || len(all) > 0 {
		t.Errorf("left: %+v, %v", all, err)
	}
	if _, err := backup.Save(t.Context(), store, snapshot(f), f, time.Now(), quiet); err != nil {
		t.Error(err)
	}
}

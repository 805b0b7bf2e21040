package restore_test

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// Files can have the right checksums although the member that was backed up had damaged data. The digest, which that
// member updated with each write, shows it.
func TestCreate_ComparesTheDigestOfTheData(t *testing.T) {
	t.Parallel()
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "us-east", Role: membership.RoleVoter}}}
	next := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "eu-west", Role: membership.RoleVoter}}}
	for _, damaged := range []bool{false, true} {
		store := save(t, genesis, damaged)
		b, err := restore.Open(t.Context(), store)
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(t.TempDir(), "state")
		at, err := b.Create(t.Context(), state.Options{FS: vfs.Default, Dir: dir}, next, t.TempDir())
		if mismatch, ok := errors.AsType[*apply.MismatchError](err); ok != damaged || err != nil && !ok {
			t.Errorf("damaged %t: %v, a mismatch: %v", damaged, err, mismatch)
		}
		if want := uint64(48 + restore.Gap); err == nil && at.Applied.Index != want {
			t.Errorf("the first index is %d, want %d", at.Applied.Index, want)
		}
		if damaged {
			continue
		}
		// The members of the new cluster are others, and the digest says so.
		if err := state.Inspect(vfs.Default, dir, func(v *state.View) error {
			if v.Position().Digest.Version != entity.DigestVersion {
				t.Error("the new state has no digest")
			}
			return apply.Scrub(v, nil)
		}); err != nil {
			t.Error(err)
		}
	}
}

// save makes a state at index 48 and returns a store with its backup. damaged: a value is not the one in the digest.
func save(t *testing.T, g membership.Genesis, damaged bool) string {
	t.Helper()
	dir := files(t.TempDir())
	o, at := state.Options{FS: vfs.Default, Dir: string(dir)}, state.Position{Applied: ident.EntryID{Term: 2, Index: 48}, Conf: g.ConfState()}
	err := state.Create(o, at, func(b *state.Batch) error {
		b.Set(entity.RosterKey(), g.Roster().Encode())
		b.Set(entity.ForgottenKey(), []byte("what a former member delivered"))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := state.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	view := s.NewView()
	at.Digest, err = apply.Digest(view, 1)
	if view.Close(); err != nil {
		t.Fatal(err)
	}
	value := g.Roster().Encode()
	if damaged {
		value[len(value)-1] ^= 1
	}
	b := s.NewBatch()
	b.Set(entity.RosterKey(), value)
	if err := errors.Join(b.Commit(at), b.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	shot := api.Snapshot{ID: strings.Repeat("01", 16), ClusterID: "c", Member: "us-east", Version: "1", Term: 2, Index: 48}
	entries, err := os.ReadDir(string(dir))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		raw, err := os.ReadFile(filepath.Join(string(dir), e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		if e.Name() == "LOCK" {
			continue
		}
		sum := blake3.Sum256(raw)
		shot.Files = append(shot.Files, api.SnapshotFile{Name: e.Name(), Bytes: int64(len(raw)), Sum: hex.EncodeToString(sum[:])})
		shot.Bytes += int64(len(raw))
	}
	store := t.TempDir()
	if _, err := backup.Save(t.Context(), backup.Dir{Path: store}, shot, dir, time.Now(), func(backup.Progress) {}); err != nil {
		t.Fatal(err)
	}
	return store
}

// files is a directory whose files are backed up.
type files string

func (d files) Open(_ context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(d), f.Name))
}

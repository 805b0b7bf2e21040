package archive

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// slowLockedStore forbids overwriting, and takes 50 seconds to remove a description.
type slowLockedStore struct{ backup.Dir }

func (s slowLockedStore) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	if old, err := s.Open(ctx, name); err == nil {
		return errors.Join(fs.ErrPermission, old.Close())
	}
	return s.Dir.Put(ctx, name, r, size)
}

func (s slowLockedStore) Remove(ctx context.Context, name string) error {
	if strings.HasPrefix(name, "backups/") {
		<-time.After(50 * time.Second)
	}
	return s.Dir.Remove(ctx, name)
}

func TestPrune_OutlastsALockThatCannotBeRenewed(t *testing.T) {
	store := slowLockedStore{backup.Dir{Path: t.TempDir()}}
	synctest.Test(t, func(t *testing.T) {
		empty := blake3.Sum256(nil)
		for i := range 8 {
			s := api.Snapshot{ID: fmt.Sprintf("%032x", i), Files: []api.SnapshotFile{{Name: "f", Sum: hex.EncodeToString(empty[:])}}}
			if _, err := backup.Save(t.Context(), store, s, nil, time.Now().Add(time.Duration(i)*time.Second), nil); err != nil {
				t.Fatal(err)
			}
		}
		p, err := Prune(t.Context(), store, Policy{Keep: 1}, time.Now(), false, nil)
		left, errList := backup.List(t.Context(), store)
		if err := errors.Join(err, errList); err != nil || len(p.Backups) != 7 || len(left) != 1 {
			t.Errorf("removed %d backups and left %d: %v", len(p.Backups), len(left), err)
		}
	})
}

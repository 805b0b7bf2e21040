package stores

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// cluster implements follow.Cluster. Its log grows by an entry with each read, and all its files have the same contents.
type cluster struct {
	store backup.Store
	index atomic.Uint64
}

var contents = []byte("entries")

func (c *cluster) End(context.Context) (api.Snapshot, error) {
	sum, now := blake3.Sum256(contents), time.Now().Truncate(time.Millisecond).UTC()
	id := blake3.Sum256([]byte(now.String()))
	f := api.SnapshotFile{Name: "file", Bytes: int64(len(contents)), Sum: hex.EncodeToString(sum[:])}
	return api.Snapshot{
		ID: hex.EncodeToString(id[:16]), ClusterID: "c", History: "00000000", Index: c.index.Load(), Stamp: now, Until: now,
		Bytes: f.Bytes, Files: []api.SnapshotFile{f},
	}, nil
}

func (c *cluster) Log(ctx context.Context, _ uint64, _ int64) (api.Snapshot, []byte, error) {
	c.index.Add(1)
	s, err := c.End(ctx)
	return s, contents, err
}

func (c *cluster) Open(context.Context, api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(contents)), nil
}

func (c *cluster) Save(ctx context.Context) (backup.Backup, error) {
	s, _ := c.End(ctx)
	return backup.Save(ctx, c.store, s, c, time.Now(), nil)
}

func TestWatch_FollowerRepairsItsStoreOrFails(t *testing.T) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	recipients, err := crypt.ParseRecipients([]string{identity.Recipient().String()})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		removed    string
		recipients *crypt.Recipients
		stopAfter  time.Duration
		fails      bool
	}{
		"emptied":                   {stopAfter: 10 * time.Second},
		"without descriptions":      {removed: "backups", stopAfter: 30 * time.Second},
		"without files":             {removed: "objects", stopAfter: 30 * time.Second},
		"without the log":           {removed: "log", stopAfter: 10 * time.Second},
		"emptied at the end":        {fails: true},
		"without files at the end":  {removed: "objects", fails: true},
		"encrypted and emptied":     {recipients: recipients, stopAfter: 10 * time.Second, fails: true},
		"encrypted and without log": {removed: "encrypted/log", recipients: recipients, stopAfter: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			place := filepath.Join(t.TempDir(), "store")
			synctest.Test(t, func(t *testing.T) {
				from := &cluster{store: crypt.New(backup.Dir{Path: place}, crypt.Keys{Recipients: c.recipients})}
				ctx, stop := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				var reached time.Time
				go func() {
					ended <- follow.Run(ctx, follow.Options{
						Cluster: from, Store: from.store, Watch: NewWatch(place, from.store, func(at time.Time) { reached = at }),
						Accept: func(string, []backup.Backup) error { return nil }, Log: func(line string) { t.Log(line) },
					})
				}()
				<-time.After(9 * time.Second)
				if err := os.RemoveAll(filepath.Join(place, c.removed)); err != nil {
					t.Error(err)
				}
				<-time.After(c.stopAfter)
				stop()
				if err := <-ended; (err != nil) != c.fails {
					t.Fatalf("the follower ended with %v", err)
				}
				if c.fails {
					return
				}
				l, err := archive.Locate(t.Context(), from.store, archive.Target{Latest: true})
				if err != nil {
					t.Fatal(err)
				}
				whole, err := backup.Complete(t.Context(), from.store, l.Backup)
				if err != nil || !whole || l.Range.LastIndex != from.index.Load() || !reached.Equal(l.Range.To) {
					t.Errorf("the store has %s of %d entries, reported as %s; whole: %t, %v", l.Range, from.index.Load(), reached, whole, err)
				}
			})
		})
	}
}

func (*cluster) Erasures(context.Context, ident.Stamp) (api.Erasures, error) {
	return api.Erasures{}, errors.ErrUnsupported
}

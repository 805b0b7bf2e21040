package upkeep

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// fakeBackupDisk fails while it is full.
type fakeBackupDisk struct {
	mu     sync.Mutex
	record api.BackupRecord
	full   atomic.Bool
}

func (d *fakeBackupDisk) BackupRecord() (api.BackupRecord, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.record, nil
}

func (d *fakeBackupDisk) SaveBackupRecord(r api.BackupRecord) error {
	if d.full.Load() {
		return errors.New("no space left")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.record = r
	return nil
}

func TestBackups_OutlastsARestartAndLearnsFromPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := &fakeBackupDisk{}
		open := func() *Backups { return NewBackups(disk, time.Now, slog.New(slog.DiscardHandler)) }
		afterRestart := func(pause time.Duration) api.BackupRecord {
			<-time.After(pause)
			synctest.Wait()
			return open().Record()
		}

		ofPeer := api.BackupRecord{SavedAt: time.Now().Add(-time.Hour)}
		var joined atomic.Bool
		var asked atomic.Int64
		b := open()
		go b.Run(t.Context(), func(context.Context) ([]api.BackupRecord, bool) {
			if !joined.Load() {
				return nil, false
			}
			asked.Add(1)
			return []api.BackupRecord{ofPeer}, true
		})

		afterRestart(time.Hour)
		joined.Store(true)
		if got := afterRestart(time.Minute); got != ofPeer || asked.Load() != 1 {
			t.Errorf("a minute after its join, the member has asked %d times, and has %+v", asked.Load(), got)
		}

		b.Report(api.BackupReport{Following: new(true)})
		if got := afterRestart(0); !got.Follower.Following {
			t.Errorf("a report was not saved: %+v", got)
		}

		disk.full.Store(true)
		b.Report(api.BackupReport{Following: new(false)})
		synctest.Wait()
		disk.full.Store(false)
		if got := afterRestart(askPeersEvery); got.Follower.Following {
			t.Errorf("a failed write was not repeated: %+v", got)
		}
	})
}

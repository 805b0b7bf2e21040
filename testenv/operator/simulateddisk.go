package operator

import (
	"os"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/testenv/simfs"
)

// disk is a file system that shares its space with other programs.
type disk struct {
	*simfs.FS
	quota        atomic.Int64
	waitingReads atomic.Int64
	// inode is a real file that supplies the inode number that the member uses to detect a moved data
	// directory.
	inode *os.File
}

// afterKill returns the disk as the next process finds it.
func (d *disk) afterKill() *disk {
	next := &disk{FS: d.Kill(), inode: d.inode}
	next.quota.Store(d.quota.Load())
	next.SetQuota(d.quota.Load())
	d.Forget()
	return next
}

// GetDiskUsage implements vfs.FS.
func (d *disk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	free := uint64(max(d.quota.Load()-d.Used(), 0))
	return vfs.DiskUsage{TotalBytes: diskBytes, AvailBytes: free, UsedBytes: diskBytes - free}, nil
}

// Open implements vfs.FS.
func (d *disk) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.Open(name, opts...)
	if err != nil || !strings.HasPrefix(path.Base(name), "member") {
		return f, err
	}
	return identified{f, d.inode.Fd()}, nil
}

// identified is a simulated file with the descriptor of a real one.
type identified struct {
	vfs.File
	fd uintptr
}

// Fd implements vfs.File.
func (f identified) Fd() uintptr { return f.fd }

// inject fails or blocks the calls affected by fault, at most until released is closed. It only slows log syncs and
// hangs table reads, because other files are used under locks and the fake clock cannot advance while a
// goroutine waits for a lock.
func (d *disk) inject(fault DiskFault, released <-chan struct{}) {
	d.SetFault(func(op simfs.Op) (f simfs.Fault) {
		syncsLog := op.Kind == simfs.OpSync && path.Ext(op.Path) == ".wal"
		readsTable := op.Kind == simfs.OpRead && path.Ext(op.Path) == ".sst"
		switch {
		case readsTable && fault.ReadsHang:
			f.Before = func() {
				d.waitingReads.Add(1)
				defer d.waitingReads.Add(-1)
				<-released
			}
		case op.Kind == simfs.OpSync && fault.SyncsFail:
			f.Err = syscall.EIO
		case syncsLog && fault.SyncsHang:
			f.Before = func() { <-released }
		case syncsLog && fault.SyncTime > 0:
			f.Before = func() {
				select {
				case <-time.After(fault.SyncTime):
				case <-released:
				}
			}
		}
		return f
	})
}

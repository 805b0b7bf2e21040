package throttle

import (
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
)

// FS wraps fs so that file syncs are delayed.
func (t *Throttle) FS(fs vfs.FS) vfs.FS { return disk{fs, t} }

type disk struct {
	vfs.FS
	throttle *Throttle
}

func (d disk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return d.wrap(d.FS.Create(name, category))
}

func (d disk) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return d.wrap(d.FS.OpenReadWrite(name, category, opts...))
}

func (d disk) Unwrap() vfs.FS { return d.FS }

func (d disk) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return file{f, d.throttle}, nil
}

type file struct {
	vfs.File
	throttle *Throttle
}

func (f file) Sync() error {
	f.throttle.wait(syncDelay)
	return f.File.Sync()
}

func (f file) SyncData() error {
	f.throttle.wait(syncDelay)
	return f.File.SyncData()
}

func syncDelay(limits api.Throttle) time.Duration {
	if limits.SyncsHang {
		return math.MaxInt64
	}
	return time.Duration(limits.SyncMS) * time.Millisecond
}

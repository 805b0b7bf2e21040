package outbox

import (
	"errors"
	"os"
	"time"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

// ownerCheckWait is how long IsOwnerMissing waits for the file system.
const ownerCheckWait = 200 * time.Millisecond

// isFileMissing reports whether the open file has been deleted, moved or replaced. REQUIRES: io held.
func (b *Box) isFileMissing() bool {
	f := b.io.file
	return f != nil && errors.Is(durable.CheckLinked(b.opts.FS, f.path, f.f), os.ErrNotExist)
}

// IsOwnerMissing reports whether the data directory is gone, so that the stored operations last only as long as the
// process. It returns false without any I/O if the outbox is empty and works. If the disk hangs, only the first call
// waits, and all calls return the previous result.
func (b *Box) IsOwnerMissing() bool {
	b.mu.RLock()
	hasFailed := b.mu.err != nil
	b.mu.RUnlock()
	if b.pending.Load() == 0 && !hasFailed {
		return false
	}

	check := &b.ownerCheck
	if check.isRunning.CompareAndSwap(false, true) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			check.foundMissing.Store(errors.Is(b.opts.CheckOwner(), os.ErrNotExist))
			check.isRunning.Store(false)
		}()

		select {
		case <-done:
		case <-time.After(ownerCheckWait):
		}
	}
	return check.foundMissing.Load()
}

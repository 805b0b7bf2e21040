package replica

import (
	"time"

	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// testDiskAfter is how long the log may go without a sync before the replica tests its disk. Otherwise a disk that
// hangs or fails in a quiet cluster would look healthy until the next write.
const testDiskAfter = 5 * time.Second

// diskTest stands for a disk test in the appender's queue. It is counted and timed like a frame, so a test that hangs
// is reported like a write that hangs. The consensus machine never sees it.
var diskTest = &consensus.Append{}

// testableLog is a Log that can test its disk without changing its contents. *wal.Log implements it.
type testableLog interface {
	TestDisk() error
}

// testIdleDisk queues a disk test if one is due.
func (l *loop) testIdleDisk() {
	_, isTestable := l.opts.Log.(testableLog)
	isIdle := len(l.unsynced) == 0 && l.meters.sinceSync() >= testDiskAfter

	// On a copy-on-write file system, even an overwrite needs free space.
	hasSpace := l.room.Load().Full == nil
	if !isTestable || !isIdle || !hasSpace {
		return
	}

	l.unsynced.add(1, l.opts.Now())
	l.appends.put(diskTest)
}

// testDisk carries out a queued disk test, and reports it to the loop.
func (a *appender) testDisk() (Stage, error) {
	if err := a.opts.Log.(testableLog).TestDisk(); err != nil {
		return StageLog, err
	}

	a.count++
	a.synced.Store(a.count)
	a.inbox.put(appendReport{diskTest})
	return "", nil
}

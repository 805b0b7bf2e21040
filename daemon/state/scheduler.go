package state

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler runs one compaction at a time, and starts the next when one ends. It is also the grant handle of the running compaction.
//
// Pebble's default scheduler polls ten times a second, which wakes an idle member. It would also restart a failed compaction
// forever, whereas this scheduler starts none after the fuse has blown.
type scheduler struct {
	fuse    *fuse
	running atomic.Bool

	// mu is held while Done calls db. TrySchedule must not acquire it, because Pebble calls TrySchedule with the locks that those
	// calls need.
	mu sync.Mutex
	db pebble.DBForCompaction // nil after Unregister
}

func (s *scheduler) Register(_ int, db pebble.DBForCompaction) { s.db = db }

// Unregister returns when the scheduler no longer calls the database.
func (s *scheduler) Unregister() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.db = nil
}

// TrySchedule grants a compaction if none is running. After a refusal Pebble does not ask again, and waits for Done to call Schedule.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	return s.fuse.error() == nil && s.running.CompareAndSwap(false, true), s
}

// Done ends the running compaction, and starts the waiting one.
func (s *scheduler) Done() {
	s.mu.Lock()
	defer s.mu.Unlock()
	// If Pebble declines a grant, TrySchedule may have refused another compaction meanwhile. So every release is followed by a check.
	for s.db != nil {
		s.running.Store(false)
		if waiting, _ := s.db.GetWaitingCompaction(); !waiting {
			return
		}
		if granted, _ := s.TrySchedule(); !granted || s.db.Schedule(s) {
			return
		}
	}
}

// The limit is fixed, and background.paced does the pacing, so the scheduler ignores Pebble's reports.

func (*scheduler) UpdateGetAllowedWithoutPermission()                {}
func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}

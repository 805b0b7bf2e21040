package state

import (
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/golang/snappy"
)

// A commit needs disk space only later: once when it is flushed, and again while a compaction holds both its input and its output.
// The size of a log entry says little about either, because an entry of a few bytes can index many items. So a commit waits until
// the disk has room for both.
const (
	// measureBytes is how much is committed between two measurements of the free space.
	measureBytes = 128 << 10
	// inputFactor is how many times its own size a batch needs at most for the other input of its compaction.
	inputFactor = 8
	// roomPoll is how often a commit that waits for room measures again.
	roomPoll = 50 * time.Millisecond
	// roomPatience is how long a commit waits for room before the owner is told. Most waits end with the running compaction.
	roomPatience = time.Second
	// newTableBytes is the size beyond which Pebble does not widen a compaction of new tables.
	newTableBytes = 100 << 20
)

// ErrStopped is returned by a commit that waited for disk space when StopWaiting was called. Nothing was committed.
var ErrStopped = errors.New("state: stopped while it waited for disk space")

// room is what a store knows about its disk.
type room struct {
	keep      int64        // see Options.KeepFreeBytes
	onWait    func(uint64) // see Options.OnWait
	baseBytes int64        // the size up to which Pebble lets the level below the new tables grow

	stopped chan struct{} // closed by StopWaiting
	stop    func()

	unmeasured int64 // bytes that were committed since the last measurement; only the goroutine that commits uses it
}

func newRoom(o Options) room {
	stopped := make(chan struct{})
	return room{keep: int64(o.KeepFreeBytes), onWait: o.OnWait, stopped: stopped, stop: sync.OnceFunc(func() { close(stopped) })}
}

// needs returns the free space in which a batch and unflushed bytes can be flushed and then compacted together with input, so that keep
// bytes stay free. A small batch answers for only a part of the input: most deletions are small, and they may use the reserve up.
func needs(keep, input, unflushed, batch int64) int64 {
	return keep + min(input, inputFactor*batch) + 2*(unflushed+batch)
}

// compactionInput returns the sizes of what a compaction of new tables may read: these tables, and the next level that has any.
func compactionInput(m *pebble.Metrics) (newest, below int64) {
	for _, level := range m.Levels[1:] {
		below = level.TablesSize
		if below > 0 {
			break
		}
	}
	return m.Levels[0].TablesSize, below
}

// freeBytes measures the free space of the disk; math.MaxInt64 if the file system does not say.
func (s *Store) freeBytes() int64 {
	usage, err := s.fs.GetDiskUsage(s.dir)
	if err != nil || usage.TotalBytes == 0 {
		return math.MaxInt64
	}
	return int64(min(usage.AvailBytes, math.MaxInt64))
}

// HasSpareRoom reports whether the disk has room for writes that can wait: sixteen times Options.KeepFreeBytes.
func (s *Store) HasSpareRoom() bool { return s.room.keep == 0 || s.freeBytes()/16 >= s.room.keep }

// Bytes returns about the size of a checkpoint; 0 if the store is closed.
func (s *Store) Bytes() uint64 {
	if s.enter() != nil {
		return 0
	}
	defer s.leave()
	return uint64(pebbleOf(s).Metrics().Total().TablesSize + s.background.unflushed.Load() + 1)
}

// TableBytes returns the size of the tables that a checkpoint would have without a flush; 0 if the store is closed.
func (s *Store) TableBytes() uint64 {
	if s.enter() != nil {
		return 0
	}
	defer s.leave()
	return uint64(pebbleOf(s).Metrics().Total().TablesSize)
}

// UnflushedBytes returns the size in memory of what was committed since the last flush began.
func (s *Store) UnflushedBytes() uint64 { return uint64(s.background.unflushed.Load()) }

// StopWaiting ends the wait of a commit for disk space with ErrStopped, and all later ones. The owner calls it before it waits for the
// goroutine that commits.
func (s *Store) StopWaiting() { s.room.stop() }

// awaitRoom returns when the disk has room for b. It holds no lock, so that reads, flushes and Reclaim continue. Errors: ErrStopped,
// ErrClosed, that of the fuse.
func (s *Store) awaitRoom(b []byte) error {
	r := &s.room
	size := int64(len(b))
	r.unmeasured += size
	if r.unmeasured < measureBytes {
		return nil
	}
	r.unmeasured = 0
	if r.keep == 0 || s.obsolete != nil { // In the foreground, nothing could free space meanwhile.
		return nil
	}
	need := func() int64 {
		m := pebbleOf(s).Metrics()
		newest, below := compactionInput(m)
		// What a running compaction has written is missing from the free space already.
		input := max(min(newest, newTableBytes)+min(below, r.baseBytes)-m.Compact.InProgressBytes, 0)
		return needs(r.keep, input, s.background.unflushed.Load(), size)
	}
	if s.freeBytes() >= need() {
		return nil
	}
	// A batch that repeats the name of an attribute in each term is many times as large as its table, and must not wait for room
	// that it does not need.
	size = int64(len(snappy.Encode(nil, b)))
	if err := s.flush(); err != nil { // which also lets the log be shortened
		return err
	}
	defer s.background.hurry()()
	defer r.onWait(0)
	for began, told := time.Now(), false; ; {
		want, free := need(), s.freeBytes()
		if free >= want {
			return nil
		}
		if time.Since(began) >= roomPatience {
			if r.onWait(uint64(want)); !told {
				s.log.Warn("state waits for disk space", slog.Int64("free_bytes", free), slog.Int64("need_bytes", want))
			}
			told = true
		}
		select {
		case <-time.After(roomPoll):
		case <-r.stopped:
			return ErrStopped
		case <-s.fuse.blown:
			return s.fuse.error()
		}
		if s.closing() {
			return ErrClosed
		}
	}
}

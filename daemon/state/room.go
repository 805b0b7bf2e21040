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

// A commit uses disk space only later: once when it is flushed, and again while a compaction holds both its
// input and its output. A log entry's size is a poor predictor of either, because an entry of a few bytes can
// index many items. A commit therefore waits until there is enough disk space for both.
const (
	// measureBytes is how much is committed between two measurements of the free space.
	measureBytes = 128 << 10
	// inputFactor caps the space that a batch must reserve for other compaction input, as a multiple of its
	// own size.
	inputFactor = 8
	// roomPoll is how often a waiting commit rechecks the free space.
	roomPoll = 50 * time.Millisecond
	// roomPatience is how long a commit waits for disk space before Options.OnWait is called. Most waits end
	// when the running compaction does.
	roomPatience = time.Second
	// newTableBytes is the size beyond which Pebble does not expand an L0 compaction.
	newTableBytes = 100 << 20
)

// ErrStopped is returned by a commit that waited for disk space when StopWaiting was called. Nothing was committed.
var ErrStopped = errors.New("state: stopped while it waited for disk space")

// room holds a store's disk space accounting.
type room struct {
	keep      int64        // see Options.KeepFreeBytes
	onWait    func(uint64) // see Options.OnWait
	baseBytes int64        // the target size of Pebble's base level, below L0

	stopped chan struct{} // closed by StopWaiting
	stop    func()

	unmeasured int64 // bytes that were committed since the last measurement; only the goroutine that commits uses it
}

func newRoom(o Options) room {
	stopped := make(chan struct{})
	return room{keep: int64(o.KeepFreeBytes), onWait: o.OnWait, stopped: stopped, stop: sync.OnceFunc(func() { close(stopped) })}
}

// needs returns the free space required to flush batch and unflushed bytes and compact them with input bytes,
// while leaving keep bytes free. A small batch is only charged for part of the input, because most deletions
// are small, and deletions are allowed to use up the reserve.
func needs(keep, input, unflushed, batch int64) int64 {
	return keep + min(input, inputFactor*batch) + 2*(unflushed+batch)
}

// compactionInput returns the sizes of the possible inputs to an L0 compaction: L0 itself, and the next
// non-empty level.
func compactionInput(m *pebble.Metrics) (newest, below int64) {
	for _, level := range m.Levels[1:] {
		below = level.TablesSize
		if below > 0 {
			break
		}
	}
	return m.Levels[0].TablesSize, below
}

// freeBytes returns the free disk space, or math.MaxInt64 if the file system does not report it.
func (s *Store) freeBytes() int64 {
	usage, err := s.fs.GetDiskUsage(s.dir)
	if err != nil || usage.TotalBytes == 0 {
		return math.MaxInt64
	}
	return int64(min(usage.AvailBytes, math.MaxInt64))
}

// HasSpareRoom reports whether there is enough disk space for deferrable writes, which require sixteen times
// Options.KeepFreeBytes.
func (s *Store) HasSpareRoom() bool { return s.room.keep == 0 || s.freeBytes()/16 >= s.room.keep }

// Bytes returns the approximate size of a checkpoint, or 0 if the store is closed.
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

// StopWaiting makes current and future waits for disk space fail with ErrStopped. Call it before waiting for
// the committing goroutine to exit.
func (s *Store) StopWaiting() { s.room.stop() }

// awaitRoom blocks until there is enough disk space for batch b. It holds no lock, so that reads, flushes and
// Reclaim can continue. It returns ErrStopped after StopWaiting, and ErrClosed if the store is closing.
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
		// A running compaction's output has already been subtracted from the free space.
		input := max(min(newest, newTableBytes)+min(below, r.baseBytes)-m.Compact.InProgressBytes, 0)
		return needs(r.keep, input, s.background.unflushed.Load(), size)
	}
	if s.freeBytes() >= need() {
		return nil
	}
	// Use the compressed size. A batch that repeats an attribute name in every term is many times larger than
	// its SSTable, and should not wait for space that it does not need.
	size = int64(len(snappy.Encode(nil, b)))
	if err := s.flush(); err != nil { // Flushing also allows the log to be truncated.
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

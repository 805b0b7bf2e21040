package replica

import (
	"math"
	"sync/atomic"
	"time"
)

// A proposed entry must be applied, however long that takes, whereas a queued write can still be dropped when
// its caller gives up. A leader therefore only proposes as much as it can apply soon. With a fixed byte
// limit, a CPU-starved member could spend half a minute on writes whose callers have already timed out.
const (
	// windowTime is how much apply work may be proposed but not yet applied. It is longer than a cross-region
	// round trip, so that the applier does not run dry.
	windowTime = 400 * time.Millisecond
	// leastWindow is the window in bytes at the start, and after a stall.
	leastWindow = 64 << 10
	// speedMemory is roughly the span of apply work that the speed estimate averages over.
	speedMemory = time.Second
	// replacedPerByte is roughly how many bytes of stored items the applier can delete in the time that it
	// takes to apply one byte of an entry.
	replacedPerByte = 8
)

// applySpeed estimates how many bytes the applier processes in windowTime. Only the applier calls note.
type applySpeed struct {
	bytes, seconds float64 // decaying sums
	window         atomic.Int64
}

// note records that bytes of payload were applied.
func (s *applySpeed) note(bytes uint64, took time.Duration) {
	kept := float64(speedMemory) / float64(speedMemory+took)
	s.bytes = s.bytes*kept + float64(bytes)
	s.seconds = s.seconds*kept + took.Seconds()

	// The first few entries give a poor estimate, so limit the window to a multiple of the work seen so far.
	s.window.Store(int64(s.bytes * min(windowTime.Seconds()/s.seconds, 4)))
}

// windowBytes returns how many bytes of client writes may be proposed and not applied.
func (s *applySpeed) windowBytes() int { return int(max(s.window.Load(), leastWindow)) }

// backlog tracks the client write entries that this leader has proposed but not applied, oldest first, with
// their cost in bytes.
type backlog struct {
	entries []backlogEntry
	bytes   int
}

type backlogEntry struct {
	index uint64
	bytes int
}

func (b *backlog) add(index uint64, bytes int) {
	b.entries = append(b.entries, backlogEntry{index, bytes})
	b.bytes += bytes
}

// after drops the entries up to index applied, and returns the cost of the rest.
func (b *backlog) after(applied uint64) int {
	for len(b.entries) > 0 && b.entries[0].index <= applied {
		b.bytes -= b.entries[0].bytes
		b.entries = b.entries[1:]
	}
	return b.bytes
}

// hiddenWork returns the part of a write's apply cost that its size does not reflect, in equivalent bytes.
func (r *Replica) hiddenWork(write []byte) int {
	if r.opts.Replaced == nil {
		return 0
	}
	return r.opts.Replaced(write) / replacedPerByte
}

// entryRoom is the budget for the next entry of client writes, in bytes of the window.
type entryRoom struct {
	shared int // for several writes together
	alone  int // for a single write
}

// roomIn returns the budget for an entry of at most entryBytes, when unapplied bytes of window are in use.
//
// A write cannot be split across entries. A write larger than the whole window therefore stays in the queue,
// where its caller can still cancel it, until nothing else is in flight. It then blocks all other writes
// while it is applied.
func roomIn(window, unapplied, entryBytes int) entryRoom {
	room := entryRoom{alone: window - unapplied}
	room.shared = min(room.alone, window/2, entryBytes-entryOverhead)
	if unapplied == 0 {
		room.alone = math.MaxInt
	}
	return room
}

// nextEntryRoom returns the budget for the next entry. A Driver has no window, because its runs must not
// depend on real time.
func (l *loop) nextEntryRoom() entryRoom {
	unapplied := l.backlog.after(l.applied.get())
	if l.pacer == nil {
		return roomIn(math.MaxInt, 0, l.opts.Limits.EntryBytes)
	}
	return roomIn(l.speed.windowBytes(), unapplied, l.opts.Limits.EntryBytes)
}

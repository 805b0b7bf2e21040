package replica

import (
	"math"
	"sync/atomic"
	"time"
)

// An entry that is proposed must be applied, however long that takes, while a write in the queue can still be dropped when its
// caller gives up. So a leader proposes only as much as it can apply soon. With a bound in bytes alone, a member that lacks
// processor time would work for half a minute on writes for which nobody waits any longer.
const (
	// windowTime is the work of the applier that may be proposed and not applied. It is longer than a round trip between regions,
	// so that the applier does not run dry.
	windowTime = 400 * time.Millisecond
	// leastWindow is the window in bytes at the start, and after a stall.
	leastWindow = 64 << 10
	// speedMemory is about how much work of the applier its speed is taken from.
	speedMemory = time.Second
	// replacedPerByte is about how many bytes of stored items the applier deletes in the time that it takes for a byte of an entry.
	replacedPerByte = 8
)

// applySpeed measures how many bytes the applier takes in windowTime. Only the applier calls note.
type applySpeed struct {
	bytes, seconds float64 // sums in which older work counts less
	window         atomic.Int64
}

// note records that bytes of payload were applied.
func (s *applySpeed) note(bytes uint64, took time.Duration) {
	kept := float64(speedMemory) / float64(speedMemory+took)
	s.bytes = s.bytes*kept + float64(bytes)
	s.seconds = s.seconds*kept + took.Seconds()

	// The first few entries say little, so the window grows no faster than the work that was seen.
	s.window.Store(int64(s.bytes * min(windowTime.Seconds()/s.seconds, 4)))
}

// windowBytes returns how many bytes of client writes may be proposed and not applied.
func (s *applySpeed) windowBytes() int { return int(max(s.window.Load(), leastWindow)) }

// backlog has the entries of client writes that this leader has proposed and not applied, oldest first, with their work in bytes.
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

// after forgets the entries up to the index applied, and returns the bytes of the others.
func (b *backlog) after(applied uint64) int {
	for len(b.entries) > 0 && b.entries[0].index <= applied {
		b.bytes -= b.entries[0].bytes
		b.entries = b.entries[1:]
	}
	return b.bytes
}

// hiddenWork returns the work of a write that its size does not show, in bytes of the window.
func (r *Replica) hiddenWork(write []byte) int {
	if r.opts.Replaced == nil {
		return 0
	}
	return r.opts.Replaced(write) / replacedPerByte
}

// entryRoom is the work that the next entry of client writes may have, in bytes of the window.
type entryRoom struct {
	shared int // for several writes together
	alone  int // for a single write
}

// roomIn returns the room for an entry of at most so many bytes, if a part of a window is taken by entries that are not applied.
//
// A write is one entry, and cannot be divided. One that exceeds the whole window therefore waits until nothing else is in flight, where
// its caller can still withdraw it, and then keeps all others waiting.
func roomIn(window, unapplied, entryBytes int) entryRoom {
	room := entryRoom{alone: window - unapplied}
	room.shared = min(room.alone, window/2, entryBytes-entryOverhead)
	if unapplied == 0 {
		room.alone = math.MaxInt
	}
	return room
}

// nextEntryRoom returns the room for the next entry. A Driver has no window, because its runs must not depend on real time.
func (l *loop) nextEntryRoom() entryRoom {
	unapplied := l.backlog.after(l.applied.get())
	if l.pacer == nil {
		return roomIn(math.MaxInt, 0, l.opts.Limits.EntryBytes)
	}
	return roomIn(l.speed.windowBytes(), unapplied, l.opts.Limits.EntryBytes)
}

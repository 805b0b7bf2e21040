package replica

import (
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

// backlog has the entries of client writes that this leader has proposed and not applied, oldest first.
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

// nextEntryBytes returns the size of the next entry of client writes, or 0 if they have to wait. A larger write still goes
// alone. A Driver has no window, because its runs must not depend on real time.
func (l *loop) nextEntryBytes() int {
	unapplied, most := l.backlog.after(l.applied.get()), l.opts.Limits.EntryBytes
	if l.pacer == nil {
		return most
	}

	window := l.speed.windowBytes()
	if unapplied >= window {
		return 0
	}
	return min(window/2, most)
}

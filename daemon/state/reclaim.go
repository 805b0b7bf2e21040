package state

import (
	"bytes"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// piece is a range of keys, both bounds included.
type piece struct{ first, last []byte }

// rangeOf returns the keys that a table spans.
func rangeOf(t pebble.SSTableInfo) piece { return piece{t.Smallest.UserKey, t.Largest.UserKey} }

func (p piece) meets(o piece) bool {
	return bytes.Compare(o.first, p.last) <= 0 && bytes.Compare(p.first, o.last) <= 0
}

// Reclaim gives the space of deleted keys and of replaced values back to the file system. Pebble does that only when enough new data has
// arrived, and a full disk takes none. Commits continue meanwhile. Without writes since the last call, it does nothing.
//
// A compaction needs room for its output before it frees its input, so Reclaim compacts one table of the lowest level at a time. It leaves
// out those for which the disk has no room, and the next call tries them again. It returns early when ctx ends or the store is being
// closed. Keys that an open view still shows keep their space.
func (s *Store) Reclaim(ctx context.Context) error { return s.reclaimInTurn(ctx, false) }

// ReclaimUrgently is Reclaim for a disk that is full, be it this member's or that of a member that needs a snapshot. It also drops
// the keys that open views show, by detaching these views. Checkpoints lack the keys at once, and the space is free when the views are
// closed, see RequestRoom.
func (s *Store) ReclaimUrgently(ctx context.Context) error { return s.reclaimInTurn(ctx, true) }

func (s *Store) reclaimInTurn(ctx context.Context, detach bool) error {
	return s.inTurn(ctx, func() error {
		s.bulkDeletions.Store(0)
		if s.reclaimed.Swap(true) {
			return nil
		}
		complete, err := s.reclaim(ctx, detach)
		if !complete {
			s.reclaimed.Store(false)
		}
		return err
	})
}

// BulkDeletions returns how many keys and ranges were removed from the tables of Options.Bulky since Reclaim last began. Ordinary writes
// remove other keys all the time, and those free little space.
func (s *Store) BulkDeletions() uint64 { return s.bulkDeletions.Load() }

// BulkDeleted reports whether there were any BulkDeletions.
func (s *Store) BulkDeleted() bool { return s.BulkDeletions() > 0 }

// Reclaiming reports whether Reclaim is at work.
func (s *Store) Reclaiming() bool { return s.background.pieces.Load() != nil }

func (s *Store) reclaim(ctx context.Context, detach bool) (complete bool, err error) {
	defer s.background.hurry()()
	levels, err := pebbleOf(s).SSTables()
	if err != nil {
		return false, err
	}
	lowest := len(levels) - 1
	pieces := piecesOf(levels[lowest])
	s.background.pieces.Store(&pieces)
	defer s.background.pieces.Store(nil)
	if s.background.unflushed.Load() > 0 || s.FlushedIndex() < s.Position().Applied.Index {
		if err := s.flush(); err != nil {
			return false, err
		}
	}
	if detach {
		if _, err := s.heads.detachEarlier(time.Time{}); err != nil {
			return false, err
		}
	}
	levels, err = pebbleOf(s).SSTables()
	if err != nil {
		return false, err
	}

	// Any table above the lowest level may delete or replace what lies below it.
	var newer []piece
	for _, t := range slices.Concat(levels[:lowest]...) {
		newer = append(newer, rangeOf(t))
	}
	return s.compactPieces(ctx, pieces, func(p piece) bool { return slices.ContainsFunc(newer, p.meets) })
}

// compactPieces compacts the wanted pieces for which the disk has room, and reports whether these were all.
func (s *Store) compactPieces(ctx context.Context, pieces []piece, wanted func(piece) bool) (complete bool, err error) {
	complete = true
	for _, p := range pieces {
		if !wanted(p) {
			continue
		}
		if ctx.Err() != nil || s.closing() {
			return false, nil
		}
		levels, err := pebbleOf(s).SSTables()
		if err != nil {
			return false, err
		}
		// A quarter of the free space stays for the log and for flushes.
		if usage, err := s.fs.GetDiskUsage(s.dir); err == nil && largestStep(levels, p) > usage.AvailBytes/4*3 {
			complete = false
			continue
		}
		s.compact(p)
		if err := s.fuse.error(); err != nil {
			return false, err
		}
		s.removeObsolete(ctx) // The next piece needs the room.
	}
	return complete, nil
}

// AwaitCompactions returns when the compactions that are under way have ended and their input is deleted, or after limit. Stores that
// share a nearly full disk take turns this way, because each compaction needs room for its output. It returns at once in the
// foreground, and early if the store fails or is being closed.
func (s *Store) AwaitCompactions(limit time.Duration) {
	if s.obsolete != nil || s.enter() != nil {
		return
	}
	defer s.leave()
	defer s.background.hurry()()
	ctx, cancel := context.WithTimeout(s.fuse.intact, limit)
	defer cancel()
	s.await(ctx, func() int64 {
		m := pebbleOf(s).Metrics()
		return m.Compact.NumInProgress + m.Table.ObsoleteCount
	})
}

// removeObsolete returns when the tables that Pebble no longer needs are removed, or early as await does. It does not wait for
// tables that a view still reads.
func (s *Store) removeObsolete(ctx context.Context) {
	s.await(ctx, func() int64 { return pebbleOf(s).Metrics().Table.ObsoleteCount })
	if s.obsolete != nil {
		s.obsolete.remove(s.fs)
	}
}

// await returns when pending returns 0, or early if ctx ends, the store fails or is being closed. It polls, because Pebble updates
// its metrics only after it has called the listener. The first pauses are short, because most deletions take microseconds.
func (s *Store) await(ctx context.Context, pending func() int64) {
	for pause := time.Microsecond; pending() > 0; pause = min(2*pause, 2*time.Millisecond) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if s.closing() || s.fuse.error() != nil {
			return
		}
	}
}

// piecesOf divides all keys into pieces, each of which overlaps at most one of the tables of a level, which are ascending.
func piecesOf(level []pebble.SSTableInfo) []piece {
	pieces := []piece{{first: []byte{table}}}
	for _, t := range level[:max(len(level)-1, 0)] {
		if p, last := &pieces[len(pieces)-1], slices.Clone(t.Largest.UserKey); bytes.Compare(p.first, last) < 0 {
			p.last = last
			pieces = append(pieces, piece{first: append(slices.Clone(last), 0)})
		}
	}
	pieces[len(pieces)-1].last = []byte{0xff}
	return pieces
}

// nextPiece returns the first key of the piece after the one that contains key; nil: there is none.
func nextPiece(pieces []piece, key []byte) []byte {
	if i := sort.Search(len(pieces), func(i int) bool { return bytes.Compare(pieces[i].first, key) > 0 }); i < len(pieces) {
		return pieces[i].first
	}
	return nil
}

// largestStep returns about how many bytes the largest of the compactions reads that bring p down to the lowest level. Each of them
// takes whole tables of one level, and those of the next level that overlap them.
func largestStep(levels [][]pebble.SSTableInfo, p piece) (most uint64) {
	var above uint64 // the input from the level above
	reach := p       // of that input
	for n, level := range levels {
		_, here := cover(level, reach)
		if above > 0 {
			most = max(most, above+here)
		}
		if len(level) == 0 {
			continue
		}
		reach, above = cover(level, p)
		for n == 0 { // its tables overlap each other
			wider, size := cover(level, reach)
			if size == above {
				break
			}
			reach, above = wider, size
		}
	}
	return most
}

// cover returns the range of p together with the tables that overlap it, and their size in bytes.
func cover(level []pebble.SSTableInfo, p piece) (all piece, size uint64) {
	all = p
	for _, t := range level {
		if !p.meets(rangeOf(t)) {
			continue
		}
		size += t.Size
		if bytes.Compare(t.Smallest.UserKey, all.first) < 0 {
			all.first = t.Smallest.UserKey
		}
		if bytes.Compare(t.Largest.UserKey, all.last) > 0 {
			all.last = t.Largest.UserKey
		}
	}
	return all, size
}

// compact brings p down to the lowest level. An error blows the fuse.
func (s *Store) compact(p piece) {
	// If the store fails meanwhile, the compactions that are left never begin.
	err := pebbleOf(s).Compact(s.fuse.intact, p.first, p.last, false)
	if err != nil {
		s.fuse.blow(err)
	}
}

// closing reports whether Close waits for the calls that are under way.
func (s *Store) closing() bool {
	s.users.Lock()
	defer s.users.Unlock()
	return s.users.closed
}

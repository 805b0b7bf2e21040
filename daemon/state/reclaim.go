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

// Reclaim returns the space used by deleted keys and overwritten values to the file system. Pebble alone only
// does so once enough new data has arrived, which never happens on a full disk. Commits continue in the
// meantime. If nothing was written since the last call, Reclaim does nothing.
//
// A compaction needs space for its output before it frees its input, so Reclaim compacts one bottom-level
// SSTable at a time. It skips those that do not fit, and the next call retries them. It returns early when
// ctx ends or the store is closing. Keys that are still visible to an open view are not reclaimed.
func (s *Store) Reclaim(ctx context.Context) error { return s.reclaimInTurn(ctx, false) }

// ReclaimUrgently is like Reclaim, for use when a disk is full, either on this member or on one that needs a
// snapshot. It detaches open views so that it can also drop the keys visible to them. Checkpoints omit those
// keys immediately, and the space is freed when the views close; see RequestRoom.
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

// Reclaiming reports whether Reclaim is running.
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

// compactPieces compacts each wanted piece for which there is enough disk space, and reports whether it
// compacted them all.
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
		// Leave a quarter of the free space for the log and for flushes.
		if usage, err := s.fs.GetDiskUsage(s.dir); err == nil && largestStep(levels, p) > usage.AvailBytes/4*3 {
			complete = false
			continue
		}
		s.compact(p)
		if err := s.fuse.error(); err != nil {
			return false, err
		}
		s.removeObsolete(ctx) // The next piece needs the space.
	}
	return complete, nil
}

// AwaitCompactions waits up to limit for the running compactions to finish and their input files to be
// deleted. Stores that share a nearly full disk use it to take turns, because each compaction needs space for
// its output. It returns immediately in foreground mode, and early if the store fails or is closing.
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

// removeObsolete waits until Pebble's obsolete SSTables are removed, or returns early under the same
// conditions as await. It does not wait for SSTables that a view still reads.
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

// piecesOf splits the key space into pieces that each overlap at most one SSTable in level, which must be
// sorted.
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

// nextPiece returns the first key of the piece after the one that contains key, or nil if there is none.
func nextPiece(pieces []piece, key []byte) []byte {
	if i := sort.Search(len(pieces), func(i int) bool { return bytes.Compare(pieces[i].first, key) > 0 }); i < len(pieces) {
		return pieces[i].first
	}
	return nil
}

// largestStep estimates the input size of the largest compaction needed to push p down to the bottom level.
// Each compaction reads whole SSTables from one level, plus the overlapping ones from the next.
func largestStep(levels [][]pebble.SSTableInfo, p piece) (most uint64) {
	var above uint64 // the input from the level above
	reach := p       // that input's key range
	for n, level := range levels {
		_, here := cover(level, reach)
		if above > 0 {
			most = max(most, above+here)
		}
		if len(level) == 0 {
			continue
		}
		reach, above = cover(level, p)
		for n == 0 { // L0 tables overlap each other.
			wider, size := cover(level, reach)
			if size == above {
				break
			}
			reach, above = wider, size
		}
	}
	return most
}

// cover extends p to span the SSTables in level that overlap it, and also returns their total size in bytes.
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

// closing reports whether Close has been called and is waiting for in-flight calls.
func (s *Store) closing() bool {
	s.users.Lock()
	defer s.users.Unlock()
	return s.users.closed
}

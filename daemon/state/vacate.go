package state

import (
	"context"
	"fmt"
	"sync"
)

const (
	// maxVacated bounds the ranges that wait for CompactVacated. Pebble's own compactions reach the others later.
	maxVacated = 1 << 14
	// vacatedBytes is the size below which a range is not worth rewriting the tables that it shares with other keys.
	vacatedBytes = 32 << 10
)

// vacated has the ranges that were emptied for good since the last CompactVacated.
type vacated struct {
	mu     sync.Mutex
	ranges []piece
}

func (v *vacated) add(ranges []piece) {
	if len(ranges) == 0 {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ranges = append(v.ranges, ranges[:min(len(ranges), maxVacated-len(v.ranges))]...)
}

func (v *vacated) take() (ranges []piece) {
	v.mu.Lock()
	defer v.mu.Unlock()
	ranges, v.ranges = v.ranges, nil
	return ranges
}

// Vacate notes that no key in [lower, upper) exists after this batch, so that CompactVacated frees the space. The note is not durable.
// The batch keeps both slices.
func (b *Batch) Vacate(lower, upper []byte) {
	if b.vacated == nil {
		b.vacated = &vacated{}
	}
	b.vacated.add([]piece{{lower, upper}})
}

// CompactVacated gives the space of the ranges that batches have vacated back to the file system. Pebble would do that only when
// enough new data has arrived. It returns early when ctx ends or the store is being closed, and must not run together with Reclaim.
func (s *Store) CompactVacated(ctx context.Context) error {
	ranges := s.vacated.take()
	if len(ranges) == 0 {
		return nil
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	defer s.background.hurry()()
	err := s.flush()
	for _, p := range ranges {
		if err != nil || ctx.Err() != nil || s.closing() {
			break
		}
		var size uint64
		size, err = s.db.EstimateDiskUsage(p.first, p.last)
		if err == nil && size >= vacatedBytes {
			s.compact(p)
			err = s.fuse.error()
		}
	}
	if err != nil {
		return fmt.Errorf("compact deleted data in %s: %w", s.dir, err)
	}
	return nil
}

// smallRange is the size up to which Size reads a range.
const smallRange = 16 << 10

// Size estimates the bytes that the keys in [lower, upper) take on the disk, from the indexes of the tables. Writes that are not flushed
// yet count only in a small range, which Size reads: a block of a table would overstate it.
func (v *View) Size(lower, upper []byte) (bytes uint64, err error) {
	it := v.Iter(lower, upper)
	for ok := it.First(); ok && bytes < smallRange; ok = it.Next() {
		bytes += uint64(len(it.Key()) + len(it.Value()))
	}
	if err := it.Close(); err != nil || bytes < smallRange {
		return bytes, err
	}
	stored, err := v.s.db.EstimateDiskUsage(lower, upper)
	return max(bytes, stored), err
}

package wal

import "fmt"

// KeepFrom returns the highest index for DropHead that keeps at least the given number of bytes of
// frames: the first index of a segment, or FirstIndex().
func (l *Log) KeepFrom(bytes int64) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	x := &l.mu.index
	for n := len(x.segments) - 1; n > 0; n-- {
		if bytes -= x.segments[n].end; bytes <= 0 {
			return min(x.segments[n].base.Index, x.hs.commit) + 1
		}
	}
	return x.base.Index + 1
}

// SegmentEnd returns the lowest index from index on up to which DropHead can drop all entries. If sealed is false, there is none
// before the next segment begins.
func (l *Log) SegmentEnd(index uint64) (last uint64, sealed bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	x := &l.mu.index
	for _, s := range x.segments[1:] {
		if b := s.base; b.Index >= max(index, x.base.Index) && b.Index <= x.lastIndex() && x.term(b.Index) == b.Term {
			return b.Index, true
		}
	}
	return 0, false
}

// Seal begins the next segment, so that DropHead can drop the present entries. After an error every later call fails.
func (l *Log) Seal() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.mu.failed != nil || l.mu.tail().end == segmentHeaderBytes {
		return l.mu.failed
	}
	if err := l.rotate(); err != nil {
		return l.fail(fmt.Errorf("seal the log after index %d: %w", l.mu.lastIndex(), err))
	}
	return nil
}

// BytesAfter returns about how many bytes of frames follow entry index; it may count up to one segment
// too many.
func (l *Log) BytesAfter(index uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	x := &l.mu.index
	if index >= x.lastIndex() {
		return 0
	}
	var bytes int64
	for n := len(x.segments) - 1; n >= 0; n-- {
		bytes += x.segments[n].end
		if x.segments[n].base.Index <= index {
			break
		}
	}
	return bytes
}

// BytesFrom returns the size of the frames from entry index on. Unlike BytesAfter, it does not round up to whole segments.
func (l *Log) BytesFrom(index uint64) (bytes int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, s := range l.mu.index.segments {
		if s.positions.count == 0 || s.next() <= index {
			continue
		}
		start := s.positions.seek(max(index, s.first) - s.first)
		bytes += int64(s.positions.end - s.positions.next(&start).off)
	}
	return bytes
}

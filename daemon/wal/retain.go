package wal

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

package state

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
	stored, err := pebbleOf(v.s).EstimateDiskUsage(lower, upper)
	return max(bytes, stored), err
}

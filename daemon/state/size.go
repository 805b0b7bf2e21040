package state

// smallRange is the size up to which Size measures a range by reading it.
const smallRange = 16 << 10

// Size estimates the disk space used by the keys in [lower, upper) from the SSTable indexes. It reads small
// ranges instead, because rounding up to a block would overstate them. Unflushed writes are only counted in
// small ranges.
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

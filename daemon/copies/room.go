package copies

import (
	"errors"
	"math"
	"slices"
)

// Copies apply entries after these were accepted, and index their items at once. So they take smaller steps on a disk that is almost full,
// and stop before it overflows; the log keeps what they need meanwhile.
const (
	// batchShare is the part of the free space that the entries of one batch may have. Their items take several times as much.
	batchShare = 32
	// deletionBytes is what a deletion counts for: the index notes the removal of each term of an item, which may be this large.
	deletionBytes = 64 << 10
	// indexReserves is how many times Options.Reserve must be free for indexing that no entry waits for. Clients need as much to write.
	indexReserves = 2
)

var errNoRoom = errors.New("the disk is almost full")

// batchLimits returns about how much of the log the copies apply in one batch with so much free space, and how many deletions of items.
// Both are 0 below the mark at which the member refuses all writes.
func batchLimits(free, reserve uint64) (bytes, deletions uint64) {
	if free < reserve/2 {
		return 0, 0
	}
	return min(max(free/batchShare, 1), readBytes), max(free/batchShare/deletionBytes, 1)
}

// yields reports whether the copies must wait for the space of deleted data. On a full disk, the compactions that free it leave no room
// for those of another copy.
func (m *Manager) yields() bool {
	return slices.ContainsFunc(m.all(), func(h *held) bool { return h.alive() && h.store.Reclaiming() }) && m.opts.below(indexReserves)
}

// LagBytes returns about the size of the entries that the replica has applied and the copies have not.
func (m *Manager) LagBytes() uint64 {
	if !slices.ContainsFunc(m.all(), (*held).alive) {
		return 0
	}
	r, err := m.opts.Replica()
	if err != nil {
		return 0
	}
	applied := r.AppliedBytes()
	return applied - min(applied, m.stored.Load())
}

// free returns the free space of the disk in bytes; math.MaxUint64 if the file system does not say.
func (o *Options) free() uint64 {
	disk, err := o.FS.GetDiskUsage(o.FS.PathDir(o.Dir))
	if err != nil || disk.TotalBytes == 0 {
		return math.MaxUint64
	}
	return disk.AvailBytes
}

// below reports whether the disk has less than so many times Options.Reserve free.
func (o *Options) below(reserves uint64) bool { return o.free() < reserves*o.Reserve() }

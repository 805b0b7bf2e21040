package space

import "math"

// The search index makes the state grow by more than the entries that cause it. These estimates decide how much may be under way at
// once. They need not be bounds, because the state waits for the room that it really needs.
const (
	// growth is how many times its size an entry is expected to take in the log and in the state together. A text whose words are all
	// distinct takes about five times its size.
	growth = 8
	// maxLagBytes bounds the lag of the copies of shards that counts as used space. Shards refuse writes at that distance. A longer lag
	// is that of a member that catches up, which must not seem full on a large disk.
	maxLagBytes = 64 << 20

	// itemTermBytes is about the size of the terms of the largest item.
	itemTermBytes = 128 << 10
	// termShare is the part of the usable space that the terms of one write should take. They are written twice, by a flush and by
	// a compaction, and a stream has eight writes under way. With more than refusedShare, a write is refused.
	termShare    = 16
	refusedShare = 4
)

// TermBytesAtOnce returns the size of the terms that one write should remove from the search index or add to it, apart from those of
// its last item; math.MaxUint64 on a disk of unknown size.
func (d Disk) TermBytesAtOnce() uint64 {
	if d.TotalBytes == 0 {
		return math.MaxUint64
	}
	return (d.FreeBytes - min(d.FreeBytes, reserveOf(d.TotalBytes).floor)) / termShare
}

// ItemsAtOnce returns how many items of any size are within TermBytesAtOnce: at least 1.
func (d Disk) ItemsAtOnce() uint64 { return max(d.TermBytesAtOnce()/itemTermBytes, 1) }

// RefusesDeleting returns a *FullError if there is no room for one write that deletes items whose terms have termBytes, or nil. As much
// as one item has is accepted like any deletion.
func (d Disk) RefusesDeleting(termBytes uint64) error {
	if spent := d.Room().Spent; spent != nil {
		return spent
	}
	need := reserveOf(d.TotalBytes).floor + refusedShare*(termBytes-min(termBytes, itemTermBytes))
	if d.TotalBytes > 0 && d.FreeBytes < need {
		return &FullError{FreeBytes: d.FreeBytes, NeedBytes: need, Deletion: true, TooMany: true}
	}
	return nil
}

package entity

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// tableLostIndexes is not part of the digest, because the members of a restored cluster must have the same digest even if some
// of them run a release that does not write it.
const tableLostIndexes = 0x0f

// MaxLostRanges is how many recoveries and restores LostIndexes covers. Older ones are dropped.
const MaxLostRanges = 64

// IndexRange is the log indexes between After and Before, excluding both.
type IndexRange struct{ After, Before uint64 }

// LostIndexes are the log indexes that writes may have had before a recovery or a restore lost them. No write in the current log
// has such an index. The ranges are ascending and disjoint.
type LostIndexes []IndexRange

// The record of LostIndexes.
//
//	| 1 u8 | count uvarint | after u64, before u64 … |
const (
	lostIndexesVersion = 1
	indexRangeBytes    = 16
)

// LostIndexesKey returns the one key of the LostIndexes.
func LostIndexesKey() []byte { return []byte{tableLostIndexes} }

// With returns l with the range of a later recovery or restore. If that continued from the middle of the newest range, the rest of
// that range never reached the log, so added determines where the combined range ends.
func (l LostIndexes) With(added IndexRange) LostIndexes {
	earlier := l
	if len(l) > 0 && added.After < l[len(l)-1].Before {
		added.After = min(added.After, l[len(l)-1].After)
		earlier = l[:len(l)-1]
	}

	all := slices.Concat(earlier, LostIndexes{added})
	return all[max(0, len(all)-MaxLostRanges):]
}

// Floor returns the highest index up to index that is not lost.
func (l LostIndexes) Floor(index uint64) uint64 {
	for _, r := range l {
		if r.After < index && index < r.Before {
			return r.After
		}
	}
	return index
}

// Contains reports whether index is lost.
func (l LostIndexes) Contains(index uint64) bool { return l.Floor(index) != index }

// Encode returns the record of l.
func (l LostIndexes) Encode() []byte {
	b := binary.AppendUvarint([]byte{lostIndexesVersion}, uint64(len(l)))
	for _, r := range l {
		b = binary.LittleEndian.AppendUint64(b, r.After)
		b = binary.LittleEndian.AppendUint64(b, r.Before)
	}
	return b
}

// DecodeLostIndexes reads what Encode wrote. Other bytes give a *FormatError.
func DecodeLostIndexes(b []byte) (LostIndexes, error) {
	d := fields.MakeReader(b)
	d.Version(lostIndexesVersion, lostIndexesVersion)
	l := make(LostIndexes, d.Count(indexRangeBytes))
	for i := range l {
		l[i] = IndexRange{After: d.U64(), Before: d.U64()}
	}
	return l, finish(&d, "lost indexes")
}

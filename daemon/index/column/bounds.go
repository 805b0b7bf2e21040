package column

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Bounds is the range of abbreviations in a block, also known as a zone map. It may be wider than necessary.
// The zero value is empty.
type Bounds struct{ Low, High value.Abbreviation }

// Unbounded covers all values.
var Unbounded = Bounds{1, math.MaxUint64}

// Empty reports whether b covers no values.
func (b Bounds) Empty() bool { return b.High == 0 }

func (b Bounds) union(other Bounds) Bounds {
	switch {
	case b.Empty():
		return other
	case other.Empty():
		return b
	}
	return Bounds{min(b.Low, other.Low), max(b.High, other.High)}
}

// GroupBlocks is the number of consecutive blocks whose bounds share a record. A block's bounds are the union
// of its entries, so a write can widen them without reading the record.
//
//	key    | table and collection | column, 16 | block / GroupBlocks u32 |
//	entry  | block % GroupBlocks u8 | low u64 | high u64 |
const GroupBlocks = 64

// Group holds the block bounds from one record.
type Group [GroupBlocks]Bounds

// Widen extends g to cover the entries in record.
func (g *Group) Widen(record []byte) error {
	d := fields.MakeReader(record)
	for d.Len() > 0 {
		block := d.U8()
		bounds := Bounds{value.Abbreviation(d.U64()), value.Abbreviation(d.U64())}
		if block >= GroupBlocks {
			d.Failf("block %d, limit %d", block, GroupBlocks-1)
			break
		}
		g[block] = g[block].union(bounds)
	}
	if err := d.End(); err != nil {
		return fmt.Errorf("bounds of a column: %w", err)
	}
	return nil
}

// appendEntry appends block's entry to b, unless bounds is empty.
func appendEntry(b []byte, block uint32, bounds Bounds) []byte {
	if bounds.Empty() {
		return b
	}
	b = append(b, byte(block%GroupBlocks))
	b = binary.LittleEndian.AppendUint64(b, uint64(bounds.Low))
	return binary.LittleEndian.AppendUint64(b, uint64(bounds.High))
}

// appendGroupKey appends the key of the bounds record for block k.
func (k BlockKey) appendGroupKey(b []byte) []byte {
	b = append(entity.AppendColumnBoundsPrefix(b, k.Collection), k.Column[:]...)
	return binary.BigEndian.AppendUint32(b, k.Block/GroupBlocks)
}

// GroupKeys returns the half-open key range of a column's bounds records. entity.NumberIn extracts the group
// number from such a key.
func GroupKeys(c entity.CollectionID, column ID) (lower, upper []byte) {
	last := BlockKey{c, math.MaxUint32, column}.appendGroupKey(nil)
	return BlockKey{c, 0, column}.appendGroupKey(nil), append(last, 0)
}

// GroupPrefix returns the prefix that key shares with its column's other bounds keys, or false if it is not a
// bounds key.
func GroupPrefix(key []byte) ([]byte, bool) {
	const prefixBytes = 1 + 4 + len(ID{})
	if len(key) < prefixBytes || !entity.IsColumnBounds(key) {
		return nil, false
	}
	return key[:prefixBytes], true
}

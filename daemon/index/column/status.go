package column

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// AllBlocks is the result of Status.Stored for a collection whose columns are complete.
const AllBlocks = math.MaxUint32

// Status records which blocks are stored. Every batch that changes items rewrites it with the sum of their
// digests. An earlier release changes the digests without updating it, which invalidates all columns.
//
// The sum is written with an offset. Release 0.4.0 wrote it without one, so its columns, which have no layouts and
// abbreviate most timestamps as strings, are invalid too.
//
//	| 1 u8 | sum, 32 | collection u32, blocks u32 … |
//
// blocks is the number of stored blocks in a collection that is being converted.
type Status struct {
	void bool
	// unconverted holds the number of leading blocks that are stored, for each collection that lacks the others.
	unconverted map[entity.CollectionID]uint32
}

const (
	statusVersion = 1
	// mixedBit is set in blocks if a release up to 0.8.0 was stopped while it replaced the columns of 0.4.0. The store
	// then has blocks of both formats, so all columns are invalid.
	mixedBit = 1 << 31
)

// sumOffset is added to the sum in a Status.
var sumOffset = state.DecodeSum([]byte("columns have layouts and all times")[:32])

// sumOf returns the part of a digest that changes whenever an item or its number does.
func sumOf(d state.Digest) state.Sum { return d.Sums[entity.SumItems].Plus(d.Sums[entity.SumIndexes]) }

// DecodeStatus returns the Status of a state with digest d. record is the value of entity.ColumnStatusKey, or
// empty if it is missing.
func DecodeStatus(record []byte, d state.Digest) (Status, error) {
	var s Status
	var sum state.Sum
	isMixed := false
	if len(record) > 0 {
		r := fields.MakeReader(record)
		r.Version(statusVersion, statusVersion)
		written := r.Array32()
		sum = state.DecodeSum(written[:])
		for r.Len() > 0 {
			c, blocks := entity.CollectionID(r.U32()), r.U32()
			isMixed = isMixed || blocks&mixedBit != 0
			s.set(c, blocks)
		}
		if err := r.End(); err != nil {
			return Status{}, fmt.Errorf("status of the columns: %w", err)
		}
	}

	matchesItems := d.Version == entity.DigestVersion && sum == sumOf(d).Plus(sumOffset)
	if !matchesItems || isMixed {
		return Status{void: true}, nil
	}
	return s, nil
}

// loadStatus reads the Status from view, whose digest is d.
func loadStatus(view *state.View, d state.Digest) (Status, error) {
	record, _, err := view.Get(entity.ColumnStatusKey())
	if err != nil {
		return Status{}, fmt.Errorf("read the status of the columns: %w", err)
	}
	return DecodeStatus(record, d)
}

func (s *Status) append(b []byte, sum state.Sum) []byte {
	b = sum.Plus(sumOffset).Append(append(b, statusVersion))
	for _, c := range slices.Sorted(maps.Keys(s.unconverted)) {
		b = binary.LittleEndian.AppendUint32(b, uint32(c))
		b = binary.LittleEndian.AppendUint32(b, s.unconverted[c])
	}
	return b
}

// Stored returns the number of c's leading blocks that are stored.
func (s *Status) Stored(c entity.CollectionID) uint32 {
	if stored, ok := s.unconverted[c]; ok || s.void {
		return stored
	}
	return AllBlocks
}

// set records the number of c's leading blocks that are stored.
func (s *Status) set(c entity.CollectionID, stored uint32) {
	if stored == AllBlocks {
		delete(s.unconverted, c)
		return
	}
	if s.unconverted == nil {
		s.unconverted = map[entity.CollectionID]uint32{}
	}
	s.unconverted[c] = stored
}

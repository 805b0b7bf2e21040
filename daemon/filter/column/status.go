package column

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/state"
)

// AllBlocks is the result of Status.Stored for a collection whose columns are complete.
const AllBlocks = math.MaxUint32

// Status records which blocks are stored. Every batch that changes items rewrites it with the sum of their
// digests. An earlier release changes the digests without updating it, which invalidates all columns.
//
// Release 0.4.0 keeps a column for every path. It would miss the values of spilled items and would not
// maintain layouts, so the sum is written with an offset that invalidates the columns for that release. Its
// own columns satisfy this package's invariant, and are kept unless there are too many. They are not current,
// however: they have no layouts, and abbreviate most timestamps as strings. They serve reads while being
// converted.
//
//	| 1 u8 | sum, 32 | collection u32, blocks u32 … |
//
// blocks is the number of stored blocks or, with currentBit, the number of current blocks if that is lower.
type Status struct {
	void      bool
	unbounded bool // the columns were written by release 0.4.0
	outdated  bool // no block is current, in any collection
	// unconverted tracks collections written by an earlier release until all their blocks are current.
	unconverted map[entity.CollectionID]progress
}

// progress counts a collection's leading blocks that are stored and current.
type progress struct{ stored, current uint32 }

const (
	statusVersion = 1
	currentBit    = 1 << 31
)

var (
	// sumOffset is added to the sum in a Status.
	sumOffset = state.DecodeSum([]byte("columns have layouts and all times")[:32])
	// boundedOffset is the offset written by builds that limited the number of columns but did not store
	// layouts.
	boundedOffset = state.DecodeSum([]byte("a bounded number of paths has columns")[:32])
)

// sumOf returns the part of a digest that changes whenever an item or its number does.
func sumOf(d state.Digest) state.Sum { return d.Sums[entity.SumItems].Plus(d.Sums[entity.SumIndexes]) }

// DecodeStatus returns the Status of a state with digest d. record is the value of entity.ColumnStatusKey, or
// empty if it is missing.
func DecodeStatus(record []byte, d state.Digest) (Status, error) {
	var s Status
	var sum state.Sum
	if len(record) > 0 {
		r := fields.MakeReader(record)
		r.Version(statusVersion, statusVersion)
		written := r.Array32()
		sum = state.DecodeSum(written[:])
		for r.Len() > 0 {
			c, blocks := entity.CollectionID(r.U32()), r.U32()
			if blocks&currentBit == 0 {
				s.set(c, progress{blocks, blocks})
			} else {
				s.set(c, progress{s.Stored(c), blocks &^ currentBit})
			}
		}
		if err := r.End(); err != nil {
			return Status{}, fmt.Errorf("status of the columns: %w", err)
		}
	}

	if d.Version != entity.DigestVersion {
		return Status{void: true}, nil
	}
	s.unbounded = sum == sumOf(d)
	s.outdated = s.unbounded || sum == sumOf(d).Plus(boundedOffset)
	if !s.outdated && sum != sumOf(d).Plus(sumOffset) {
		return Status{void: true}, nil
	}
	return s, nil
}

// loadStatus reads the Status from view, whose digest is d. Collections with too many columns are marked as
// unconverted and returned in excessive.
func loadStatus(view *state.View, d state.Digest) (s Status, excessive []entity.CollectionID, err error) {
	record, _, err := view.Get(entity.ColumnStatusKey())
	if err != nil {
		return Status{}, nil, fmt.Errorf("read the status of the columns: %w", err)
	}
	s, err = DecodeStatus(record, d)
	if err != nil || !s.unbounded {
		return s, nil, err
	}

	excessive, err = findExcessive(view)
	for _, c := range excessive {
		s.set(c, progress{})
	}
	return s, excessive, err
}

// findExcessive returns the collections with more than maxColumns attribute columns. It seeks once per
// column, and skips the rest of a collection once the limit is exceeded.
func findExcessive(view *state.View) (excessive []entity.CollectionID, err error) {
	it := view.Iter(entity.AppendColumnBoundsPrefix(nil, 0), entity.ColumnStatusKey())
	defer closing.Into(&err, it)

	columns := map[entity.CollectionID]int{}
	for ok := it.First(); ok; {
		prefix, isGroup := GroupPrefix(it.Key())
		if !isGroup {
			return nil, fmt.Errorf("key %x is not a column bounds key", it.Key())
		}
		c, column := entity.CollectionOf(prefix), ID(prefix[len(prefix)-len(ID{}):])
		if column.IsAttribute() {
			columns[c]++
		}

		_, next := GroupKeys(c, column)
		if columns[c] > maxColumns {
			excessive = append(excessive, c)
			_, next = GroupKeys(c, lastID)
		}
		ok = it.SeekGE(next)
	}
	return excessive, nil
}

func (s *Status) append(b []byte, sum state.Sum) []byte {
	b = sum.Plus(sumOffset).Append(append(b, statusVersion))
	appendBlocks := func(c entity.CollectionID, blocks uint32) {
		b = binary.LittleEndian.AppendUint32(b, uint32(c))
		b = binary.LittleEndian.AppendUint32(b, blocks)
	}

	for _, c := range slices.Sorted(maps.Keys(s.unconverted)) {
		p := s.unconverted[c]
		if p.stored != AllBlocks {
			appendBlocks(c, p.stored)
		}
		if p.current != p.stored {
			appendBlocks(c, p.current|currentBit)
		}
	}
	return b
}

// Stored returns the number of c's leading blocks that are stored.
func (s *Status) Stored(c entity.CollectionID) uint32 {
	if p, ok := s.unconverted[c]; ok || s.void {
		return p.stored
	}
	return AllBlocks
}

// Current returns the number of c's leading blocks that are stored in the current format. For other blocks,
// layouts are meaningless, and readers must correct abbreviations with Block.FindTimes and Bounds.WithTimes.
func (s *Status) Current(c entity.CollectionID) uint32 {
	if s.void || s.outdated {
		return 0
	}
	if p, ok := s.unconverted[c]; ok {
		return p.current
	}
	return AllBlocks
}

// set records the conversion progress of collection c.
func (s *Status) set(c entity.CollectionID, p progress) {
	if p.current == AllBlocks {
		delete(s.unconverted, c)
		return
	}
	if s.unconverted == nil {
		s.unconverted = map[entity.CollectionID]progress{}
	}
	s.unconverted[c] = p
}

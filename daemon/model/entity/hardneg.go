package entity

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// HardNeg records whether a user hides an item, and by which operation. It is an element of a CRDT set: operations
// accepted on both sides of a partition merge to the same result everywhere. The last operation wins. An item that
// was shown again keeps its HardNeg, so that an operation that arrives late can be compared with it.
type HardNeg struct {
	Hidden bool `json:"Hidden"`
	// Stamp is the time of the operation: the stamp of the entry, or that of the member that accepted it.
	Stamp ident.Stamp `json:"Stamp"`
	// Origin is the source of the stamp; zero: the log. Seq distinguishes operations with equal origin and stamp:
	// for the log it is the place in the entry, for a chain of an outbox it counts from OperationSeq.
	Origin ident.Incarnation `json:"Origin"`
	Seq    uint64            `json:"Seq"`
}

// OperationSeq returns the first Seq for the records of an outbox operation. It keeps operations in order when
// apply limits their stamps to the same value.
func OperationSeq(place uint64) uint64 { return place << 16 }

// Compare orders operations by stamp, then by origin, then by place. No two operations are equal; if they were,
// hiding would win.
func (h HardNeg) Compare(o HardNeg) int {
	return cmp.Or(
		cmp.Compare(h.Stamp, o.Stamp),
		bytes.Compare(h.Origin[:], o.Origin[:]),
		cmp.Compare(h.Seq, o.Seq),
		cmp.Compare(h.flags(), o.flags()),
	)
}

// Merge returns the later of the two.
func (h HardNeg) Merge(o HardNeg) HardNeg {
	if h.Compare(o) < 0 {
		return o
	}
	return h
}

// The record of a hard negative.
//
//	| 1 u8 | flags u8 | stamp u64 | origin 16 | seq uvarint |
//
// Flags: 1 hidden.
const (
	hardNegVersion = 1

	hardNegHidden = 1
)

func (h HardNeg) flags() byte {
	if h.Hidden {
		return hardNegHidden
	}
	return 0
}

// Append appends the record of h to b.
func (h HardNeg) Append(b []byte) []byte {
	b = append(b, hardNegVersion, h.flags())
	b = binary.LittleEndian.AppendUint64(b, uint64(h.Stamp))
	b = append(b, h.Origin[:]...)
	return binary.AppendUvarint(b, h.Seq)
}

// DecodeHardNeg reads what Append wrote. Other bytes give a *FormatError.
func DecodeHardNeg(b []byte) (HardNeg, error) {
	d := fields.MakeReader(b)
	d.Version(hardNegVersion, hardNegVersion)
	flags := d.U8()
	if flags&^hardNegHidden != 0 {
		d.Failf("unknown flags %#x", flags)
	}
	h := HardNeg{Hidden: flags == hardNegHidden, Stamp: ident.Stamp(d.U64()), Origin: d.Array16(), Seq: d.Uvarint()}
	return h, finish(&d, "hardneg")
}

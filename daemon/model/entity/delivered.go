package entity

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// Delivered records which operations of one outbox chain the log contains.
type Delivered struct {
	Seq   uint64            // place of the last operation, from 1
	Hash  [16]byte          // of that operation, which covers all before it
	Owner ident.Incarnation // of the data directory whose outbox the chain is from
	// Gone is the log's stamp when the owner was found not to be a member; 0: it is a member.
	Gone ident.Stamp
}

// The record of a Delivered.
//
//	| 1 u8 | seq uvarint | hash 16 | owner 16 | gone u64, a stamp |
const deliveredVersion = 1

// Append appends the record of d to b.
func (d Delivered) Append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, deliveredVersion), d.Seq)
	b = append(append(b, d.Hash[:]...), d.Owner[:]...)
	return binary.LittleEndian.AppendUint64(b, uint64(d.Gone))
}

// DecodeDelivered reads what Append wrote. Other bytes give a *FormatError.
func DecodeDelivered(b []byte) (Delivered, error) {
	d := fields.MakeReader(b)
	d.Version(deliveredVersion, deliveredVersion)
	out := Delivered{Seq: d.Uvarint(), Hash: d.Array16(), Owner: d.Array16(), Gone: ident.Stamp(d.U64())}
	return out, finish(&d, "delivered")
}

// Forgotten is a log time. The delivery records of chains whose owner was removed before it are deleted, and older
// operations of such chains are refused.
type Forgotten struct{ Before ident.Stamp }

// The record of a Forgotten.
//
//	| 1 u8 | before u64, a stamp |
const forgottenVersion = 1

// Encode returns the record of f.
func (f Forgotten) Encode() []byte {
	return binary.LittleEndian.AppendUint64([]byte{forgottenVersion}, uint64(f.Before))
}

// DecodeForgotten reads what Encode wrote. Other bytes give a *FormatError.
func DecodeForgotten(b []byte) (Forgotten, error) {
	d := fields.MakeReader(b)
	d.Version(forgottenVersion, forgottenVersion)
	f := Forgotten{Before: ident.Stamp(d.U64())}
	return f, finish(&d, "forgotten")
}

// ForgottenKey returns the one key of the Forgotten.
func ForgottenKey() []byte { return []byte{tableDelivered} }

// AppendDeliveredKey appends the key of the Delivered of a chain.
func AppendDeliveredKey(b []byte, origin ident.Incarnation) []byte {
	return append(append(b, tableDelivered), origin[:]...)
}

// DeliveredBounds returns the half-open range of the keys of all chains.
func DeliveredBounds() (lower, upper []byte) {
	return []byte{tableDelivered, 0}, []byte{tableDelivered + 1}
}

// ParseDeliveredKey returns the origin of the chain in a key of a Delivered.
func ParseDeliveredKey(key []byte) (origin ident.Incarnation, err error) {
	if len(key) != 1+len(origin) || key[0] != tableDelivered {
		return origin, &FormatError{Record: "delivered key", Detail: "it has no origin or is of another table"}
	}
	copy(origin[:], key[1:])
	return origin, nil
}

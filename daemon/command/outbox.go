package command

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// Outbox delivers operations of an outbox into the log: consecutive operations of one chain. Delivering an
// operation again has no effect.
//
// Each operation has a hash of itself and of the hash before it, so the hash of an operation covers all before it:
// two chains with an equal hash at one place are equal up to there.
type Outbox struct {
	Origin ident.Incarnation // the chain: one opening of one outbox
	Owner  ident.Incarnation // of the data directory whose outbox that is
	First  uint64            // place of the first operation in the chain, from 1
	Before [16]byte          // hash of the operation before the first one; zero at the beginning of the chain
	Ops    []Op              // at least one
}

// Op is a write that a member accepted without the leader, to be delivered to the log later.
type Op struct {
	Stamp ident.Stamp // assigned by the member that accepted it; increases along a chain
	Write []byte      // encoded by EncodeWrite; only signals and hard negatives
}

// Last is the place of the last operation.
func (o Outbox) Last() uint64 { return o.First + uint64(len(o.Ops)) - 1 }

// Chain returns the hash of op at place seq in the chain of an origin, where before is the hash of the previous
// operation: the first half of BLAKE3.
func Chain(before [16]byte, origin ident.Incarnation, seq uint64, op Op) [16]byte {
	var room [256]byte
	b := append(append(append(room[:0], "tidal outbox 1"...), before[:]...), origin[:]...)
	b = binary.LittleEndian.AppendUint64(b, seq)
	b = binary.LittleEndian.AppendUint64(b, uint64(op.Stamp))
	sum := blake3.Sum256(append(b, op.Write...))
	return [16]byte(sum[:16])
}

// OutboxForget deletes the delivery records of chains whose owner was removed before the given log time. From then
// on, operations of removed members that are older than that are refused: a member that was offline may still hold
// operations that were delivered long ago.
type OutboxForget struct{ Before ident.Stamp }

func (o Outbox) append(b []byte) []byte {
	b = append(append(append(b, byte(RecordOutbox)), o.Origin[:]...), o.Owner[:]...)
	b = append(binary.AppendUvarint(b, o.First), o.Before[:]...)
	b = binary.AppendUvarint(b, uint64(len(o.Ops)))
	for _, op := range o.Ops {
		b = appendText(binary.LittleEndian.AppendUint64(b, uint64(op.Stamp)), op.Write)
	}
	return b
}

func (f OutboxForget) append(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(append(b, byte(RecordOutboxForget)), uint64(f.Before))
}

func (d *decoder) outbox() Outbox {
	o := Outbox{Origin: d.Array16(), Owner: d.Array16(), First: d.Uvarint(), Before: d.Array16()}
	n := d.Count(1)
	switch {
	case d.Err() != nil:
	case n == 0 || o.First == 0 || o.First > math.MaxUint64-uint64(n):
		d.Failf("%d operations of an outbox, from %d on", n, o.First)
	case o.Origin.IsZero():
		d.Failf("an outbox without an origin")
	}
	if d.Err() != nil {
		return Outbox{}
	}
	o.Ops = make([]Op, 0, n)
	for range n {
		op := Op{Stamp: ident.Stamp(d.U64()), Write: d.Bytes()}
		if d.Err() != nil {
			return Outbox{}
		}
		o.Ops = append(o.Ops, op)
	}
	return o
}

// checkOutbox reads the record and validates the writes in it.
func (d *decoder) checkOutbox() {
	for i, op := range d.outbox().Ops {
		inner := opDecoder(op.Write)
		if err := inner.checkInner(); err != nil {
			d.Failf("operation %d: %w", i, err)
			return
		}
	}
}

func (d *decoder) outboxForget() OutboxForget { return OutboxForget{Before: ident.Stamp(d.U64())} }

// CheckOp is CheckWrite for a write to an outbox. It returns a *MalformedError for kinds that an outbox does not
// accept.
func CheckOp(write []byte) error {
	d := opDecoder(write)
	d.checkWrite()
	return d.finish(KindWrites)
}

func opDecoder(write []byte) decoder {
	return decoder{Reader: fields.MakeReader(write), only: func(kind RecordKind) bool { return kind == RecordSignal || kind == RecordHardNeg }}
}

// DecodeOutbox decodes a write that consists of exactly one delivery. Errors: *UnknownKindError, *MalformedError.
func DecodeOutbox(write []byte) (Outbox, error) {
	if err := CheckWrite(write); err != nil {
		return Outbox{}, err
	}
	r := MakeRecords(write)
	if _, keyed := r.WriteKey(); keyed || r.Len() != 1 || !r.Next() || r.Kind() != RecordOutbox || r.key != nil {
		return Outbox{}, &MalformedError{Kind: KindWrites, Detail: "it is not one delivery of an outbox"}
	}
	return r.Outbox(), nil
}

// Outbox returns the current record. Its writes alias the payload.
func (r *Records) Outbox() Outbox {
	r.unread = false
	return r.d.outbox()
}

// OutboxForget returns the current record.
func (r *Records) OutboxForget() OutboxForget {
	r.unread = false
	return r.d.outboxForget()
}

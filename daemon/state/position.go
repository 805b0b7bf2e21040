package state

import (
	"encoding/binary"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// Position identifies what a store reflects.
type Position struct {
	// Applied is the last entry whose effects are in the store.
	Applied ident.EntryID
	// Stamp is the newest stamp of the entries up to Applied; 0: none had one. Stamps never decrease
	// along a log. The position holds the stamp because the log may no longer contain an entry that has
	// one.
	Stamp ident.Stamp
	// Conf is raft's complete configuration after Applied: voters, learners, and both sides of a joint
	// configuration. Not nil; read-only.
	Conf *pb.ConfState
	// Digest is the digest of the primary tables after Applied. Its version is 0 in a store that was not
	// written to since the bootstrap, or that was written by a binary without digests: apply then
	// computes it when it opens the store.
	Digest Digest
}

// table is the first byte of every key of this package.
const table = 0x00

// positionKey holds the position, in every batch.
var positionKey = []byte{table, 'p'}

// standInKey holds the position of a stand-in, see Batch.StandIn. Views, inspections and earlier releases find no position in
// such a store, so none of them takes it for a state.
var standInKey = []byte{table, 's'}

// A position without a digest is of version 1, one with a digest of version 2.
const (
	positionVersion  = 1
	digestedPosition = 2
)

// The three values of auto leave, which raft distinguishes.
const (
	autoLeaveUnset = iota
	autoLeaveFalse
	autoLeaveTrue
)

// EncodePosition returns the value stored under positionKey.
//
//	0         1        9        17       25           26
//	+---------+--------+--------+--------+------------+------------------------------------+
//	| version | term   | index  | stamp  | auto leave | voters, learners, outgoing voters, |
//	| u8      | u64    | u64    | u64    | u8: 0 … 2  | next learners: each count u32,     |
//	|         |        |        |        |            | then count ids u64                 |
//	+---------+--------+--------+--------+------------+------------------------------------+
//
// and, in version 2,
//
//	0                2       3
//	+----------------+-------+---------------------------+
//	| digest version | count | count sums of 32 bytes    |
//	| u16, not 0     | u8    |                           |
//	+----------------+-------+---------------------------+
//
// Little-endian.
func EncodePosition(p Position) []byte {
	digested := p.Digest.Version != 0
	b := append(make([]byte, 0, 96+SumBytes*len(p.Digest.Sums)), positionVersion)
	if digested {
		b[0] = digestedPosition
	}
	b = binary.LittleEndian.AppendUint64(b, p.Applied.Term)
	b = binary.LittleEndian.AppendUint64(b, p.Applied.Index)
	b = binary.LittleEndian.AppendUint64(b, uint64(p.Stamp))
	switch auto := p.Conf.AutoLeave; {
	case auto == nil:
		b = append(b, autoLeaveUnset)
	case *auto:
		b = append(b, autoLeaveTrue)
	default:
		b = append(b, autoLeaveFalse)
	}
	for _, ids := range [][]uint64{p.Conf.Voters, p.Conf.Learners, p.Conf.VotersOutgoing, p.Conf.LearnersNext} {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(ids)))
		for _, id := range ids {
			b = binary.LittleEndian.AppendUint64(b, id)
		}
	}
	if digested {
		b = binary.LittleEndian.AppendUint16(b, p.Digest.Version)
		b = append(b, byte(len(p.Digest.Sums)))
		for _, sum := range p.Digest.Sums {
			b = sum.Append(b)
		}
	}
	return b
}

// DecodePosition decodes what EncodePosition wrote. Errors: *durable.CorruptError,
// *durable.VersionError.
func DecodePosition(b []byte) (Position, error) {
	const name = "the position"
	d := fields.MakeReader(b)
	version := d.U8()
	p := Position{Applied: ident.EntryID{Term: d.U64(), Index: d.U64()}, Stamp: ident.Stamp(d.U64()), Conf: &pb.ConfState{}}
	auto := d.U8()
	if d.Err() == nil && (version < positionVersion || version > digestedPosition) {
		return Position{}, &durable.VersionError{File: name, Have: uint16(version), Max: digestedPosition}
	}
	switch auto {
	case autoLeaveUnset:
	case autoLeaveFalse, autoLeaveTrue:
		p.Conf.AutoLeave = proto.Bool(auto == autoLeaveTrue)
	default:
		d.Failf("auto leave is %d", auto)
	}
	for _, ids := range []*[]uint64{&p.Conf.Voters, &p.Conf.Learners, &p.Conf.VotersOutgoing, &p.Conf.LearnersNext} {
		for range d.Count32(8) {
			*ids = append(*ids, d.U64())
		}
	}
	if version == digestedPosition {
		if p.Digest.Version = d.U16(); p.Digest.Version == 0 {
			d.Failf("a digest of version 0")
		}
		sums := d.Take(int(d.U8()) * SumBytes)
		p.Digest.Sums = make([]Sum, len(sums)/SumBytes)
		for i := range p.Digest.Sums {
			p.Digest.Sums[i] = DecodeSum(sums[i*SumBytes:])
		}
	}
	if err := d.End(); err != nil {
		return Position{}, &durable.CorruptError{File: name, Detail: err.Error()}
	}
	return p, nil
}

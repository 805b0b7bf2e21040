package rollback

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

const (
	recordBytes = 8 + 16 + 8 + 8 + 4 + 4 + 4*8

	// maxMembers bounds the file. If there are more members, it has those with the highest ids.
	maxMembers = 4096

	// maxBytes is more than any file has.
	maxBytes = durable.EnvelopeBytes + 4 + maxMembers*recordBytes
)

func format() durable.Format { return durable.Format{Magic: "tidalWIT", Version: 1} }

// Encode returns the content of the file: durable.Format around
//
//	+------------+--------------------------+
//	| members u32| record …, by member id   |
//	+------------+--------------------------+
//
//	0      8             24      32        40       44
//	+------+-------------+-------+---------+--------+------------------------------------------------------+
//	| id   | incarnation | epoch | process | logs   | log u32: 0, term, ack term, ack index, ack entry u64 |
//	| u64  | 16          | u64   | u64     | u32: 1 |                                                      |
//	+------+-------------+-------+---------+--------+------------------------------------------------------+
//
// Little-endian. Equal Records have equal encodings. logs is 0 where there is no evidence.
func (r *Records) Encode() []byte {
	ids := slices.Sorted(maps.Keys(r.members))
	ids = ids[max(0, len(ids)-maxMembers):]
	b := binary.LittleEndian.AppendUint32(nil, uint32(len(ids)))
	for _, id := range ids {
		x := r.members[id]
		b = binary.LittleEndian.AppendUint64(b, uint64(id))
		b = append(b, x.incarnation[:]...)
		b = binary.LittleEndian.AppendUint64(b, x.epoch)
		b = binary.LittleEndian.AppendUint64(b, x.process)
		if x.evidence == (Evidence{}) {
			b = binary.LittleEndian.AppendUint32(b, 0)
			continue
		}
		b = binary.LittleEndian.AppendUint32(b, 1)
		b = binary.LittleEndian.AppendUint32(b, 0)
		for _, n := range []uint64{x.evidence.Term, x.evidence.AckTerm, x.evidence.AckIndex, x.evidence.AckEntry} {
			b = binary.LittleEndian.AppendUint64(b, n)
		}
	}
	return format().Encode(b)
}

// Decode reads what Encode wrote. name is that of the file, for errors: *durable.CorruptError and
// *durable.VersionError.
func Decode(name string, content []byte) (Records, error) {
	b, err := format().Decode(name, content)
	if err != nil {
		return Records{}, err
	}
	r, err := parse(b)
	if err != nil {
		return Records{}, &durable.CorruptError{File: name, Detail: err.Error()}
	}
	return r, nil
}

func parse(b []byte) (Records, error) {
	d := fields.MakeReader(b)
	r := Records{members: map[ident.MemberID]*record{}}
	var last ident.MemberID
	for range d.AtMost(maxMembers, "members", d.Count32(1)) {
		id := ident.MemberID(d.U64())
		x := &record{incarnation: d.Array16(), epoch: d.U64(), process: d.U64()}
		logs := d.U32()
		if id <= last || logs > 1 {
			d.Failf("member %s with %d logs follows member %s", id, logs, last)
		}
		if logs == 1 {
			log, e := d.U32(), &x.evidence
			e.Term, e.AckTerm, e.AckIndex, e.AckEntry = d.U64(), d.U64(), d.U64(), d.U64()
			if log != 0 || e.AckEntry > e.AckTerm || e.AckTerm > e.Term {
				d.Failf("log %d of member %s: %+v", log, id, *e)
			}
		}
		r.members[id], last = x, id
	}
	if err := d.End(); err != nil {
		return Records{}, err
	}
	return r, nil
}

package entity

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Void lists the records of one log entry that had no effect, for change feeds. The records of an entry are
// numbered from 0, see command.Records.Changes. The ranges are ascending and do not touch. nil: every record had
// an effect, or the entry has none.
type Void []VoidRange

// VoidRange is the records in [From, To).
type VoidRange struct{ From, To uint64 }

// Add adds n records from number from on, which must not be below any that were added before.
func (v *Void) Add(from, n uint64) {
	if last := len(*v) - 1; n == 0 {
		return
	} else if last >= 0 && (*v)[last].To == from {
		(*v)[last].To += n
		return
	}
	*v = append(*v, VoidRange{from, from + n})
}

// Has reports whether record n had no effect.
func (v Void) Has(n uint64) bool {
	_, found := slices.BinarySearchFunc(v, n, func(r VoidRange, n uint64) int {
		switch {
		case r.To <= n:
			return -1
		case r.From > n:
			return 1
		}
		return 0
	})
	return found
}

// VoidUser returns the number that stands in a Void for the user of record n. It marks a signal that counted, but without its user,
// who was deleted after the signal was made. Such numbers are above those of all records, and need the capability applied.
func VoidUser(n uint64) uint64 { return 1<<32 + n }

// VoidCount returns the number that stands in a Void for the count of record n. It marks a repeated signal, which reached the history
// of its user but not the totals. Such numbers are above those of VoidUser, and need the capability once.
func VoidCount(n uint64) uint64 { return 2<<32 + n }

// VoidPrivate returns the number that stands in a Void for the audience of record n. It marks the deletion of a user that limited API
// keys must not learn of. Such numbers are above those of VoidCount, and need the capability dated.
func VoidPrivate(n uint64) uint64 { return 3<<32 + n }

// The record of the void records of an entry:
//
//	| 1 u8 | distance from the end of the range before uvarint, length uvarint | … |
const voidVersion = 1

// Append appends the record of v to b.
func (v Void) Append(b []byte) []byte {
	b = append(b, voidVersion)
	end := uint64(0)
	for _, r := range v {
		b = binary.AppendUvarint(binary.AppendUvarint(b, r.From-end), r.To-r.From)
		end = r.To
	}
	return b
}

// DecodeVoid reads what Append wrote. Other bytes give a *FormatError.
func DecodeVoid(b []byte) (Void, error) {
	d := fields.MakeReader(b)
	d.Version(voidVersion, voidVersion)
	var v Void
	for end := uint64(0); d.Len() > 0; {
		from, n := end+d.Uvarint(), d.Uvarint()
		if from < end || from+n <= from || len(v) > 0 && from == end {
			d.Failf("a range of %d records from %d on, after %d", n, from, end)
			break
		}
		end = from + n
		v = append(v, VoidRange{from, end})
	}
	if err := finish(&d, "void"); err != nil {
		return nil, err
	}
	return v, nil
}

// VoidSpan is the range of log entries, (After, Upto], whose void records are in a state. Binaries without change
// feeds apply entries without it: then Upto is not the state's position, and the span begins again.
type VoidSpan struct{ After, Upto uint64 }

// Encode returns the record of s: after u64, upto u64, little-endian.
func (s VoidSpan) Encode() []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, s.After), s.Upto)
}

// DecodeVoidSpan reads what Encode wrote. Other bytes give a *FormatError.
func DecodeVoidSpan(b []byte) (VoidSpan, error) {
	d := fields.MakeReader(b)
	s := VoidSpan{d.U64(), d.U64()}
	return s, finish(&d, "void span")
}

// QuietKey returns the key that has the Place of the last change before the log entry at index. These keys follow those of all
// void records, and are no part of the digest either.
func QuietKey(index uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tableVoid, 0xff}, index)
}

// Encode returns the record of p: index u64, record u64, little-endian.
func (p Place) Encode() []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, p.Index), p.Record)
}

// DecodePlace reads what Encode wrote. Other bytes give a *FormatError.
func DecodePlace(b []byte) (Place, error) {
	d := fields.MakeReader(b)
	p := Place{d.U64(), d.U64()}
	return p, finish(&d, "place")
}

// Package fields reads the consecutive fields of a binary record: log entries, rows of the state, the roster, manifests,
// and the small files of a data directory. Numbers of a fixed size are little-endian; varints are those of encoding/binary.
//
// Guarantees: no input causes a panic, and no count is larger than the input could justify, so callers may allocate for it.
// After the first error every read returns zeros, so a decoder reads all its fields and checks once, with End.
//
// Start with Reader. The formats themselves are documented next to their encoders.
package fields

import (
	"encoding/binary"
	"fmt"
	"unsafe"
)

// Reader reads a record from its beginning to its end. It is a value: a copy reads independently. Only Text and errors allocate.
type Reader struct {
	b   []byte // what is not read yet. Invariant: empty if err is set.
	err error
}

// MakeReader returns a Reader of record. The slices that it returns alias record, and an append to them copies.
func MakeReader(record []byte) Reader { return Reader{b: record} }

// Len returns how many bytes are not read yet; 0 after an error.
func (r *Reader) Len() int { return len(r.b) }

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// End returns the first error, or an error if bytes are not read yet.
func (r *Reader) End() error {
	if len(r.b) > 0 {
		r.Failf("%d bytes follow its end", len(r.b))
	}
	return r.err
}

// Fail ends the reading with err, unless there is an earlier error. err is not nil.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.b, r.err = nil, err
	}
}

// Failf is Fail with the arguments of fmt.Errorf.
func (r *Reader) Failf(format string, args ...any) {
	if r.err == nil {
		r.Fail(fmt.Errorf(format, args...))
	}
}

// Take returns the next n bytes; nil if there are fewer.
func (r *Reader) Take(n int) []byte { return r.take(uint64(n)) }

func (r *Reader) take(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.Failf("cut short: expected %d more bytes, have %d", n, len(r.b))
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

// Rest returns all bytes that are not read yet.
func (r *Reader) Rest() []byte { return r.Take(len(r.b)) }

// Array16 reads 16 bytes.
func (r *Reader) Array16() (v [16]byte) {
	copy(v[:], r.take(16))
	return v
}

// Array32 reads 32 bytes.
func (r *Reader) Array32() (v [32]byte) {
	copy(v[:], r.take(32))
	return v
}

// Bytes reads a length as a uvarint, and returns that many bytes.
func (r *Reader) Bytes() []byte { return r.take(r.Uvarint()) }

// Text returns a copy of Bytes.
func (r *Reader) Text() string { return string(r.Bytes()) }

// Alias is Text without the copy. The record must not change while the string is in use.
func (r *Reader) Alias() string {
	b := r.Bytes()
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// U8 reads one byte.
func (r *Reader) U8() uint8 {
	if len(r.b) < 1 {
		r.Failf("cut short: expected 1 more byte, have 0")
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v
}

// U16 reads a number of 2 bytes.
func (r *Reader) U16() uint16 {
	if v := r.take(2); v != nil {
		return binary.LittleEndian.Uint16(v)
	}
	return 0
}

// U32 reads a number of 4 bytes.
func (r *Reader) U32() uint32 {
	if v := r.take(4); v != nil {
		return binary.LittleEndian.Uint32(v)
	}
	return 0
}

// U64 reads a number of 8 bytes.
func (r *Reader) U64() uint64 {
	if len(r.b) < 8 {
		r.Failf("cut short: expected 8 more bytes, have %d", len(r.b))
		return 0
	}
	v := binary.LittleEndian.Uint64(r.b)
	r.b = r.b[8:]
	return v
}

// Bool reads a byte that is 0 or 1.
func (r *Reader) Bool() bool {
	v := r.U8()
	if v > 1 {
		r.Failf("flag %d, expected 0 or 1", v)
	}
	return v == 1
}

// Uvarint reads a number in its shortest form. It refuses longer forms, so that each record has only one encoding.
func (r *Reader) Uvarint() uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 { // most numbers are lengths of one byte
		v := r.b[0]
		r.b = r.b[1:]
		return uint64(v)
	}
	v, n := binary.Uvarint(r.b)
	if n <= 0 || r.b[n-1] == 0 {
		r.Failf("bad varint with %d bytes left", len(r.b))
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Varint is Uvarint for a number with a sign.
func (r *Reader) Varint() int64 {
	u := r.Uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// Version reads the version of a record, a byte in [first, last].
func (r *Reader) Version(first, last uint8) uint8 {
	v := r.U8()
	switch {
	case first <= v && v <= last:
	case first == last:
		r.Failf("version %d, this binary reads %d", v, last)
	default:
		r.Failf("version %d, this binary reads %d to %d", v, first, last)
	}
	return v
}

// Count reads, as a uvarint, how many elements follow. Each has at least size bytes; size is in [1, 65536].
func (r *Reader) Count(size int) int { return r.count(r.Uvarint(), size) }

// Count32 is Count for a number of 4 bytes.
func (r *Reader) Count32(size int) int { return r.count(uint64(r.U32()), size) }

func (r *Reader) count(n uint64, size int) int {
	if left := uint64(len(r.b)); n > left || n*uint64(size) > left { // the first comparison excludes an overflow
		r.Failf("cut short: %d things in %d bytes", n, left)
		return 0
	}
	return int(n)
}

// AtMost returns n. If n is above limit, it fails and returns 0. what names the things that n counts.
func (r *Reader) AtMost(limit int, what string, n int) int {
	if n > limit {
		r.Failf("%d %s, limit %d", n, what, limit)
		return 0
	}
	return n
}

// AppendBool appends the byte that Reader.Bool reads.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

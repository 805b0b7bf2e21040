package command

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// writeHeader is the maximum size of a write before its records: flags, key, count.
const writeHeader = 1 + 32 + binary.MaxVarintLen32

// Builder encodes a write record by record, in place. The zero Builder is an empty write.
type Builder struct {
	// b has writeHeader bytes of room before the records.
	b     []byte
	count int
	last  int // offset of the last record
}

// Signal adds a record.
func (w *Builder) Signal(s Signal) { w.b = s.append(w.begin()) }

// Item adds a record.
func (w *Builder) Item(i Item) {
	b := w.begin()
	// append grows a large slice by a quarter, which would copy a write of large items five times.
	if cap(b)-len(b) < len(i.Attrs) {
		b = slices.Grow(b, max(len(i.Attrs), len(b)))
	}
	w.b = i.append(b)
}

// Embedding adds a record.
func (w *Builder) Embedding(e Embedding) { w.b = e.append(w.begin()) }

// HardNeg adds a record.
func (w *Builder) HardNeg(h HardNeg) { w.b = h.append(w.begin()) }

// Add adds a record of any kind.
func (w *Builder) Add(r Record) { w.b = r.append(w.begin()) }

// begin reserves space for the next record and returns the slice to append it to.
func (w *Builder) begin() []byte {
	if len(w.b) == 0 {
		w.b = slices.Grow(w.b, 2*writeHeader)[:writeHeader]
	}
	w.last = len(w.b)
	w.count++
	return w.b
}

// KeyLast gives the last added record an idempotency key with the given hash.
func (w *Builder) KeyLast(hash [16]byte) {
	w.keyLast(Key{Hash: hash, Body: hash16(w.b[w.last:])})
}

func (w *Builder) keyLast(k Key) {
	w.b[w.last] |= recordKeyed
	w.b = slices.Insert(w.b, w.last+1, append(k.Hash[:], k.Body[:]...)...)
}

// Last returns the last added record, before which Next must be called. It is valid until w changes. REQUIRES: there is one.
func (w *Builder) Last() Records {
	return Records{left: 1, d: decoder{Reader: fields.MakeReader(w.b[w.last:])}}
}

// Count returns how many records were added.
func (w *Builder) Count() int { return w.count }

// Len returns an upper bound for the size of the write in bytes.
func (w *Builder) Len() int { return max(len(w.b), writeHeader) }

// Reset makes w an empty write. It reuses the memory of w, which earlier results of Bytes alias.
func (w *Builder) Reset() { w.b, w.count, w.last = w.b[:0], 0, 0 }

// Bytes returns the write, for EncodeWrites. The result aliases the memory of w.
func (w *Builder) Bytes() []byte { return w.finish(nil) }

// Keyed is Bytes for a write with an idempotency key with the given hash.
func (w *Builder) Keyed(hash [16]byte) []byte {
	var records []byte
	if w.count > 0 {
		records = w.b[writeHeader:]
	}
	return w.finish(&Key{Hash: hash, Body: hash16(records)})
}

// finish writes the header right before the records.
func (w *Builder) finish(k *Key) []byte {
	if w.count == 0 {
		w.begin()
		w.count = 0
	}
	var room [writeHeader]byte
	header := append(room[:0], 0)
	if k != nil {
		header[0] = writeKeyed
		header = append(append(header, k.Hash[:]...), k.Body[:]...)
	}
	header = binary.AppendUvarint(header, uint64(w.count))
	start := writeHeader - len(header)
	copy(w.b[start:], header)
	return w.b[start:]
}

// Package layer is a store's write buffer (memtable). It holds the writes between two checkpoints, so that a
// key that changes many times is written to disk only once.
//
// A Layer is an append-only log with a hash index, in pointer-free memory. One goroutine writes to it.
// Readers take no lock, and see the log up to the end of their Version. Most reads, and all writes for a
// signal, are point operations, so keys are only sorted when a reader iterates over their table, which is
// identified by a key's first byte (order.go).
package layer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"iter"
	"slices"
	"sync/atomic"
)

const (
	chunkBits  = 16
	chunkBytes = 1 << chunkBits
	// MaxBytes is the most that may be written to a layer. Up to half of a chunk can stay unused.
	MaxBytes = 1 << 30

	// keyBytes is the approximate overhead per key in the index and the sort order. rangeBytes is the charge
	// per deleted range, which is high because each new range copies the whole list.
	keyBytes, rangeBytes = 32, 1024
	refBytes             = 4
	voidBit              = 1 << 63
)

// ref is a record's address in the log: its chunk number and its offset in that chunk. Later records have
// higher refs, and 0 means none. A record is laid out as:
//
//	| ref of the key's previous record u32 | a write, as in Writes |
type ref uint32

// Layer holds the writes since a checkpoint. Only the writing goroutine may call its methods.
type Layer struct {
	seed   maphash.Seed
	chunks atomic.Pointer[[][]byte]
	// index is a hash table with linear probing, with a slot for each key.
	//
	//	| its newest record is void 1 bit | its hash 31 bits | the ref of that record 32 bits |
	index  atomic.Pointer[[]atomic.Uint64]
	orders [lastTable + 1]atomic.Pointer[order]

	free        []byte // unused part of the last chunk
	now         Version
	keys, bytes int
}

// Version is an immutable snapshot of a layer, which any goroutine may read.
type Version struct {
	l      *Layer
	end    ref
	ranges ranges // range tombstones for the data below; the layer's own keys in them have void records
}

// SameLayer reports whether both are versions of one layer.
func (v Version) SameLayer(other Version) bool { return v.l == other.l }

// New returns an empty layer.
func New() *Layer {
	l := &Layer{seed: maphash.MakeSeed()}
	l.now.l = l
	l.chunks.Store(&[][]byte{nil}) // so that no ref is 0
	l.index.Store(new(make([]atomic.Uint64, 64)))
	return l
}

// Bytes returns the layer's approximate memory usage. Its writes take less space on disk.
func (l *Layer) Bytes() int { return l.bytes }

// Version returns the layer with all writes so far.
func (l *Layer) Version() Version { return l.now }

// Write appends writes to the layer. Existing versions do not see them.
func (l *Layer) Write(writes Writes) {
	for len(writes) > 0 {
		w, size := writes.first()
		if w.Op == DeleteRange {
			l.deleteRange(w.Key, w.Value)
		} else {
			l.add(w, writes[:size])
		}
		writes = writes[size:]
	}
}

func (l *Layer) add(w Write, encoded Writes) {
	hash := l.hash(w.Key)
	slot, previous := l.find(hash, w.Key)
	was := void
	if previous != 0 {
		was = l.write(previous).Op
	}
	switch {
	case w.Op == Insert && was != void:
		w.Op = Set
	case w.Op == Delete && (was == Insert || was == void && previous != 0):
		w.Op = void
	}
	at, record := l.allocate(refBytes + len(encoded))
	binary.LittleEndian.PutUint32(record, uint32(previous))
	copy(record[refBytes:], encoded)
	record[refBytes] = byte(w.Op)
	entry := uint64(hash)<<32 | uint64(at)
	if w.Op == void {
		entry |= voidBit
		l.orderOf(w.Key[0]).voided.Store(true)
	}
	slot.Store(entry)
	if was == void && w.Op != void { // The order may have dropped a void key.
		l.orderOf(w.Key[0]).add(at)
	}
	if previous == 0 {
		l.countKey()
	}
}

func (l *Layer) deleteRange(lower, upper []byte) {
	if bytes.Compare(lower, upper) >= 0 {
		return
	}
	var voiding Writes
	c := Stack{l.now}.Cursor(lower, upper, nil)
	for c.Seek(lower, Forward); c.Key() != nil; c.Step() {
		if _, newest := l.find(l.hash(c.Key()), c.Key()); l.write(newest).Op != void {
			voiding = voiding.With(void, c.Key(), nil)
		}
	}
	l.Write(voiding)
	l.now.ranges = l.now.ranges.with(Range{bytes.Clone(lower), bytes.Clone(upper)})
	l.bytes += rangeBytes + len(lower) + len(upper)
}

// allocate reserves size bytes for the next record, and returns its address and memory.
func (l *Layer) allocate(size int) (at ref, record []byte) {
	if size > len(l.free) {
		l.bytes += len(l.free)
		l.free = make([]byte, max(size, chunkBytes))
		chunks := append(*l.chunks.Load(), l.free)
		l.chunks.Store(&chunks)
		l.now.end = ref(len(chunks)-1) << chunkBits
	}
	at, record, l.free = l.now.end, l.free[:size], l.free[size:]
	l.now.end += ref(min(size, chunkBytes))
	l.bytes += size
	return at, record
}

// countKey counts a new key, and keeps the index at most half full.
func (l *Layer) countKey() {
	l.keys, l.bytes = l.keys+1, l.bytes+keyBytes
	old := *l.index.Load()
	if 2*l.keys <= len(old) {
		return
	}
	// Readers that keep the old index miss only records that are newer than their version.
	index := make([]atomic.Uint64, 2*len(old))
	for i := range old {
		entry := old[i].Load()
		if entry == 0 {
			continue
		}
		at := int(entry>>32) & (len(index) - 1)
		for index[at].Load() != 0 {
			at = (at + 1) & (len(index) - 1)
		}
		index[at].Store(entry)
	}
	l.index.Store(&index)
}

func (l *Layer) hash(key []byte) uint32 { return uint32(maphash.Bytes(l.seed, key)) >> 1 }

// find returns the slot of a key and its newest record, or else the free slot for it and 0.
func (l *Layer) find(hash uint32, key []byte) (*atomic.Uint64, ref) {
	index := *l.index.Load()
	for at := int(hash); ; at++ {
		slot := &index[at&(len(index)-1)]
		entry := slot.Load()
		if entry == 0 || uint32(entry&^voidBit>>32) == hash && bytes.Equal(l.write(ref(entry)).Key, key) {
			return slot, ref(entry)
		}
	}
}

func (l *Layer) record(at ref) []byte { return (*l.chunks.Load())[at>>chunkBits][at&(chunkBytes-1):] }

func (l *Layer) previous(at ref) ref { return ref(binary.LittleEndian.Uint32(l.record(at))) }

func (l *Layer) write(at ref) Write {
	w, _ := Writes(l.record(at)[refBytes:]).first()
	return w
}

// Result is the outcome of looking up a key in the layers.
type Result uint8

// The results.
const (
	Unchanged Result = iota // The layers do not affect the key.
	Appended                // The value must be appended to the one on disk, if there is one.
	Replaced                // The value is the whole value.
	Deleted
)

// Stack is the layers above the disk, the newest one first.
type Stack []Version

// Get looks up key in the layers. The caller must not modify the value.
func (s Stack) Get(key []byte) (value []byte, r Result) {
	var room [8][]byte
	parts := room[:0] // newest first
	for _, v := range s {
		_, at := v.l.find(v.l.hash(key), key)
		parts, r = v.collect(parts, at)
		if r == Unchanged && v.ranges.covering(key) != nil {
			r = Deleted
		}
		if r != Unchanged {
			break
		}
	}
	return join(parts, r)
}

// collect walks a key's visible records backwards from at, adding their values to parts, until it reaches one
// that is not an Append. It returns that record's Result, or Unchanged if there is none.
func (v Version) collect(parts [][]byte, at ref) ([][]byte, Result) {
	for ; at != 0; at = v.l.previous(at) {
		if at >= v.end {
			continue
		}
		switch w := v.l.write(at); w.Op {
		case Append:
			parts = append(parts, w.Value)
		case Set, Insert:
			return append(parts, w.Value), Replaced
		default:
			return parts, Deleted
		}
	}
	return parts, Unchanged
}

// join concatenates parts, and returns the value with its final Result.
func join(parts [][]byte, r Result) ([]byte, Result) {
	switch {
	case len(parts) == 0:
		return nil, r
	case r == Unchanged:
		r = Appended
	default:
		r = Replaced
	}
	if len(parts) == 1 {
		return parts[0], r
	}
	slices.Reverse(parts)
	return bytes.Join(parts, nil), r
}

// Covering returns a deleted range that contains key, or nil if there is none.
func (s Stack) Covering(key []byte) *Range {
	for _, v := range s {
		if r := v.ranges.covering(key); r != nil {
			return r
		}
	}
	return nil
}

// Net iterates over the minimal writes that have the same effect as the layer: its deleted ranges, and then
// at most one Set, Append or Delete per key, in ascending order. The layer must no longer be written to, and
// any goroutine may then call Net.
func (l *Layer) Net() iter.Seq[Write] {
	return func(yield func(Write) bool) {
		for _, r := range l.now.ranges {
			if !yield(Write{DeleteRange, r.Lower, r.Upper}) {
				return
			}
		}
		var parts [][]byte
		for _, x := range l.sortedKeys() {
			var r Result
			parts, r = l.now.collect(parts[:0], x.newest)
			value, r := join(parts, r)
			if !yield(Write{[...]Op{Appended: Append, Replaced: Set, Deleted: Delete}[r], l.write(x.newest).Key, value}) {
				return
			}
		}
	}
}

// sortable is a key reference with an inline prefix, so that sorting rarely has to read the log.
type sortable struct {
	first  [4]uint64
	newest ref
}

// sortedKeys returns the keys whose newest record is not void.
func (l *Layer) sortedKeys() []sortable {
	var newest []ref
	index := *l.index.Load()
	for i := range index {
		if entry := index[i].Load(); entry != 0 && entry&voidBit == 0 {
			newest = append(newest, ref(entry))
		}
	}
	all := make([]sortable, len(newest))
	for i, at := range newest {
		var first [32]byte
		copy(first[:], l.write(at).Key)
		all[i].newest = at
		for word := range all[i].first {
			all[i].first[word] = binary.BigEndian.Uint64(first[8*word:])
		}
	}
	slices.SortFunc(all, func(a, b sortable) int {
		for word := range a.first {
			if a.first[word] != b.first[word] {
				return cmp.Compare(a.first[word], b.first[word])
			}
		}
		return l.compare(a.newest, b.newest)
	})
	return all
}

// compare compares the keys of two records.
func (l *Layer) compare(a, b ref) int { return bytes.Compare(l.write(a).Key, l.write(b).Key) }

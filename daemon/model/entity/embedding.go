package entity

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/fields"
)

// FloatBytes is the size of one float of a vector.
const FloatBytes = 4

// Embedding is the vector of an item.
type Embedding struct {
	Version uint64 // index of the entry that wrote it
	Vector  []byte // IEEE 754 binary32 each, little-endian, finite; 1 to MaxDimension of them
}

// Dimension returns how many floats the vector has.
func (e *Embedding) Dimension() int { return len(e.Vector) / FloatBytes }

// AppendCodesKey appends the key of a block of the codes of embeddings, by which they are searched.
func AppendCodesKey(b []byte, c CollectionID, block uint32) []byte {
	b = appendPrefix(b, tableCodes, c)
	return binary.BigEndian.AppendUint32(b, block)
}

// CodesBounds returns the half-open range of the keys of all blocks of a collection.
func CodesBounds(c CollectionID) (lower, upper []byte) {
	return boundsIn(tableCodes, c)
}

// AllCodesBounds returns the half-open range of the keys of all blocks of all collections.
func AllCodesBounds() (lower, upper []byte) { return bounds(tableCodes) }

// EmbeddingBounds returns the half-open range of the keys of all embeddings.
func EmbeddingBounds() (lower, upper []byte) {
	return bounds(tableEmbedding)
}

// CodesBlock returns the number of the block in a key of AppendCodesKey.
func CodesBlock(key []byte) uint32 { return binary.BigEndian.Uint32(key[1+4:]) }

// ParseCodesKey returns the collection and the block in a key of AppendCodesKey; ok is false for any other key.
func ParseCodesKey(key []byte) (c CollectionID, block uint32, ok bool) {
	if len(key) != 1+4+4 || key[0] != tableCodes {
		return 0, 0, false
	}
	return CollectionOf(key), CodesBlock(key), true
}

// CentresKey returns the key of the centres by which the embeddings of a collection are divided into lists. Package vector
// defines the value.
func CentresKey(c CollectionID) []byte {
	return appendPrefix(nil, tableCentres, c)
}

// ParseCentresKey returns the collection in a key of CentresKey; ok is false for any other key.
func ParseCentresKey(key []byte) (c CollectionID, ok bool) {
	if len(key) != 1+4 || key[0] != tableCentres {
		return 0, false
	}
	return CollectionOf(key), true
}

// The record of an embedding. Its dimension is that of its collection.
//
//	| 1 u8 | version uvarint | f32 … |
const embeddingVersion = 1

// Append appends the record of e to b.
func (e *Embedding) Append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, embeddingVersion), e.Version)
	return append(b, e.Vector...)
}

// DecodeEmbedding reads what Append wrote. Vector is a part of b. Other bytes give a *FormatError.
func DecodeEmbedding(b []byte) (Embedding, error) {
	d := fields.MakeReader(b)
	d.Version(embeddingVersion, embeddingVersion)
	e := Embedding{Version: d.Uvarint()}
	if n := d.Len(); n == 0 || n%FloatBytes != 0 || n > MaxDimension*FloatBytes {
		d.Failf("a vector of %d bytes", n)
	}
	e.Vector = d.Rest()
	return e, finish(&d, "embedding")
}

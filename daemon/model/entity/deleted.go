package entity

import (
	"encoding/binary"
	"math"

	"github.com/tidaldb/tidal/daemon/fields"
)

// A collection is deleted in two phases. The deletion record replaces its schema with a tombstone, which
// frees the name and, since ids are never reused, makes its keys unreachable. A sweep then removes the keys
// in bounded steps. Both tables require the manage capability.
const (
	tableTombstone = 0x2c
	tableSweep     = 0x2d
)

// Place is a record's position in the log: the entry's index and the record's number within the entry, as in
// Void.
type Place struct{ Index, Record uint64 }

// After reports whether p comes later in the log than o.
func (p Place) After(o Place) bool {
	return p.Index > o.Index || p.Index == o.Index && p.Record > o.Record
}

// TombstoneKey returns the key of a deleted collection's tombstone.
func TombstoneKey(c CollectionID) []byte {
	return appendPrefix(nil, tableTombstone, c)
}

// TombstoneBounds returns the half-open key range of all collection tombstones, which sort by id.
func TombstoneBounds() (lower, upper []byte) {
	return bounds(tableTombstone)
}

// SweepKey returns the key of a deleted collection's sweep cursor, which exists until all its keys have been
// removed. The value is the key to resume from. It is empty until the sweep starts, in which case the derived
// keys still exist.
func SweepKey(c CollectionID) []byte {
	return appendPrefix(nil, tableSweep, c)
}

// SweepBounds returns the half-open key range of all sweep cursors.
func SweepBounds() (lower, upper []byte) { return bounds(tableSweep) }

// The tombstone record. Only a sharded collection keeps its schema, because a lagging shard replica still has
// to apply writes from before the deletion.
//
//	| 1 u8 | index uvarint | record uvarint | name text | collection record, if sharded |
const tombstoneVersion = 1

// Tombstone returns the tombstone record for c, deleted at the given log position.
func (c *Collection) Tombstone(at Place) []byte {
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{tombstoneVersion}, at.Index), at.Record)
	b = appendText(b, c.Name)
	if c.Sharded {
		b = append(b, c.Encode()...)
	}
	return b
}

// DecodeTombstone decodes a deleted collection. For a replicated collection, only Name, ID and Deleted are
// set. Errors are of type *FormatError.
func DecodeTombstone(id CollectionID, b []byte) (c Collection, err error) {
	d := fields.MakeReader(b)
	d.Version(tombstoneVersion, tombstoneVersion)
	at, name, record := Place{Index: d.Uvarint(), Record: d.Uvarint()}, d.Text(), d.Rest()
	err = finish(&d, "tombstone")
	if err == nil && len(record) > 0 {
		c, err = DecodeCollection(name, record)
	}
	c.Name, c.ID, c.Deleted = name, id, at
	return c, err
}

// KeyRange is a half-open range of keys.
type KeyRange struct{ Lower, Upper []byte }

func rangesOf(c CollectionID, tables ...byte) []KeyRange {
	all := make([]KeyRange, len(tables))
	for i, table := range tables {
		all[i] = KeyRange{appendPrefix(nil, table, c), after(table, c)}
	}
	return all
}

// PrimaryRanges returns c's key ranges that are part of the digest and grow with its data, in ascending
// order.
func PrimaryRanges(c CollectionID) []KeyRange {
	return rangesOf(c, tableItem, tableRow, tableEmbedding, tableHardNeg, tablePending, tableInteractions, tableAlias, tableSource)
}

// DerivedRanges returns the ranges of a collection's keys that are not part of the digest.
func DerivedRanges(c CollectionID) []KeyRange {
	lower, upper := NoteBounds(SourceBounds(c))
	ranges := rangesOf(c, tableRank, tableNumber, tableTerms, tablePosting, tableOlder, tableRun, tableCodes, tableColumnBlocks, tableColumnBounds)
	return append(ranges, KeyRange{lower, upper})
}

// SingleKeys returns c's data keys that lie outside PrimaryRanges and DerivedRanges. They are part of the
// digest.
func SingleKeys(c CollectionID) [][]byte {
	return [][]byte{IndexKey(c), GenerationsKey(c), CentresKey(c)}
}

// MaxCollectionID is the highest collection id.
const MaxCollectionID CollectionID = math.MaxUint32

// Package column is a column store indexed by item number, so that filters, facets and sorts need not read
// whole items.
//
// A column holds the values at one path, the item ids, or the creation order. Users do not declare columns.
// Each is split into blocks of consecutive item numbers (block.go), with per-block bounds that let readers
// skip them (bounds.go). A write appends its changes to the blocks without reading them (writer.go), and a
// block is compacted once enough changes have accumulated (commit.go).
//
// The work must be proportional to the size of the items, whatever their shape. A value that gets a block to
// itself, as each key of a per-user map would, costs far more than its size. Columns therefore store only a
// bounded part of each item:
//
//   - The blocks that cover the same items are called a place, and a place has columns for a limited number
//     of paths (admission.go). The limit is higher if the items share their paths. An item with values at
//     other paths is spilled, and readers find it through a signature of its paths (signature.go).
//   - Long strings are truncated, and long lists are replaced by a reference to the item (cell.go).
//
// A cell holds the set of an item's values. A separate column records which values belong to the same array
// element (layout.go).
//
// Invariant: for each path at which an item has values, either its cell in that column is current, or it has
// no cell there, is spilled, and its signature includes the path. Which case applies depends on the member's
// history, and never affects results. Deleting an item immediately removes only its IDs and Created cells, so
// other columns are meaningless for items that do not exist.
//
// Columns are consistent with the items in the same view, including pending ones. They are derived data, so
// they are not part of the digest, and members may store the same values differently. They need no
// capability, because each release checks Status to see whether it can use the stored columns. Until a block
// is converted, readers derive it from the items (items.go).
package column

import (
	"cmp"
	"encoding/binary"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// ID identifies a column within its collection. An attribute's ID is a hash of its path, so all keys have the
// same length.
type ID [16]byte

// Built-in columns, which sort before attributes. Changes uses number 4, and Signatures uses number 6.
var (
	// directoryID is not a column. Its key holds the place's directory.
	directoryID = ID{}
	// IDs holds each item's id as a JSON string.
	IDs = ID{15: 1}
	// Created holds entity.Item.Created as a JSON number.
	Created = ID{15: 2}
	// Words is a pseudo-column that represents the searchable text in Changes. It is not stored.
	Words = ID{15: 3}
	// Spilled holds true for each spilled item. The cell is rewritten whenever the item changes at a path
	// that has no cell.
	Spilled = ID{15: 5}
	// Layouts records which of an item's values belong to which of its objects. Its values are not JSON.
	Layouts = ID{15: 7}
)

// Of returns the ID of the column that holds the values at path, as defined by filter.Values.
func Of(path string) ID { return ofKey(filter.Key(path)) }

func ofKey(key []byte) ID {
	sum := blake3.Sum256(key)
	return ID(sum[:len(ID{})])
}

// IsAttribute reports whether id is an attribute column rather than a built-in one.
func (id ID) IsAttribute() bool { return [14]byte(id[:]) != [14]byte{} }

func (id ID) compare(other ID) int {
	if a, b := binary.BigEndian.Uint64(id[:]), binary.BigEndian.Uint64(other[:]); a != b {
		return cmp.Compare(a, b)
	}
	return cmp.Compare(binary.BigEndian.Uint64(id[8:]), binary.BigEndian.Uint64(other[8:]))
}

// place identifies the blocks, across all columns, that cover the same items, like a Parquet row group.
type place struct {
	collection entity.CollectionID
	block      uint32
}

func (p place) key(column ID) BlockKey { return BlockKey{p.collection, p.block, column} }

// keys returns the half-open key range of the place's directory and blocks.
func (p place) keys() (lower, upper []byte) {
	next := place{p.collection, p.block + 1}
	return p.key(directoryID).append(nil), next.key(directoryID).append(nil)
}

// BlockKey identifies a block. Blocks with the same number are adjacent in the store, so new items are
// written at the end of their collection's key range, and a single scan reads all columns in a place.
//
//	| table and collection | block u32 | column, 16 |
type BlockKey struct {
	Collection entity.CollectionID
	Block      uint32
	Column     ID
}

const blockKeyBytes = 1 + 4 + 4 + len(ID{})

func (k BlockKey) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(entity.AppendColumnBlocksPrefix(b, k.Collection), k.Block)
	return append(b, k.Column[:]...)
}

// ParseBlockKey parses a block or directory key. It returns false for any other key.
func ParseBlockKey(key []byte) (BlockKey, bool) {
	if len(key) != blockKeyBytes || !entity.IsColumnBlock(key) {
		return BlockKey{}, false
	}
	return BlockKey{entity.CollectionOf(key), binary.BigEndian.Uint32(key[1+4:]), ID(key[1+4+4:])}, true
}

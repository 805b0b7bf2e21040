// Package column stores the values of items by item number, so that filters, facets and sorts need not read the items.
//
// A column has the values at one path, or the ids, or the order of creation. Users declare none of them. A column is cut into blocks of
// consecutive numbers (block.go), and the bounds of each block let readers skip it (bounds.go). A write appends its changes to the
// blocks without reading them (writer.go), and a block is rewritten once it has collected enough (commit.go).
//
// The work must follow the bytes of the items, whatever their shape. A stored value costs far more than its bytes if it has a block to
// itself, as each key of a map keyed by user would. So columns have only a bounded part of an item:
//
//   - The blocks with the same items, which are called a place, belong to a bounded number of paths (admission.go). That number is
//     higher if the items share their paths. An item with values at other paths is spilled. It has a signature of its paths, by which
//     readers find it (signature.go).
//   - A long text is cut, and a long list is replaced by a reference to the item (cell.go).
//
// A cell has the set of an item's values. Which of them are in the same element of an array is in a column of its own (layout.go).
//
// Invariant: for each path at which an item has values, its cell in that column is current, or it has no cell there, is spilled, and its
// signature has the path. Which of the two holds depends on the history of the member, and no result depends on it. A deleted item
// loses only its cells in IDs and Created at once, so the values of other columns mean nothing for an item that does not exist.
//
// Guarantees: the columns are those of the items in the same view, also of pending ones. They are derived, so they are not part of the
// digest, and members may store equal values differently. They need no capability: Status tells each release whether it can use the
// columns that it finds. Until a block is converted, readers derive it from the items (items.go).
//
// Callers: apply writes, converts and scrubs; query/columns reads.
package column

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
)

// ID identifies a column within its collection. That of an attribute is a hash of its path, so all keys have one length.
type ID [16]byte

// These are no attributes, and sort before them. Changes uses the number 4, and Signatures the number 6.
var (
	// directoryID is no column. It has the place's directory.
	directoryID = ID{}
	// IDs has the id of each item as a JSON string.
	IDs = ID{15: 1}
	// Created has entity.Item.Created as a JSON number.
	Created = ID{15: 2}
	// Words is not stored. It stands for the searched texts in Changes.
	Words = ID{15: 3}
	// Spilled has the value true for each spilled item. Its cell is written again whenever the item changes at a path without a cell.
	Spilled = ID{15: 5}
	// Layouts says which values of an item belong to which of its objects. Its values are no JSON.
	Layouts = ID{15: 7}
)

// lastID sorts after every other ID.
var lastID = ID(bytes.Repeat([]byte{0xff}, len(ID{})))

// Of returns the column of the values that filter.Values finds at a path.
func Of(path string) ID { return ofKey(filter.Key(path)) }

func ofKey(key []byte) ID {
	sum := blake3.Sum256(key)
	return ID(sum[:len(ID{})])
}

// IsAttribute reports whether the column is that of a path.
func (id ID) IsAttribute() bool { return [14]byte(id[:]) != [14]byte{} }

func (id ID) compare(other ID) int {
	if a, b := binary.BigEndian.Uint64(id[:]), binary.BigEndian.Uint64(other[:]); a != b {
		return cmp.Compare(a, b)
	}
	return cmp.Compare(binary.BigEndian.Uint64(id[8:]), binary.BigEndian.Uint64(other[8:]))
}

// place identifies the blocks of all columns that have the same items.
type place struct {
	collection entity.CollectionID
	block      uint32
}

func (p place) key(column ID) BlockKey { return BlockKey{p.collection, p.block, column} }

// keys returns the half-open range of the keys of the place's directory and blocks.
func (p place) keys() (lower, upper []byte) {
	next := place{p.collection, p.block + 1}
	return p.key(directoryID).append(nil), next.key(directoryID).append(nil)
}

// BlockKey identifies a block. Blocks with the same number are neighbours in the store, so new items are written at the end of
// their collection, and one scan finds all columns of some items.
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

// ParseBlockKey returns the parts of the key of a block or a directory, or false for any other key.
func ParseBlockKey(key []byte) (BlockKey, bool) {
	if len(key) != blockKeyBytes || !entity.IsColumnBlock(key) {
		return BlockKey{}, false
	}
	return BlockKey{entity.CollectionOf(key), binary.BigEndian.Uint32(key[1+4:]), ID(key[1+4+4:])}, true
}

// Package column stores the values of items by item number, so that filters, facets and sorts need not read the items.
//
// Every path at which an item has a value is a column, and so are the ids and the order of creation. Users declare none of them. A
// column is cut into blocks of consecutive numbers (block.go), and the bounds of each block let readers skip it (bounds.go). A write
// appends its changes to the blocks without reading them, and a block is rewritten once it has collected enough (writer.go).
//
// Guarantees: the columns are those of the items in the same view, also of pending ones. They are derived, so they are not part of the
// digest, and members may store equal values differently. They need no capability: a release that does not know them ignores them, and
// Status detects that it has changed items since. Until a block is converted, readers derive it from the items (items.go).
//
// Callers: apply writes, converts and scrubs; query/columns reads.
package column

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
)

// ID identifies a column within its collection. That of an attribute is a hash of its path, so all keys have one length.
type ID [16]byte

// These are no attributes. IDs sorts before all other columns.
var (
	// IDs has the id of each item as a JSON string.
	IDs = ID{15: 1}
	// Created has entity.Item.Created as a JSON number.
	Created = ID{15: 2}
	// Words is not stored. It stands for the searched texts in Changes.
	Words = ID{15: 3}
)

// Of returns the column of the values that filter.Values finds at a path.
func Of(path string) ID { return ofKey(filter.Key(path)) }

func ofKey(key []byte) ID {
	sum := blake3.Sum256(key)
	return ID(sum[:len(ID{})])
}

func (id ID) compare(other ID) int {
	if a, b := binary.BigEndian.Uint64(id[:]), binary.BigEndian.Uint64(other[:]); a != b {
		return cmp.Compare(a, b)
	}
	return bytes.Compare(id[:], other[:])
}

// value is a scalar in canonical JSON that an item has in a column.
type value struct {
	column ID
	raw    []byte
}

func (v value) compare(other value) int {
	if v.column != other.column {
		return v.column.compare(other.column)
	}
	return bytes.Compare(v.raw, other.raw)
}

func (v value) equal(other value) bool {
	return v.column == other.column && bytes.Equal(v.raw, other.raw)
}

// cut returns the first values that belong to a column, and the rest.
func cut(values []value, column ID) (first, rest []value) {
	n := 0
	for n < len(values) && values[n].column == column {
		n++
	}
	return values[:n], values[n:]
}

// A splitter remembers the columns of at most knownPaths paths, of at most entity.MaxIDBytes each.
const knownPaths = 1024

// splitter finds the values of items. The zero splitter is ready.
type splitter struct {
	columns map[string]ID // by path

	// Scratch.
	values  []value
	path    []byte
	shadows []shadow
}

// shadow is the keys with dots of an object. As in filter.Values, such a key hides the nested values that have the same path.
type shadow struct {
	prefix int // the length of the object's path, with its dot
	keys   map[string]bool
}

// split returns the distinct values of an item, ordered by column. They alias its attributes. A nil item has none.
func (s *splitter) split(id string, item *entity.Item) []value {
	if item == nil {
		return nil
	}

	const mostDigits = 20
	quoted := entity.AppendString(make([]byte, 0, len(id)+2+mostDigits), id)
	s.values = append(s.values[:0], value{IDs, quoted}, value{Created, strconv.AppendUint(quoted[len(quoted):], item.Created, 10)})
	s.object(item.Attrs, 0)

	slices.SortFunc(s.values, value.compare)
	all := slices.Clone(slices.CompactFunc(s.values, value.equal))
	clear(s.values) // They would keep the item in memory.
	return all
}

// object adds the values in an object whose members have paths that begin with the first prefix bytes of s.path.
func (s *splitter) object(object []byte, prefix int) {
	outer := len(s.shadows)
	for key, member := range entity.Members(object) {
		s.path = append(s.path[:prefix], key...)
		nests := member[0] == '{' || member[0] == '['
		if nests && len(s.shadows) == outer {
			s.shadows = append(s.shadows, shadowOf(object, prefix))
		}

		hidden := slices.ContainsFunc(s.shadows[:outer], func(x shadow) bool { return x.keys[string(s.path[x.prefix:])] })
		s.member(member, len(s.path), s.column(), hidden)
	}
	s.shadows = s.shadows[:outer]
}

// member adds the values in a member whose path is the first length bytes of s.path. If it is hidden, only its objects have any.
func (s *splitter) member(member []byte, length int, column ID, hidden bool) {
	switch member[0] {
	case '{':
		s.path = append(s.path[:length], '.')
		s.object(member, length+1)
	case '[':
		for element := range entity.Elements(member) {
			s.member(element, length, column, hidden)
		}
	case 'n':
	default:
		if !hidden {
			s.values = append(s.values, value{column, member})
		}
	}
}

func shadowOf(object []byte, prefix int) shadow {
	x := shadow{prefix: prefix}
	for key := range entity.Members(object) {
		if bytes.IndexByte(key, '.') < 0 {
			continue
		}
		if x.keys == nil {
			x.keys = map[string]bool{}
		}
		x.keys[string(key)] = true
	}
	return x
}

// column returns the column of s.path.
func (s *splitter) column() ID {
	if id, ok := s.columns[string(s.path)]; ok {
		return id
	}

	id := ofKey(s.path)
	if s.columns == nil || len(s.columns) == knownPaths {
		s.columns = map[string]ID{}
	}
	if len(s.path) <= entity.MaxIDBytes {
		s.columns[string(s.path)] = id
	}
	return id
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

// ParseBlockKey returns the parts of the key of a block, or false for any other key.
func ParseBlockKey(key []byte) (BlockKey, bool) {
	if len(key) != blockKeyBytes || !entity.IsColumnBlock(key) {
		return BlockKey{}, false
	}
	return BlockKey{entity.CollectionOf(key), binary.BigEndian.Uint32(key[1+4:]), ID(key[1+4+4:])}, true
}

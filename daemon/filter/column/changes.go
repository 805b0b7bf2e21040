package column

import (
	"bytes"
	"slices"
)

// Changes says in which columns a pending item differs from the version that the search index has. It is the value of the item's
// pending key, and so part of the replicated state: neither its format nor the ID of a path may change. The empty Changes stands for
// all columns, and is the only one that a log without ident.CapChanges has.
//
//	| 1 u8 | the last 4 bytes of each ID, in the order of their first change |
type Changes []byte

const (
	changesVersion = 1
	tagBytes       = 4
	// maxTags bounds the size of a Changes. An item with more counts as changed in all attributes.
	maxTags = 32
)

// allAttributes stands for the columns of all paths in Changes. Words and IDs are not among them.
var allAttributes = ID{15: 4}

// NoChanges returns the Changes of an item that equals its indexed version.
func NoChanges() Changes { return Changes{changesVersion} }

// Has reports whether the item may have changed in a column.
func (c Changes) Has(column ID) bool {
	if len(c) == 0 || c.lists(column) {
		return true
	}
	isAttribute := column != Words && column != IDs
	return isAttribute && c.lists(allAttributes)
}

func (c Changes) lists(column ID) bool {
	for tag := range slices.Chunk(c[1:], tagBytes) {
		if bytes.Equal(tag, column[len(column)-tagBytes:]) {
			return true
		}
	}
	return false
}

// With returns c with further columns, which are attributes or Words. It leaves c as it is.
func (c Changes) With(columns ...ID) Changes {
	c = slices.Clip(c)
	for _, column := range columns {
		if !c.Has(column) {
			c = append(c, column[len(column)-tagBytes:]...)
		}
		if len(c) > 1+maxTags*tagBytes {
			c = c.summarized()
		}
	}
	return c
}

// summarized returns c with allAttributes in place of its attributes.
func (c Changes) summarized() Changes {
	if c.lists(Words) {
		return NoChanges().With(allAttributes, Words)
	}
	return NoChanges().With(allAttributes)
}

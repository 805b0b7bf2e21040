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
	// maxTags bounds the size of a Changes. An item with more counts as changed in all columns.
	maxTags = 32
)

// NoChanges returns the Changes of an item that equals its indexed version.
func NoChanges() Changes { return Changes{changesVersion} }

// Has reports whether the item may have changed in a column.
func (c Changes) Has(column ID) bool {
	if len(c) == 0 {
		return true
	}
	for tag := range slices.Chunk(c[1:], tagBytes) {
		if bytes.Equal(tag, column[len(column)-tagBytes:]) {
			return true
		}
	}
	return false
}

// With returns c with further columns. It leaves c as it is.
func (c Changes) With(columns ...ID) Changes {
	c = slices.Clip(c)
	for _, column := range columns {
		if !c.Has(column) {
			c = append(c, column[len(column)-tagBytes:]...)
		}
		if len(c) > 1+maxTags*tagBytes {
			return Changes{}
		}
	}
	return c
}

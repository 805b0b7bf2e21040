package column

import (
	"bytes"
	"slices"
)

// Changes records the columns in which a pending item differs from its indexed version. It is the value of
// the item's pending key and thus part of the replicated state, so neither its format nor a path's ID may
// change. An empty Changes means all columns, and is the only value used without ident.CapChanges.
//
//	| 1 u8 | the last 4 bytes of each ID, in order of first change |
type Changes []byte

const (
	changesVersion = 1
	tagBytes       = 4
	// maxTags is the maximum number of columns in a Changes. Beyond that, all attributes are considered
	// changed.
	maxTags = 32
)

// allAttributes is a wildcard in Changes that matches every column except Words and IDs.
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

// With returns a copy of c with columns added, each of which is an attribute or Words.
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

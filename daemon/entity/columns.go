package entity

// The tables of the stored columns, whose records package filter/column defines. Each member derives them from its items, so they are
// not part of the digest, and releases that do not know them ignore them.
const (
	tableColumnBlocks = 0x30
	tableColumnBounds = 0x31
	tableColumnStatus = 0x32
)

// AppendColumnBlocksPrefix appends the common prefix of the keys of a collection's blocks of columns.
func AppendColumnBlocksPrefix(b []byte, c CollectionID) []byte {
	return appendPrefix(b, tableColumnBlocks, c)
}

// AppendColumnBoundsPrefix appends the common prefix of the keys of the bounds of a collection's blocks.
func AppendColumnBoundsPrefix(b []byte, c CollectionID) []byte {
	return appendPrefix(b, tableColumnBounds, c)
}

// IsColumnBlock reports whether key is that of a block of a column.
func IsColumnBlock(key []byte) bool { return len(key) > 0 && key[0] == tableColumnBlocks }

// IsColumnBounds reports whether key is that of the bounds of some blocks of a column.
func IsColumnBounds(key []byte) bool { return len(key) > 0 && key[0] == tableColumnBounds }

// ColumnRanges returns the ranges of the keys of a collection's columns.
func ColumnRanges(c CollectionID) []KeyRange {
	return rangesOf(c, tableColumnBlocks, tableColumnBounds)
}

// ColumnStatusKey returns the one key of the record that says which columns are complete.
func ColumnStatusKey() []byte { return []byte{tableColumnStatus} }

// AllColumnBounds returns the half-open range of the keys of all three tables.
func AllColumnBounds() (lower, upper []byte) {
	return []byte{tableColumnBlocks}, []byte{tableColumnStatus + 1}
}

package entity

// The tables for stored columns, whose records are defined in package index/column. Each member derives them
// from its items, so they are not part of the digest, and older releases ignore them.
const (
	tableColumnBlocks = 0x30
	tableColumnBounds = 0x31
	tableColumnStatus = 0x32
)

// AppendColumnBlocksPrefix appends the key prefix for c's column blocks.
func AppendColumnBlocksPrefix(b []byte, c CollectionID) []byte {
	return appendPrefix(b, tableColumnBlocks, c)
}

// AppendColumnBoundsPrefix appends the key prefix for c's column bounds.
func AppendColumnBoundsPrefix(b []byte, c CollectionID) []byte {
	return appendPrefix(b, tableColumnBounds, c)
}

// IsColumnBlock reports whether key is a column block key.
func IsColumnBlock(key []byte) bool { return len(key) > 0 && key[0] == tableColumnBlocks }

// IsColumnBounds reports whether key is a column bounds key.
func IsColumnBounds(key []byte) bool { return len(key) > 0 && key[0] == tableColumnBounds }

// ColumnStatusKey returns the key of the record that tracks which columns are complete.
func ColumnStatusKey() []byte { return []byte{tableColumnStatus} }

// AllColumnBounds returns the half-open key range that covers all three column tables.
func AllColumnBounds() (lower, upper []byte) {
	return []byte{tableColumnBlocks}, []byte{tableColumnStatus + 1}
}

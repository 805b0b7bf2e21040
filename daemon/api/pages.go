package api

// Limits of the pages of a search or a feed.
const (
	MaxOffset   = 10_000 // of the parameter offset; a cursor has no such limit
	MaxSortKeys = 4      // attributes in the parameter sort
	MaxFields   = 100    // attributes in the parameter fields
	MaxExclude  = 1000   // ids in the parameter exclude
)

// The orders that do not depend on scores.
const (
	OrderNew    = "new"    // the items that were created last come first
	OrderSorted = "sorted" // only in responses: by the attributes of the parameter sort
)

package api

// Limits of the pages of a search or a feed.
const (
	MaxOffset = 10_000 // of the parameter offset; a cursor has no such limit
	// MaxRemembered is the number of results within which the pages of a cursor repeat and skip nothing, whatever is written.
	MaxRemembered = 1000
	MaxSortKeys   = 4    // attributes in the parameter sort
	MaxFields     = 100  // attributes in the parameter fields
	MaxExclude    = 1000 // ids in the parameter exclude
)

// SortByScore stands for the score in the parameter sort: that of the words or, without words, that of the signals.
const SortByScore = "_score"

// The orders that do not depend on scores.
const (
	OrderNew    = "new"    // the items that were created last come first
	OrderSorted = "sorted" // only in responses: by the attributes of the parameter sort
)

// OrderTrending puts the items first whose recent signals exceed what their earlier ones explain.
const OrderTrending = "trending"

// TrendExplanation says how a score of order=trending came about: it is (Recent - Expected) / sqrt(Expected + 1), and at least 0.
// Both are taken at the time of the collection's latest signal.
type TrendExplanation struct {
	Recent   float64 `json:"recent"`   // the score by signals with an eighth of the half-life
	Expected float64 `json:"expected"` // a quarter of the score by signals, which is twice what steady signals give
}

package api

// Pagination limits for searches and feeds.
const (
	MaxOffset = 10_000 // maximum offset; cursors have no such limit
	// MaxRemembered is the number of results for which cursor pagination neither repeats nor skips an item,
	// regardless of concurrent writes.
	MaxRemembered = 1000
	MaxSortKeys   = 4    // attributes in the sort parameter
	MaxFields     = 100  // attributes in the fields parameter
	MaxExclude    = 1000 // ids in the exclude parameter
)

// SortByScore is the sort key for an item's score: its text relevance or, if there is no query, its signal
// score.
const SortByScore = "_score"

// The orders that do not depend on scores.
const (
	OrderNew    = "new"    // the items that were created last come first
	OrderSorted = "sorted" // only in responses: ordered by the sort parameter
)

// OrderTrending ranks items by how far their recent signals exceed what their history predicts.
const OrderTrending = "trending"

// TrendExplanation holds the inputs to an order=trending score, which is (Recent - Expected) / sqrt(Expected
// + 1), and at least 0. Both are evaluated at the time of the collection's latest signal.
type TrendExplanation struct {
	Recent   float64 `json:"recent"`   // the signal score computed with an eighth of the half-life
	Expected float64 `json:"expected"` // a quarter of the regular signal score, or twice Recent under steady traffic
}

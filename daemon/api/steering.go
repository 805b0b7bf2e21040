package api

// Limits for the boost parameter.
const (
	MaxBoosts      = 8
	MinBoostFactor = 0.01
	MaxBoostFactor = 100
)

// OrderNear sorts items by their distance from the point in the near parameter, closest first.
const OrderNear = "near"

// BoostExplanation describes the effect of a request's boosts on a score. It is omitted if the request has no
// boosts.
type BoostExplanation struct {
	// Factor is the product of Each, by which the score was multiplied.
	Factor float64 `json:"factor"`
	// Each holds one value per boost in the request: the boost's factor if the item matches its filter, and
	// otherwise 1.
	Each []float64 `json:"each"`
}

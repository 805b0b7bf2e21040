package api

// Limits of the parameter boost.
const (
	MaxBoosts      = 8
	MinBoostFactor = 0.01
	MaxBoostFactor = 100
)

// OrderNear puts the items first that are closest to the point in the parameter near.
const OrderNear = "near"

// BoostExplanation says what the parameters boost have done to a score. It is left out if the request has none.
type BoostExplanation struct {
	// Factor is the product of Each, by which the score was multiplied.
	Factor float64 `json:"factor"`
	// Each has a number for each boost of the request: its factor if the item satisfies its filter, and otherwise 1.
	Each []float64 `json:"each"`
}

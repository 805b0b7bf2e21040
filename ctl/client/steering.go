package client

import "strconv"

// Boost returns an element of RankQuery.Boost or api.SearchRequest.Boost. It multiplies the scores of the items that satisfy a filter by a
// factor from 0.01 to 100:
//
//	client.Boost("brand:"+client.Quote(brand), 1.5)
func Boost(filter string, factor float64) string { return filter + "^" + decimalOf(factor) }

// Near returns RankQuery.Near or api.SearchRequest.Near for a point, in degrees.
func Near(latitude, longitude float64) string {
	return decimalOf(latitude) + "," + decimalOf(longitude)
}

func decimalOf(number float64) string { return strconv.FormatFloat(number, 'f', -1, 64) }

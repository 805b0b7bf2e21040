package filter

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

var (
	// furtherFactor detects a mistaken comma-separated list of boosts, such as a:1^2,b:2^3. The first factor
	// would be parsed as part of a filter value, and silently match nothing.
	furtherFactor = regexp.MustCompile(`\^\s*[0-9.]+\s*,`)
	inQuotes      = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
)

// ParseBoost parses FILTER^FACTOR. The factor follows the last caret, so the filter may have others. Errors are of type
// *api.Problem.
func ParseBoost(text string) (_ Filter, factor float64, _ error) {
	cited := strconv.Quote(api.Shortened(text))
	caret := strings.LastIndexByte(text, '^')
	factor, isNumber := ParseDecimal(text[caret+1:])
	switch {
	case caret < 0 || !isNumber:
		return nil, 0, api.BadField("boost", "%s does not end with a factor; expected FILTER^FACTOR, such as in_stock:true^1.5", cited)
	case factor < api.MinBoostFactor:
		return nil, 0, api.BadField("boost", "the factor %g in %s is below the minimum of %g; use a filter to exclude items", factor, cited, api.MinBoostFactor).
			Exceeds(factor, api.MinBoostFactor, "")
	case factor > api.MaxBoostFactor:
		return nil, 0, api.BadField("boost", "the factor %g in %s is above the limit %d", factor, cited, api.MaxBoostFactor).
			Exceeds(factor, api.MaxBoostFactor, "")
	}

	conditions, err := Parse(text[:caret])
	switch {
	case err != nil:
		return nil, 0, api.BadField("boost", "%s, %v", cited, err)
	case len(conditions) == 0:
		return nil, 0, api.BadField("boost", "%s has no filter; expected FILTER^FACTOR, such as in_stock:true^2", cited)
	case furtherFactor.MatchString(inQuotes.ReplaceAllString(text[:caret], `""`)):
		return nil, 0, api.BadField("boost", "%s has several factors; repeat the parameter for each boost, or put a value with ^ in quotes", cited)
	}
	return conditions, factor, nil
}

// ParseDecimal parses a finite decimal number. It ignores surrounding spaces, because a plus sign in a URL is
// decoded as a space.
func ParseDecimal(text string) (float64, bool) {
	text = strings.TrimSpace(text)
	number, err := strconv.ParseFloat(text, 64)
	return number, err == nil && strings.Trim(text, "0123456789+-.eE") == ""
}

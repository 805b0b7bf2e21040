package api

import (
	"fmt"
	"math"
	"regexp"
	"time"
)

// longUnit matches a number of days or weeks at the beginning of a duration.
var longUnit = regexp.MustCompile(`^([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([dw])`)

// ParseDuration is like time.ParseDuration, but also accepts the units d (24 hours) and w (7 days), which
// must come before any others. Examples are 30d, 1w, 1d12h and 1.5d.
func ParseDuration(text string) (time.Duration, error) {
	invalid := fmt.Errorf("%q is not a duration; expected a value like 30d, 1w, 168h or 90m", Shortened(text))
	var sum time.Duration
	for rest := text; ; {
		part, times := rest, time.Duration(1)
		if m := longUnit.FindStringSubmatch(rest); m == nil {
			rest = ""
		} else {
			part, times, rest = m[1]+"h", 24, rest[len(m[0]):]
			if m[2] == "w" {
				times *= 7
			}
		}
		d, err := time.ParseDuration(part)
		signed := part != text && (part[0] == '-' || part[0] == '+')
		if err != nil || signed || d > (math.MaxInt64-sum)/times {
			return 0, invalid
		}
		sum += d * times
		if rest == "" {
			return sum, nil
		}
	}
}

package filter

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Range matches the values between two bounds. An empty bound is open-ended.
//
// Numeric bounds are compared with numbers, numeric strings, and the number in a quantity such as "750 ml". If they
// are years, they also apply to strings that start with a year. They match no other string.
//
// A bound with a time of day is compared with timestamps and dates as an instant. Everything else is compared
// bytewise, so a date bound applies to each timestamp's day as written, in its own time zone. A bound that is a day, a
// month or a year stands for that whole period: the dates and timestamps within it are equal to the bound.
type Range struct {
	From string `json:"From"`
	To   string `json:"To"`
	// Above and Below make From and To exclusive, respectively.
	Above bool `json:"Above,omitempty"`
	Below bool `json:"Below,omitempty"`
}

// interval is a Range with parsed bounds.
type interval struct {
	Range
	from, to value.Value
	numeric  bool // every bound is a number
	years    bool // every bound is a four-digit year
	timely   bool // at least one bound is a timestamp or a date
}

func (r Range) interval() interval {
	x := interval{Range: r, from: value.ReadBound(r.From), to: value.ReadBound(r.To)}
	x.numeric = (r.From == "" || x.from.Kind == value.KindNumber) && (r.To == "" || x.to.Kind == value.KindNumber)
	x.years = (r.From == "" || isYear(r.From)) && (r.To == "" || isYear(r.To))
	x.timely = x.from.Kind == value.KindTime || x.to.Kind == value.KindTime
	return x
}

const yearDigits = len("2006")

func isYear(text string) bool { return len(text) == yearDigits && startsWithYear(text) }

// startsWithYear reports whether text starts with exactly four digits.
func startsWithYear(text string) bool {
	return len(text)-len(strings.TrimLeft(text, "0123456789")) == yearDigits
}

// isReversed reports whether x's lower bound is greater than its upper bound.
func (x *interval) isReversed() bool {
	if x.From == "" || x.To == "" {
		return false
	}
	if x.from.IsDate() {
		return x.From > x.To && !isWithin(x.From, x.To)
	}
	return x.compare(&x.from, &x.to) > 0
}

// isOrderedAsText reports whether r's bounds are in ascending byte order and one of them is a non-RFC 3339
// timestamp. Earlier releases compared such bounds as strings, so the range is valid even if it is empty.
func (r Range) isOrderedAsText() bool {
	return r.From <= r.To && (isTimeOfDatabase(r.From) || isTimeOfDatabase(r.To))
}

func isTimeOfDatabase(bound string) bool {
	_, err := time.Parse(time.RFC3339, strings.ToUpper(bound))
	isRFC3339 := err == nil && len(bound) >= len("2006-01-02T15:04:05Z")
	return !isRFC3339 && value.Read(bound).Kind == value.KindTime
}

// compare compares v with one of x's bounds, following the rules described on Range.
func (x *interval) compare(v, bound *value.Value) int {
	asNumbers := x.numeric && v.Kind == value.KindNumber
	asInstants := v.Kind == value.KindTime && bound.IsInstant()
	if asNumbers || asInstants {
		return v.Compare(bound)
	}
	if isWithin(v.Text, bound.Text) {
		return 0
	}
	return strings.Compare(v.Text, bound.Text)
}

// isWithin reports whether text is a point in time within period, which may be a year, a month or a day.
func isWithin(text, period string) bool {
	rest, hasPrefix := strings.CutPrefix(text, period)
	if !hasPrefix || rest == "" {
		return false
	}
	if _, _, isPeriod := daysOf(period); !isPeriod {
		return false
	}

	// A year also contains the likes of 2021/05, but a month does not contain the part number 2012-10-A.
	date := value.Read(text[:min(len(text), len(time.DateOnly))])
	return date.IsDate() || isYear(period) && startsWithYear(text)
}

// daysOf returns the first day of a year, a month or a day, and the most days that such a period has.
func daysOf(period string) (first value.Value, days int, isPeriod bool) {
	const firstDay = "0000-01-01"
	switch len(period) {
	case len("2006"):
		days = 366
	case len("2006-01"):
		days = 31
	case len(firstDay):
		days = 1
	default:
		return first, 0, false
	}

	first = value.Read(period + firstDay[len(period):])
	return first, days, first.IsDate()
}

func (x *interval) has(v *value.Value) bool {
	switch {
	case v.Kind == value.KindBool, !v.Quoted && !x.numeric:
		return false
	case x.numeric && v.Kind != value.KindNumber:
		return x.hasText(v)
	case x.timely && v.Text == "":
		return false // A missing timestamp is not in the past.
	}
	return x.encloses(v)
}

// hasText reports whether x, whose bounds are numbers, contains a string that is not a number.
func (x *interval) hasText(v *value.Value) bool {
	if amount, ok := v.Amount(); ok {
		return x.encloses(&amount)
	}

	// Years have a fixed width, so their byte order is their numeric order.
	return x.years && startsWithYear(v.Text) && x.encloses(v)
}

// encloses reports whether v lies between x's bounds.
func (x *interval) encloses(v *value.Value) bool {
	if x.From != "" {
		if order := x.compare(v, &x.from); order < 0 || order == 0 && x.Above {
			return false
		}
	}
	if x.To != "" {
		if order := x.compare(v, &x.to); order > 0 || order == 0 && x.Below {
			return false
		}
	}
	return true
}

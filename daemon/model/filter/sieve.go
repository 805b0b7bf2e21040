package filter

import (
	"time"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Sieve evaluates a range condition for most values using only their abbreviations.
type Sieve struct {
	spans [value.Kinds][]span
	whole bool // the condition consists only of ranges
}

// span is a Range restricted to one kind of scalar.
type span struct{ from, to edge }

// edge locates a bound among abbreviations. Values abbreviated below low are definitely less than the bound,
// and values above high are definitely greater.
type edge struct{ low, high value.Abbreviation }

func edgeAt(a value.Abbreviation) edge { return edge{a, a} }

// anywhereIn returns the edge for a bound that cannot be located among the abbreviations of kind k.
func anywhereIn(k value.Kind) edge { return edge{k.Lowest(), k.Highest()} }

// Sieve returns the Sieve for c, which must not be a group.
func (c Condition) Sieve() Sieve {
	s := Sieve{whole: !c.Any && len(c.Values) == 0}
	for _, r := range c.Ranges {
		x := r.interval()
		for _, k := range []value.Kind{value.KindNumber, value.KindTime, value.KindText} { // Booleans never match a range.
			s.spans[k] = append(s.spans[k], x.spanIn(k))
		}
	}
	return s
}

func (x *interval) spanIn(k value.Kind) span {
	switch {
	case k == value.KindNumber && !x.numeric: // Only quoted numbers can match, and they are compared bytewise.
		return span{anywhereIn(k), anywhereIn(k)}
	case k == value.KindText && x.numeric: // Only strings that start with a number can match.
		digits := edge{value.AbbreviateText("-0"), value.AbbreviateText(":")}
		return span{digits, digits}
	}

	s := span{edgeAt(k.Lowest()), edgeAt(k.Highest())}
	if x.From != "" {
		s.from = edgeOf(&x.from, k)
	}
	if x.To != "" {
		s.to = edgeOf(&x.to, k)
	}
	return s
}

// edgeOf locates bound among the abbreviations of kind k.
func edgeOf(bound *value.Value, k value.Kind) edge {
	switch {
	case k == value.KindText:
		return edge{value.AbbreviateText(bound.Text), value.AbbreviateText(bound.Text + "\xff")} // A month contains longer strings.
	case k == value.KindNumber, bound.IsInstant():
		return edgeAt(bound.Abbreviation())
	}

	// The bound is compared bytewise with timestamps. If it begins with a day, or is a month or a year, it falls within
	// that period, give or take the timestamp's UTC offset.
	first, days, isPeriod := daysOf(bound.Text[:min(len(bound.Text), len(time.DateOnly))])
	if !isPeriod {
		return anywhereIn(k)
	}
	return edge{first.Shifted(-value.MaxOffset), first.Shifted(time.Duration(days)*24*time.Hour + value.MaxOffset)}
}

// Decide evaluates the condition, as Condition.Test would, for a value with abbreviation a. sure is false if
// the abbreviation is inconclusive.
func (s *Sieve) Decide(a value.Abbreviation) (holds, sure bool) {
	sure = s.whole
	for _, x := range s.spans[a.Kind()] {
		if x.from.high < a && a < x.to.low {
			return true, true
		}
		sure = sure && (a < x.from.low || x.to.high < a)
	}
	return false, sure
}

// Excludes reports whether no value with an abbreviation from low to high can satisfy the condition. It may
// conservatively return false.
func (s *Sieve) Excludes(low, high value.Abbreviation) bool {
	for _, spans := range s.spans[low.Kind() : high.Kind()+1] {
		for _, x := range spans {
			if low <= x.to.high && x.from.low <= high {
				return false
			}
		}
	}
	return s.whole
}

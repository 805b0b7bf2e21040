package view

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// A chart of a constant says no more than a number does, so the layout writes the number. This file has that rule.

// level is the range of the known values of a chart. If there are none, low is above high.
type level struct{ low, high float64 }

func levelOf(values []float64) level {
	l := level{math.Inf(1), math.Inf(-1)}
	for _, v := range values {
		if v >= 0 {
			l = level{min(l.low, v), max(l.high, v)}
		}
	}
	return l
}

func (l level) known() bool { return l.low <= l.high }

// steady reports whether the values differ by no more than noise, or than the rounding of a rate.
func (l level) steady(noise float64) bool { return l.high-l.low <= max(noise, l.high/1e6) }

// text prints the value, or the range if its ends read differently.
func (l level) text(label func(float64) string) string {
	if low, high := label(l.low), label(l.high); low != high {
		return low + " to " + high
	}
	return label(l.high)
}

// plotSamples is in how many columns a chart is examined: one for each second of its five minutes.
const plotSamples = 300

// withoutFiller returns the sections without the charts of constants and of nothing. The list of the tab has the present values.
func withoutFiller(sections []viewmodel.Section) []viewmodel.Section {
	return slices.DeleteFunc(slices.Clone(sections), func(s viewmodel.Section) bool {
		if s.Plot == nil {
			return false
		}

		noise := 0.0
		if s.Plot.Milliseconds { // Durations always jitter.
			noise = s.Plot.Least / 10
		}
		l := levelOf(s.Plot.Columns(plotSamples))
		return !l.known() || l.steady(noise)
	})
}

// insteadOf returns the text that takes the place of a gauge's chart with these values; empty: the chart is drawn.
func (f *frame) insteadOf(g gauge, values []float64) string {
	switch l := levelOf(values); {
	case !l.known() && g.chart.Now == "-":
		return "no requests"
	case !l.known():
		return "not reported"
	case g.median != nil || !l.steady(g.noise): // The median can vary below a steady tail.
		return ""
	default:
		return "steady at " + l.text(g.label)
	}
}

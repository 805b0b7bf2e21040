package view

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// A flat chart says no more than a number does. This file detects such charts, so that they can be replaced
// or omitted.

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

// text formats the level as a single value, or as a range if its ends have different labels.
func (l level) text(label func(float64) string) string {
	if low, high := label(l.low), label(l.high); low != high {
		return low + " to " + high
	}
	return label(l.high)
}

// plotSamples is the resolution at which a chart is examined: one sample per second for five minutes.
const plotSamples = 300

// withoutFiller removes the sections whose charts are constant or empty. The tab's list already shows the
// current values.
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

// insteadOf returns the text to show instead of a chart of values, or "" if the chart should be drawn.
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

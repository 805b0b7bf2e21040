package viewmodel

import (
	"cmp"
	"slices"
	"time"
)

// Drill is the display state of a running or finished drill.
type Drill struct {
	Name  string
	Steps []Step
	// Acknowledged counts the writes of the drill's clients over time, oldest first.
	Acknowledged []Tally
	Marks        []Moment

	State  StepState
	Result []string // sentences; empty while it runs
}

// Step is one step of a drill.
type Step struct {
	Name   string
	State  StepState
	Took   time.Duration
	Detail string
}

// Tally is a count at a time since the start of a drill.
type Tally struct {
	At    time.Duration
	Count uint64
}

// Moment labels a time, measured from the start of a drill.
type Moment struct {
	At   time.Duration
	Name string
}

// shortestSpan keeps the first readings of a drill from filling its whole chart.
const shortestSpan = 5 * time.Second

// Span returns the time that the chart covers, from the start of the drill.
func (d Drill) Span() time.Duration {
	if len(d.Acknowledged) == 0 {
		return shortestSpan
	}
	return max(shortestSpan, d.Acknowledged[len(d.Acknowledged)-1].At)
}

// Rates divides Span into n columns and returns the acknowledged writes per second in each. Columns before
// the clients started or after they stopped are negative.
func (d Drill) Rates(n int) []float64 {
	rates := slices.Repeat([]float64{unknown}, max(0, n))
	if len(d.Acknowledged) < 2 {
		return rates
	}
	first, last := d.Acknowledged[0].At, d.Acknowledged[len(d.Acknowledged)-1].At
	edge := func(i int) time.Duration { return d.Span() * time.Duration(i) / time.Duration(n) }
	for i := range rates {
		if from, to := max(edge(i), first), min(edge(i+1), last); from < to {
			rates[i] = (d.countAt(to) - d.countAt(from)) / (to - from).Seconds()
		}
	}
	return rates
}

// countAt interpolates the count at a time between the first and the last tally.
func (d Drill) countAt(at time.Duration) float64 {
	i, exact := slices.BinarySearchFunc(d.Acknowledged, at, func(t Tally, at time.Duration) int { return cmp.Compare(t.At, at) })
	after := d.Acknowledged[i]
	if exact {
		return float64(after.Count)
	}
	before := d.Acknowledged[i-1]
	return float64(before.Count) + float64(after.Count-before.Count)*float64(at-before.At)/float64(after.At-before.At)
}

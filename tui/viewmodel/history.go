package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// window is how far back the charts reach.
const window = 5 * time.Minute

// unknown is a reading of what could not be read.
const unknown = -1

// reading is a value, 0 or more, that was found at a time; or unknown.
type reading struct {
	at    time.Time
	value float64
}

// add returns readings with r as a new slice, without those that have left the window.
func add(readings []reading, r reading) []reading {
	first := slices.IndexFunc(readings, func(old reading) bool { return r.at.Sub(old.at) < window })
	if first < 0 {
		first = len(readings)
	}
	return append(slices.Clip(readings[first:]), r)
}

// columns sums the last span of readings up in n columns, oldest first, the last of which is of now. A reading is about the
// time since the one before it. Columns are cut at the same moments whatever the time is, so that a chart
// moves by a whole column and keeps its shape.
func columns(readings []reading, n int, span time.Duration, sum func([]float64) float64) []float64 {
	out := slices.Repeat([]float64{unknown}, n)
	if len(readings) == 0 || n == 0 {
		return out
	}
	column := func(at time.Time) int { return int(at.UnixNano() / int64(span/time.Duration(n))) }
	first := column(readings[len(readings)-1].at) - n + 1
	values := make([][]float64, n)
	before := min(column(readings[0].at)-1, column(readings[0].at.Add(-time.Second)))
	for _, r := range readings {
		last := min(column(r.at), first+n-1) // a clock that was set back leaves readings of the future
		for c := max(min(before+1, last), first); c <= last && r.value >= 0; c++ {
			values[c-first] = append(values[c-first], r.value)
		}
		before = last
	}
	for i, v := range values {
		if len(v) > 0 {
			out[i] = sum(v)
		}
	}
	return out
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

func highest(values []float64) float64 { return slices.Max(values) }

// position is an index of the log, and when the leader's log was there.
type position struct {
	at    time.Time
	index uint64
}

// positions are oldest first. Their indexes never fall.
type positions []position

// add returns p with x as a new value. A lower index than the last one belongs to another log, or to a leader that
// has less; then the earlier positions mean nothing and are dropped.
func (p positions) add(x position) positions {
	if n := len(p); n > 0 && x.index < p[n-1].index {
		p = nil
	}
	for len(p) > 0 && x.at.Sub(p[0].at) >= window {
		p = p[1:]
	}
	return append(slices.Clip(p), x)
}

// delay returns for how long the leader's log has had an entry that a member lacks which has applied index.
// Between two positions it is interpolated. exact is false when they do not reach back that far: the delay is
// longer than what is returned.
func (p positions) delay(applied uint64) (d time.Duration, exact bool) {
	if len(p) == 0 {
		return 0, false
	}
	last := p[len(p)-1]
	if applied >= last.index {
		return 0, true
	}
	lacks := applied + 1
	i, _ := slices.BinarySearchFunc(p, lacks, func(x position, index uint64) int {
		if x.index < index {
			return -1
		}
		return 1
	}) // the first position that has it
	if i == 0 {
		return last.at.Sub(p[0].at), false
	}
	before, after := p[i-1], p[i]
	part := float64(lacks-before.index) / float64(after.index-before.index)
	came := before.at.Add(time.Duration(part * float64(after.at.Sub(before.at))))
	return last.at.Sub(came), true
}

// past holds the lags of all members at each look, oldest first. A member's own are picked out when they are
// drawn, for most rows of a large cluster are not.
type past []lags

// lags are those of one look, in milliseconds; names and values go together. Looks at the same roster share
// the names.
type lags struct {
	at     time.Time
	names  []string
	values []int32
}

// add returns p with the lags of another sample, as a new value.
func (p past) add(at time.Time, regions []api.Region, values []int32) past {
	now := lags{at: at, values: values}
	if n := len(p); n > 0 && slices.EqualFunc(p[n-1].names, regions, func(name string, r api.Region) bool { return name == r.Name }) {
		now.names = p[n-1].names
	} else {
		for i := range regions {
			now.names = append(now.names, regions[i].Name)
		}
	}
	for len(p) > 0 && at.Sub(p[0].at) >= window {
		p = p[1:]
	}
	return append(slices.Clip(p), now)
}

// of returns the lags of one member, which was in the given row of the newest sample.
func (p past) of(name string, row int) []reading {
	out := make([]reading, len(p))
	for i, l := range p {
		at := row
		if at >= len(l.names) || l.names[at] != name {
			at = slices.Index(l.names, name)
		}
		out[i] = reading{l.at, unknown}
		if at >= 0 {
			out[i].value = float64(l.values[at])
		}
	}
	return out
}

package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// rateWindow is the averaging window for the current rate. It is long enough to smooth out jitter and short
// enough to stay responsive.
const rateWindow = 5 * time.Second

// Chart is a time series that can be drawn at any width.
type Chart struct {
	Now      string
	Severity Severity
	readings []reading
	sum      func([]float64) float64
	span     time.Duration // 0 means the whole window

	firstLoadEnd time.Time // zero if the readings do not include the initial data load
}

// Columns returns the last five minutes, or the span given to Last, in n columns, oldest first; a column is negative
// where nothing is known.
func (c Chart) Columns(n int) []float64 { return columns(c.readings, n, cmp.Or(c.span, window), c.sum) }

// Last limits the chart to the most recent span.
func (c Chart) Last(span time.Duration) Chart {
	c.span = span
	return c
}

// WorstLag is the lag of the member that is furthest behind, in entries.
type WorstLag struct {
	Chart
	Member  string // empty if the lag is small
	Without int    // members whose lag is not known
}

// Latency holds request latency charts, in milliseconds. Their Now is "-" while there are no requests.
type Latency struct{ P50, P99 Chart }

// charts builds the charts from the members' vitals. The write rate and lag can also be derived from status
// samples, which fill in where the vitals are missing.
func (b *builder) charts() {
	o := &b.out
	o.Writes = b.rate(splice(b.vitals.readings("", writesOf), b.writes))
	o.Reads, o.Errors = b.rate(b.series("", readsOf)), b.rate(b.series("", errorsOf))
	if o.Errors.Now != words.Unknown && o.Errors.Now != "0" {
		o.Errors.Severity = Warn
	}
	o.WriteLatency = b.latency(func(v *api.Vitals) *api.Latency { return v.WriteLatency })
	o.ReadLatency = b.latency(func(v *api.Vitals) *api.Latency { return v.ReadLatency })
	if v := b.present("", readsOf); v != nil {
		o.Unreported = v.Unreported
	}

	b.worstLag()
	b.discountFirstLoad()

	// The charts of a cluster that has just started would be almost empty if they covered five minutes.
	o.Span = window
	if r := o.Writes.readings; len(r) > 0 {
		for _, span := range []time.Duration{3 * time.Minute, 2 * time.Minute, time.Minute, 30 * time.Second} {
			if r[len(r)-1].at.Sub(r[0].at) < span*3/2 {
				o.Span = span
			}
		}
	}
}

// splice extends vitals with looks, the readings derived from status samples, to cover the time before the
// vitals start and after they stop.
func splice(vitals, looks []reading) []reading {
	if len(vitals) == 0 {
		return looks
	}
	first, last := vitals[0].at, vitals[len(vitals)-1].at
	before := slices.DeleteFunc(slices.Clone(looks), func(r reading) bool { return !r.at.Before(first) })
	if n := len(looks); n == 0 || looks[n-1].at.Sub(last) <= vitalsDelay {
		return append(before, vitals...)
	}
	return slices.Concat(before, vitals, slices.DeleteFunc(slices.Clone(looks), func(r reading) bool { return !r.at.After(last) }))
}

// series returns one metric's readings, extended to the latest sample so that the chart keeps scrolling if
// the vitals stop.
func (b *builder) series(member string, pick measure) []reading {
	return untilNow(b.vitals.readings(member, pick), b.tried.At)
}

func untilNow(readings []reading, now time.Time) []reading {
	if n := len(readings); n > 0 && now.Sub(readings[n-1].at) > vitalsDelay {
		return append(readings, reading{now, unknown})
	}
	return readings
}

// present returns the vitals that contain member's current value for pick, or nil.
func (b *builder) present(member string, pick measure) *api.Vitals {
	if b.out.Old {
		return nil
	}
	return b.vitals.latest(member, b.good.At, pick)
}

// rate makes the chart of a count per second.
func (b *builder) rate(readings []reading) Chart {
	c := Chart{Now: words.Unknown, readings: readings, sum: mean}
	var recent []float64
	for _, r := range readings {
		if r.value >= 0 && b.good.At.Sub(r.at) < rateWindow {
			recent = append(recent, r.value)
		}
	}
	if len(recent) > 0 && !b.out.Old {
		rate := mean(recent)
		c.Now = words.Count(uint64(rate + 0.5))
		if rate > 0 && rate < 1 { // A single error is not rounded away.
			c.Now = fmt.Sprintf("%.1f", max(rate, 0.1))
		}
	}
	return c
}

func (b *builder) latency(of func(*api.Vitals) *api.Latency) Latency {
	chart := func(pick measure, sum func([]float64) float64) Chart {
		c := Chart{Now: words.Unknown, readings: b.series("", pick), sum: sum}
		if v := b.present("", pick); v != nil {
			c.Now = Milliseconds(pick(v))
		} else if b.present("", readsOf) != nil {
			c.Now = "-"
		}
		return c
	}
	p50, p99 := percentiles(of)
	return Latency{chart(p50, mean), chart(p99, highest)}
}

// Milliseconds prints a latency in at most five characters for all usual values: 0.4ms, 14ms, 1.2s.
func Milliseconds(ms float64) string {
	if ms < 9.95 {
		return fmt.Sprintf("%.1fms", max(ms, 0.1))
	}
	return words.Age(time.Duration(ms+0.5) * time.Millisecond)
}

// Usage is a member's resource usage. Unknown values are "?".
type Usage struct {
	CPU, Memory, Reads string
	DiskFree           string
	DiskUsed           float64 // fraction from 0 to 1, or negative if unknown
	DiskSeverity       Severity
}

func (b *builder) usage(r *api.Region) Usage {
	u := Usage{CPU: words.Unknown, Memory: words.Unknown, Reads: words.Unknown, DiskFree: words.Unknown, DiskUsed: unknown}
	if !r.Reachable {
		return u
	}
	if v := b.present(r.Name, cpuOf); v != nil {
		u.CPU = fmt.Sprintf("%.0f%%", *v.CPUPercent)
	}
	if v := b.present(r.Name, memoryOf); v != nil {
		u.Memory = words.Bytes(int64(*v.MemoryBytes))
	}
	if v := b.present(r.Name, readsOf); v != nil {
		u.Reads = words.Count(v.Reads)
	}
	if d := r.Disk; d != nil && d.TotalBytes > 0 {
		u.DiskFree, u.DiskUsed = words.Bytes(int64(d.FreeBytes)), 1-min(1, float64(d.FreeBytes)/float64(d.TotalBytes))
		if d.Full || d.FreeBytes < 2*d.ReserveBytes {
			u.DiskSeverity = Warn
		}
	}
	return u
}

// CPUChart returns the member's CPU usage, as a percentage of one core.
func (m *Member) CPUChart() Chart { return m.chart(m.CPU, cpuOf) }

// MemoryChart returns the member's resident memory, in MiB.
func (m *Member) MemoryChart() Chart {
	return m.chart(m.Memory, func(v *api.Vitals) float64 { return memoryOf(v) / (1 << 20) }) // An unknown value stays negative.
}

func (m *Member) chart(now string, pick measure) Chart {
	return Chart{Now: now, readings: untilNow(m.history.vitals.readings(m.Name, pick), m.history.now), sum: mean, span: m.history.span}
}

// Lags returns the member's lag over Screen.Span as n columns, oldest first. Unknown columns are negative.
// The lag is in milliseconds, except before the first sample, where it is in entries because vitals record
// only that.
func (m *Member) Lags(n int) []float64 {
	looks, earlier := m.history.past.of(m.Name, m.row), m.history.vitals.readings(m.Name, lagOf)
	earlier = slices.DeleteFunc(earlier, func(r reading) bool { return len(looks) > 0 && !r.at.Before(looks[0].at) })
	return columns(append(earlier, looks...), n, m.history.span, highest)
}

// history holds the data for building member charts lazily, since most rows of a large cluster are never
// drawn.
type history struct {
	past   past
	vitals vitals
	now    time.Time
	span   time.Duration
}

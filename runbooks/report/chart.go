package report

import (
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/runbooks"
)

// Chart geometry, in SVG viewBox units. The throughput panel is above the latency panel.
const (
	chartWidth                = 960
	axisHeight                = 30.0
	left, right               = 52.0, 944.0
	markY                     = 14.0
	writesTop, writesBottom   = 56.0, 214.0
	latencyTop, latencyBottom = 256.0, 390.0
)

// timeline maps times to the horizontal axis.
type timeline struct {
	start  time.Time
	length time.Duration
}

func (t timeline) x(at time.Time) float64 {
	return left + (right-left)*min(1, max(0, float64(at.Sub(t.start))/float64(t.length)))
}

// edges returns where an interval begins and ends.
func (t timeline) edges(x runbooks.Interval) (from, to float64) {
	return t.x(x.At), t.x(x.At.Add(time.Duration(x.LengthMS) * time.Millisecond))
}

// chart draws the writes, their latency and the probes over time, with the faults.
func (p *page) chart(r runbooks.Report) {
	series := coarser(r.Series)
	if n := len(series); n > 1 && series[n-1].LengthMS < series[0].LengthMS {
		series = series[:n-1] // The rate of a few milliseconds is noise.
	}
	if len(series) == 0 {
		return
	}
	last := series[len(series)-1]
	t := timeline{r.StartedAt, max(time.Millisecond, last.At.Sub(r.StartedAt)+time.Duration(last.LengthMS)*time.Millisecond)}
	for _, probe := range r.Probes {
		t.length = max(t.length, probe.To.Sub(t.start))
	}
	panels := panelsOf(r)
	bottom := panels[len(panels)-1].bottom

	p.add(`<section><h2>What the clients saw</h2><div class="chart"><svg viewBox="0 0 %d %.0f" role="img" aria-label="Writes per second and their latency over time">`, chartWidth, bottom+axisHeight)
	for _, b := range faultPeriods(r) {
		from, width := t.x(b[0]), t.x(b[1])-t.x(b[0])
		p.add(`<rect class="lane" x="%.1f" y="%.0f" width="%.1f" height="20" rx="10"/>`, from-10, markY-10, width+10)
		for _, panel := range panels {
			p.add(`<rect class="band" x="%.1f" y="%.0f" width="%.1f" height="%.0f"/>`, from, panel.top, width, panel.bottom-panel.top)
		}
	}
	p.timeAxis(t, bottom)
	p.writes(t, series)
	p.latency(t, series)
	for i, probe := range r.Probes {
		p.probe(t, probePanel(i), probe)
	}
	p.marks(t, r.Steps, panels)
	p.stop(t, r, bottom)
	p.add(`</svg></div><p class="legend"><span class="acked">acknowledged</span><span class="failed">failed</span>` +
		`<span class="p99">p99</span><span class="p50">median</span><span class="fault">fault active</span>`)
	if len(r.Probes) > 0 {
		p.add(`<span class="passes">probe passes</span>`)
	}
	p.add(`</p></section>`)
}

// coarser downsamples a long series, which would otherwise look like noise. Each merged interval keeps its
// worst latencies, so that spikes remain visible.
func coarser(series []runbooks.Interval) (merged []runbooks.Interval) {
	const mostPoints = 128
	parts := (len(series) + mostPoints - 1) / mostPoints
	for i, x := range series {
		if i%parts == 0 {
			merged = append(merged, runbooks.Interval{At: x.At})
		}
		m := &merged[len(merged)-1]
		m.LengthMS, m.Acknowledged, m.Failed = m.LengthMS+x.LengthMS, m.Acknowledged+x.Acknowledged, m.Failed+x.Failed
		m.P50MS, m.P99MS = max(m.P50MS, x.P50MS), max(m.P99MS, x.P99MS)
	}
	return merged
}

func isFault(s runbooks.Result) bool { return s.Kind == runbooks.KindFault && !s.StartedAt.IsZero() }

// faultPeriods returns the periods in which the cluster's status showed faults, if it showed those of every step. Otherwise
// it estimates them from the steps.
func faultPeriods(r runbooks.Report) (periods [][2]time.Time) {
	for _, s := range r.Steps {
		wasSeen := slices.ContainsFunc(r.Faults, func(f runbooks.FaultPeriod) bool { return f.Step == s.Name })
		if isFault(s) && !wasSeen {
			return disturbed(r.Steps)
		}
	}

	for _, f := range r.Faults {
		periods = append(periods, [2]time.Time{f.From, f.To})
	}
	return periods
}

// disturbed returns the periods in which faults were in effect. A fault lasts until the repairs that follow it have ended, or, if
// none follows, as long as its step.
func disturbed(steps []runbooks.Result) (periods [][2]time.Time) {
	unrepaired := 0 // the first period that no repair has ended
	repairing := false
	for _, s := range steps {
		repairs := s.Kind == runbooks.KindRepair && !s.EndedAt.IsZero()
		switch {
		case isFault(s):
			periods = append(periods, [2]time.Time{s.StartedAt, s.EndedAt})
		case repairs && unrepaired < len(periods):
			periods = periods[:unrepaired+1]
			unrepaired++
			fallthrough
		case repairs && repairing:
			periods[len(periods)-1][1], repairing = s.EndedAt, true
			continue
		}
		repairing = false
	}
	return periods
}

// marks draws a line for each fault, with its number and its name where there is room, and one where the history was not linearizable.
func (p *page) marks(t timeline, steps []runbooks.Result, panels []panel) {
	const room, letterWidth = 26, 7
	number, free := 0, 0.0
	for i, s := range steps {
		x := t.x(s.StartedAt)
		switch {
		case isFault(s):
			number++
			var line []byte
			for _, panel := range panels {
				line = fmt.Appendf(line, "M%.1f %.0fV%.0f", x, panel.top, panel.bottom)
			}
			p.add(`<g class="mark"><title>Fault %d: %s</title><path d="%s"/>`, number, s.Name, string(line))
			if x >= free {
				p.add(`<circle cx="%.1f" cy="%.0f" r="10"/><text x="%.1[1]f" y="%.0[3]f">%[4]d</text>`, x, markY, markY+4, number)
				free = x + room
				end := right
				if next := slices.IndexFunc(steps[i+1:], isFault); next >= 0 {
					end = t.x(steps[i+1+next].StartedAt)
				}
				if letterWidth*float64(utf8.RuneCountInString(s.Name)) < end-free {
					p.add(`<text class="name" x="%.1f" y="%.0f">%s</text>`, x+16, markY+4, s.Name)
				}
			}
			p.add(`</g>`)
		case s.Name == runbooks.StepLinearizable && s.Verdict == runbooks.Fail:
			p.add(`<g class="mark wrong"><title>%s</title><path d="M%.1f %.0fV%.0f"/><circle cx="%.1[2]f" cy="%.0[3]f" r="10"/><text x="%.1[2]f" y="%.0[5]f">✕</text></g>`,
				s.Detail, x, markY+room, latencyBottom, markY+room+4)
		}
	}
}

func (p *page) timeAxis(t timeline, bottom float64) {
	step := time.Duration(roundUp(t.length.Seconds()/10) * float64(time.Second))
	if step > 10*time.Second { // Minutes and hours are not decimal.
		for step = 15 * time.Second; 10*step < t.length; {
			step *= 2
		}
	}
	for at := time.Duration(0); at <= t.length; at += step {
		label := "0"
		if at > 0 {
			label = span(float64(at) / float64(time.Millisecond))
		}
		p.add(`<text class="time" x="%.1f" y="%.0f">%s</text>`, t.x(t.start.Add(at)), bottom+20, label)
	}
}

// roundUp rounds v, which must be positive, up to 1, 2 or 5 times a power of ten.
func roundUp(v float64) float64 {
	power := math.Pow10(int(math.Floor(math.Log10(v))))
	for _, factor := range []float64{1, 2, 5} {
		if v <= factor*power {
			return factor * power
		}
	}
	return 10 * power
}

func (p *page) gridLine(y float64, label string) {
	p.add(`<path class="grid" d="M%.0f %.1fH%.0f"/><text class="value" x="%.0f" y="%.1f">%s</text>`, left, y, right, left-8, y+4, label)
}

// writes draws the rates of the acknowledged writes and of the failed attempts.
func (p *page) writes(t timeline, series []runbooks.Interval) {
	rate := func(n uint64, x runbooks.Interval) float64 { return 1000 * float64(n) / float64(max(1, x.LengthMS)) }
	highest := 4.0
	for _, x := range series {
		highest = max(highest, rate(x.Acknowledged, x), rate(x.Failed, x))
	}
	step := roundUp(highest / 4)
	top := step * math.Ceil(highest/step)
	y := func(v float64) float64 { return writesBottom - (writesBottom-writesTop)*v/top }
	p.add(`<text class="title" x="%.0f" y="%.0f">Writes per second</text>`, left, writesTop-12)
	for v := 0.0; v <= top; v += step {
		p.gridLine(y(v), words.Count(uint64(v)))
	}
	acked := outline(t, series, func(x runbooks.Interval) (float64, bool) { return y(rate(x.Acknowledged, x)), true })
	from, _ := t.edges(series[0])
	p.add(`<path class="acked area" d="%sV%.0fH%.1fZ"/><path class="acked" d="%[1]s"/>`, acked, writesBottom, from)
	var failed []byte
	for _, x := range series {
		if from, to := t.edges(x); x.Failed > 0 { // One failure stays visible beside thousands of writes.
			failed = fmt.Appendf(failed, "M%.1f %.0fV%.1fH%.1fV%.0[2]fZ", from, writesBottom, min(writesBottom-2, y(rate(x.Failed, x))), to)
		}
	}
	p.add(`<path class="failed" d="%s"/>`, string(failed))
}

// latency draws the median and the 99th percentile. The scale is logarithmic, because a write that waits for an election takes a
// thousand times as long as the others.
func (p *page) latency(t timeline, series []runbooks.Interval) {
	const least = 0.1 // ms
	low, high := 0.0, 1.0
	for _, x := range series {
		if x.Acknowledged > 0 {
			low = min(low, math.Floor(math.Log10(max(least, x.P50MS))))
			high = max(high, math.Ceil(math.Log10(max(least, x.P99MS))))
		}
	}
	y := func(ms float64) float64 {
		return latencyBottom - (latencyBottom-latencyTop)*(math.Log10(max(least, ms))-low)/(high-low)
	}
	p.add(`<text class="title" x="%.0f" y="%.0f">Write latency, including retries</text>`, left, latencyTop-12)
	for power := low; power <= high; power++ {
		ms := math.Pow10(int(power))
		p.gridLine(y(ms), span(ms))
	}
	p.add(`<path class="p50" d="%s"/>`, outline(t, series, func(x runbooks.Interval) (float64, bool) { return y(x.P50MS), x.Acknowledged > 0 }))
	p.add(`<path class="p99" d="%s"/>`, outline(t, series, func(x runbooks.Interval) (float64, bool) { return y(x.P99MS), x.Acknowledged > 0 }))
}

// outline returns an SVG path through the intervals' midpoints, with gaps where y has no value. Next to a
// gap, the path extends to the interval's edge, so that an isolated interval is still visible.
func outline(t timeline, series []runbooks.Interval, y func(runbooks.Interval) (float64, bool)) string {
	var path []byte
	drawing := false
	for _, x := range series {
		from, to := t.edges(x)
		value, has := y(x)
		switch {
		case has && drawing:
			path = fmt.Appendf(path, "L%.1f %.1f", (from+to)/2, value)
		case has:
			path = fmt.Appendf(path, "M%.1f %.1fH%.1f", from, value, (from+to)/2)
		case drawing:
			path = fmt.Appendf(path, "H%.1f", from)
		}
		drawing = has
	}
	if drawing {
		_, end := t.edges(series[len(series)-1])
		path = fmt.Appendf(path, "H%.1f", end)
	}
	return string(path)
}

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// gauge is a chart with everything that is needed to draw it in any size.
type gauge struct {
	title, short string // full and abbreviated titles
	now, brief   string // styled current value, in full and abbreviated
	note         string // what the values leave out
	chart        viewmodel.Chart
	median       *viewmodel.Chart // if set, drawn over chart, which then holds the 99th percentile
	least        float64          // minimum top of the y axis
	noise        float64          // variation up to this amount counts as constant
	label        func(float64) string
	colors       []theme.Style
}

// gauges returns the cluster's charts in two rows of three, with each latency below its rate.
func (f *frame) gauges() [2][3]gauge {
	partial := without(f.Unreported)
	rate := func(name string, c viewmodel.Chart, colors []theme.Style, note string) gauge {
		return gauge{title: name + " per second", short: name + "/s", now: f.value(c), note: note, chart: c, least: 10, label: perSecond, colors: colors}
	}
	latency := func(name string, l viewmodel.Latency) gauge {
		tail := f.Dim.Render("p99 ") + f.value(l.P99)
		return gauge{
			note: partial, title: name + " latency", short: name, now: f.Median.Render("p50 ") + f.value(l.P50) + " " + tail, brief: tail,
			chart: l.P99, median: &l.P50, least: 1, label: milliseconds,
		}
	}
	return [2][3]gauge{
		{rate("writes", f.Writes, f.Rates, ""), rate("reads", f.Screen.Reads, f.Theme.Reads, partial), rate("server errors", f.Screen.Errors, f.Theme.Errors, partial)},
		{latency("write", f.WriteLatency), latency("read", f.ReadLatency), f.lagGauge()},
	}
}

// without returns a note that a figure excludes the given number of members, or "" if that is 0.
func without(members int) string {
	if members == 0 {
		return ""
	}
	return "without " + words.Plural(members, "member")
}

// lagGauge returns the chart of the worst lag, which names its member if the lag is notable.
func (f *frame) lagGauge() gauge {
	unit := " entries"
	if f.Lag.Now == "1" {
		unit = " entry"
	}

	g := gauge{
		title: "worst lag", short: "lag", brief: f.value(f.Lag.Chart) + f.Dim.Render(unit), note: without(f.Lag.Without),
		chart: f.Lag.Chart, least: flatLag, noise: flatLag / 10, label: perSecond, colors: f.Lags,
	}
	g.now = g.brief
	if f.Lag.Member != "" {
		g.now += f.Dim.Render(" on ") + f.cut(f.Lag.Member, widestLink)
	}
	if f.Lag.Severity == viewmodel.Info { // A lag that needs no attention is not orange, however small the axis is.
		g.colors = f.Rates
	}
	return g
}

// value renders c's current value.
func (f *frame) value(c viewmodel.Chart) string {
	if c.Severity != viewmodel.Info {
		return f.severity(c.Severity).Render(c.Now)
	}
	return f.Strong.Render(c.Now)
}

// plot draws g, with or without an axis. An empty or constant chart is replaced by text.
func (f *frame) plot(g gauge, width, height int, withAxis bool) (rows []string) {
	columns := width
	if withAxis {
		columns -= axis
	}
	values := g.chart.Last(f.Span).Columns(columns)
	if text := f.insteadOf(g, values); text != "" {
		rows = slices.Repeat([]string{blank(width)}, height)
		rows[(height-1)/2] = f.Dim.Render(f.cell(blank((width-len(text))/2)+text, width))
		return rows
	}
	top := f.axisEnd(g, columns)
	if g.median != nil {
		rows = f.percentiles(g.median.Last(f.Span).Columns(columns), values, top, height)
	} else {
		rows = f.gradient(values, top, height, g.colors)
	}
	if withAxis {
		return f.withAxis(rows, top, g.label)
	}
	return rows
}

// axisEnd returns the top of g's y axis for the given width. It ignores the cluster's initial data load,
// whose peaks are clipped.
func (f *frame) axisEnd(g gauge, columns int) float64 {
	return ceiling(g.chart.AfterFirstLoad().Last(f.Span).Columns(columns), g.least)
}

// overflow returns a label for g's peak if the peak is clipped, and "" otherwise.
func (f *frame) overflow(g gauge, columns int) string {
	highest := levelOf(g.chart.Last(f.Span).Columns(columns)).high
	if highest <= f.axisEnd(g, columns) {
		return ""
	}
	return g.label(highest) + " at the start"
}

// gaugePanel draws g and its axis in a box, with the time range on the bottom border.
func (f *frame) gaugePanel(g gauge, width, height int) []string {
	p := pane{g.title, g.now, f.plot(g, width-4, height-2, true)}
	if len(g.title)+textWidth(g.now)+8 > width {
		p.remark = g.brief
	}
	lines := f.box(p, width, height)
	b := f.Border
	left, right := " "+ago(f.Span)+" ", " now "
	if note := cmp.Or(g.note, f.overflow(g, max(width-4-axis, 0))); note != "" {
		right = " " + note + " "
	}
	if gap := width - axis - len(left) - len(right) - 3; gap > 0 {
		lines[height-1] = f.Rule.Render(b.BottomLeft+repeat(b.Bottom, axis)) + f.Dim.Render(left) + f.Rule.Render(repeat(b.Bottom, gap)) +
			f.Dim.Render(right) + f.Rule.Render(b.Bottom+b.BottomRight)
	}
	return lines
}

// ago returns the label for a chart's left edge.
func ago(span time.Duration) string { return "-" + spanText(span) }

func spanText(span time.Duration) string {
	if span < time.Minute {
		return fmt.Sprintf("%.0fs", span.Seconds())
	}
	return fmt.Sprintf("%.0fm", span.Minutes())
}

// hasNoCurve reports whether all gauges in a row show a line of text instead of a chart, at the given number of columns.
func (f *frame) hasNoCurve(row [3]gauge, columns int) bool {
	return !slices.ContainsFunc(row[:], func(g gauge) bool { return f.insteadOf(g, g.chart.Last(f.Span).Columns(columns)) == "" })
}

// gaugePanels draws all gauges of the cluster in panels, in at most height lines. A row without curves takes only the
// lines that its text needs.
func (f *frame) gaugePanels(height int) []string {
	const textPanel = 3

	g, third := f.gauges(), f.width/3
	heights := [2]int{height / 2, height - height/2}
	for i, row := range g {
		if f.hasNoCurve(row, third-4-axis) && f.hasNoCurve(row, f.width-2*third-4-axis) {
			heights[i] = textPanel
		}
	}

	column := func(i, width int) []string {
		return append(f.gaugePanel(g[0][i], width, heights[0]), f.gaugePanel(g[1][i], width, heights[1])...)
	}
	return beside(column(0, f.width-2*third), column(1, third), column(2, third))
}

// traffic returns the pane with all gauges in width columns and height lines. It has the numbers, then the stages of a write if
// withStages is set, and charts in the lines that remain.
func (f *frame) traffic(width, height int, withStages bool) pane {
	const mostRows = 5
	p := pane{title: "traffic"}
	if left := max(f.Unreported, f.Lag.Without); left > 0 {
		p.remark = f.Dim.Render("+ excludes " + words.Plural(left, "member"))
	}

	var stages []string
	if withStages && len(f.Stages) > 0 && height > 2 {
		stages = []string{f.stages()}
	}
	rows := min(max(0, (height-len(stages))/2-1), mostRows)
	p.lines = append(f.gaugeStrips(width, rows), stages...)
	return p
}

// gaugeStrips draws all gauges without borders and axes: each has a line of text and the given number of rows, possibly 0.
// A row of gauges without curves gets at most one.
func (f *frame) gaugeStrips(width, rows int) []string {
	wide := width / 3
	widths := [3]int{wide, wide, width - 4 - 2*wide}
	var lines []string
	for _, row := range f.gauges() {
		rows := rows
		if f.hasNoCurve(row, wide) && f.hasNoCurve(row, widths[2]) {
			rows = min(rows, 1)
		}

		var strips [][]string
		for i, g := range row {
			partial := ""
			if g.note != "" {
				partial = "+"
			}
			if len(g.short)+1+textWidth(g.now+partial) > widths[i] && g.brief != "" {
				g.now = g.brief
			}
			g.now += partial

			strip := []string{spread(f.Title.Render(g.short), g.now, widths[i])}
			if rows > 0 {
				strip = append(strip, f.plot(g, widths[i], rows, false)...)
			}
			strips = append(strips, strip)
		}
		for i := range rows + 1 {
			lines = append(lines, strings.Join([]string{strips[0][i], strips[1][i], strips[2][i]}, "  "))
		}
	}
	return lines
}

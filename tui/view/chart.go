package view

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/theme"
)

// flatLag is the lag in milliseconds up to which a chart stays at its lowest: a healthy cluster draws a flat
// line.
const flatLag = 100

// axis is the room for the numbers beside a chart.
const axis = 6

// area draws values as columns, height rows high, with an axis that ends at a round number, least or more.
func (f *frame) area(values []float64, height int, least float64, label func(float64) string, colors []theme.Style) []string {
	top := ceiling(values, least)
	return f.withAxis(f.gradient(values, top, height, colors), top, label)
}

// ceiling returns the round number at which an axis ends, least or more.
func ceiling(values []float64, least float64) float64 {
	for _, v := range values {
		least = max(least, v)
	}
	return round(least)
}

// gradient draws values as columns whose colour changes with the height. A value of 0 is a faint line.
func (f *frame) gradient(values []float64, top float64, height int, colors []theme.Style) []string {
	return f.bars(len(values), height, func(column, level int) (int, theme.Style) {
		n := eighths(values[column], top, height, level)
		if values[column] == 0 {
			return n, f.Rule
		}
		return n, colors[(2*level+1)*len(colors)/(2*height)]
	})
}

// percentiles draws the medians in front of the tails. Without colours, a notch in each column marks the median.
func (f *frame) percentiles(medians, tails []float64, top float64, height int) []string {
	return f.bars(len(tails), height, func(column, level int) (int, theme.Style) {
		median, tail := eighths(medians[column], top, height, level), eighths(tails[column], top, height, level)
		switch {
		case height == 1 || median == 0:
			return tail, f.Tail
		case tail == theme.Levels && median < tail:
			return median, f.MedianInTail
		case 2*median < tail:
			return tail, f.Tail
		}
		return tail, f.Median
	})
}

// bars draws a chart. cell gets a column and the number of rows below, and returns how many eighths are filled.
func (f *frame) bars(width, height int, cell func(column, level int) (int, theme.Style)) []string {
	rows := make([]string, height)
	var run []byte // cells of one style
	for i := range rows {
		level := height - 1 - i
		var row strings.Builder
		var current theme.Style
		for column := range width {
			n, s := cell(column, level)
			if s != current && (n > 0 || current == f.MedianInTail) { // Only a background shows in an empty cell.
				row.WriteString(current.Render(string(run)))
				run, current = run[:0], s
			}
			run = append(run, f.Bars[n]...)
		}
		row.WriteString(current.Render(string(run)))
		rows[i], run = row.String(), run[:0]
	}
	return rows
}

// withAxis puts the numbers of an axis that ends at top before the rows of a chart.
func (f *frame) withAxis(rows []string, top float64, label func(float64) string) []string {
	for i := range rows {
		mark := ""
		switch {
		case i == 0:
			mark = label(top)
		case i == len(rows)-1:
			mark = "0"
		case i == len(rows)/2 && len(rows) > 4:
			mark = label(top / 2)
		}
		rows[i] = f.Dim.Render(f.right(mark, axis-1)) + " " + rows[i]
	}
	return rows
}

// eighths returns how much of the cell at height level a column fills.
func eighths(value, top float64, height, level int) int {
	if value < 0 {
		return 0
	}
	n := int(math.Round(value / top * float64(height*theme.Levels)))
	if level == 0 {
		n = max(n, 1) // a known value is never invisible
	}
	return min(max(0, n-level*theme.Levels), theme.Levels)
}

// round returns the next round number from v up.
func round(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, n := range []float64{1, 2, 3, 4, 5, 6, 8} {
		if n*power >= v {
			return n * power
		}
	}
	return 10 * power
}

// sparkline draws values as one line, whose top is a round number, least or more.
func (f *frame) sparkline(values []float64, least float64) string {
	top := ceiling(values, least)
	var b strings.Builder
	for _, v := range values {
		b.WriteString(f.Bars[eighths(v, top, 1, 0)])
	}
	return b.String()
}

// lagLine draws lags as one line. Each step is about three times the one below, so that rows can be compared,
// and keep their scale.
func (f *frame) lagLine(values []float64) string {
	var b strings.Builder
	for _, v := range values {
		level := 0
		if v >= 0 {
			level = 1
			for limit := float64(flatLag); v > limit && level < theme.Levels; limit *= 3 {
				level++
			}
		}
		b.WriteString(f.Bars[level])
	}
	return b.String()
}

func perSecond(v float64) string {
	if v < 10 {
		return strconv.FormatFloat(v, 'g', 2, 64)
	}
	return strings.Replace(words.Compact(uint64(v)), ".0", "", 1)
}

func milliseconds(v float64) string {
	if v < 10 {
		return perSecond(v) + "ms"
	}
	d := time.Duration(v) * time.Millisecond
	if d >= time.Second && d < 10*time.Second {
		return strconv.FormatFloat(d.Seconds(), 'g', 2, 64) + "s"
	}
	return words.Age(d)
}

package viewmodel

import (
	"encoding/json"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Series is the values of a chart over time, oldest first.
type Series []reading

// Add appends a value, or Unknown, that holds for the time since the previous value.
func (s *Series) Add(at time.Time, value float64) { *s = append(*s, reading{at, value}) }

// Section charts up to five minutes of the series. The time axis depends only on the first and the last time, so the charts
// of a tab, which are made of the same samples, share it.
func (s Series) Section(title string, plot Plot) Section {
	chart := Chart{readings: s, sum: highest, span: time.Second}
	if len(s) > 0 {
		chart.span = min(max(s[len(s)-1].at.Sub(s[0].at).Round(time.Second), time.Second), window)
	}
	plot.Columns = chart.Columns
	return Section{Title: title, Remark: "last " + words.WholeSeconds(chart.span), Plot: &plot}
}

// HistorySection charts value over the recent status samples. least is the minimum top of the y axis. Samples
// without a status and negative values appear as gaps.
func (in TabInput) HistorySection(title string, least float64, value func(*api.Status) float64) Section {
	var series Series
	for _, x := range in.Samples {
		switch {
		case in.Now.Sub(x.At) > window:
		case x.Status == nil:
			series.Add(x.At, Unknown)
		default:
			series.Add(x.At, value(x.Status))
		}
	}

	s := series.Section(title, Plot{Least: least})
	s.Extra = true
	return s
}

// TitleRunes is how many characters of an item's title a report keeps.
const TitleRunes = 80

// TitleOf returns the title in an item's attrs, shortened to TitleRunes, or "" if there is none.
func TitleOf(attrs json.RawMessage) string { return words.Shorten(words.Title(attrs), TitleRunes) }

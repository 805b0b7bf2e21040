package viewmodel

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// tabEvents is how many events a tab lists beside its own content.
const tabEvents = 40

// EventsSection lists the newest events.
func (in TabInput) EventsSection() Section {
	s := Section{Title: "events", Extra: true, Table: Table{Columns: []Column{{}, {Most: 14}, {Flex: true}}}}
	for _, e := range in.Events[:min(len(in.Events), tabEvents)] {
		member := Cell{Text: e.Member}
		if e.Severity != Info {
			member.Tone = ToneOf(e.Severity)
		}
		s.AddRow([]Cell{Dim(e.At.UTC().Format(time.TimeOnly)), member, {Text: e.Text}})
	}
	if len(s.Rows) == 0 {
		s.Say(ToneDim, "The members have reported no events.")
	}
	return s
}

// WritesSection shows the chart of writes of the first tab.
func (in TabInput) WritesSection() Section {
	return in.chartSection("writes per second", in.Cluster.Writes, Plot{Least: 10})
}

// LagSection shows the chart of the worst lag of the first tab.
func (in TabInput) LagSection() Section {
	return in.chartSection("worst lag", in.Cluster.Lag, Plot{Least: 100, Milliseconds: true})
}

func (in TabInput) chartSection(title string, c Chart, plot Plot) Section {
	span := cmp.Or(in.Cluster.Span, window)
	plot.Columns = c.Last(span).Columns
	return Section{Title: title, Remark: "now " + words.Or(c.Now) + ", last " + strings.Replace(words.WholeSeconds(span), "m0s", "m", 1), Extra: true, Plot: &plot}
}

// SpareSection charts how many members can fail.
func (in TabInput) SpareSection() Section {
	return in.HistorySection("members that can fail", 2, func(st *api.Status) float64 { return float64(st.Quorum.Spare) })
}

// HistorySection charts a value of the status over the recent samples, with an axis that reaches at least least. A sample
// without a status is a gap, and so is a negative value.
func (in TabInput) HistorySection(title string, least float64, value func(*api.Status) float64) Section {
	s := Section{Title: title, Extra: true, Plot: &Plot{Least: least}}
	first := slices.IndexFunc(in.Samples, func(x Sample) bool { return in.Now.Sub(x.At) <= window })
	if first < 0 {
		return s
	}

	recent := in.Samples[first:]
	for _, x := range recent {
		v := float64(unknown)
		if x.Status != nil {
			v = value(x.Status)
		}
		s.Plot.Values = append(s.Plot.Values, v)
	}
	s.Remark = "last " + words.WholeSeconds(in.Now.Sub(recent[0].At))
	return s
}

// TitleRunes is how many characters of an item's title a report keeps.
const TitleRunes = 80

// TitleOf returns the beginning of the title of an item with these attributes; empty: it has none.
func TitleOf(attrs json.RawMessage) string { return words.Shorten(words.Title(attrs), TitleRunes) }

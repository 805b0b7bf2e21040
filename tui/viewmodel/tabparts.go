package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// tabEvents is how many events a tab lists beside its own content.
const tabEvents = 40

// eventsSection lists the newest events.
func eventsSection(in TabInput) Section {
	s := Section{Title: "events", Extra: true, Table: Table{Columns: []Column{{}, {}, {Flex: true}}}}
	for _, e := range in.Events[:min(len(in.Events), tabEvents)] {
		member := Cell{Text: e.Member}
		if e.Severity != Info {
			member.Tone = ToneOf(e.Severity)
		}
		s.Rows = append(s.Rows, Row{Cells: []Cell{{Text: e.At.UTC().Format(time.TimeOnly), Tone: ToneDim}, member, {Text: e.Text}}})
	}
	if len(s.Rows) == 0 {
		s.Lines = []Line{noteLine("The members have reported no events.")}
	}
	return s
}

// chartSection shows a chart of the first tab.
func chartSection(title string, c Chart, plot Plot) Section {
	plot.Columns = c.Columns
	return Section{Title: title, Remark: "now " + words.Or(c.Now) + ", 5 minutes", Extra: true, Plot: &plot}
}

// historySection charts a value of the status over the samples that are kept. A sample without a status is a gap.
func historySection(in TabInput, title string, least float64, value func(*api.Status) float64) Section {
	s := Section{Title: title, Extra: true, Plot: &Plot{Least: least}}
	first := slices.IndexFunc(in.Samples, func(x Sample) bool { return in.Now.Sub(x.At) <= window })
	if first < 0 {
		return s
	}
	for _, x := range in.Samples[first:] {
		v := float64(unknown)
		if x.Status != nil {
			v = value(x.Status)
		}
		s.Plot.Values = append(s.Plot.Values, v)
	}
	s.Remark = "last " + wholeSeconds(in.Now.Sub(in.Samples[first].At))
	return s
}

// wholeSeconds prints a duration without the fractions that would make a screen restless.
func wholeSeconds(d time.Duration) string {
	d = max(0, d).Round(time.Second)
	if d < 10*time.Second {
		return d.String()
	}
	return words.Age(d)
}

func textLine(label, text string) Line { return Line{label, Cell{Text: text}} }

func noteLine(text string) Line { return Line{Cell: Cell{Text: text, Tone: ToneDim}} }

func commandLine(label, command string) Line {
	return Line{label, Cell{Text: command, Tone: ToneCommand}}
}

// counted prints a number of things.
func counted(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return words.Count(uint64(max(0, n))) + " " + many
}

package requests

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// recent is how long a row stays highlighted after its last error.
const recent = 10 * time.Second

// Tab shows the requests of all members by route, collection and key.
type Tab struct{}

// Title implements viewmodel.Tab.
func (Tab) Title() string { return "Requests" }

// Query implements viewmodel.Tab. The tab does not poll while hidden, because Problem needs only the status.
func (Tab) Query(in viewmodel.TabInput) (viewmodel.Query, time.Duration) {
	if !in.Visible {
		return viewmodel.Query{}, 0
	}
	return viewmodel.Query{Kind: in.Mode, Name: in.Selected.Name}, 2 * time.Second
}

// Problem implements viewmodel.Tab.
func (Tab) Problem(in viewmodel.TabInput) viewmodel.Problem {
	f := doctor.RequestErrors(*in.Status)
	if !f.Bad() {
		return viewmodel.Problem{}
	}
	return viewmodel.Problem{Severity: viewmodel.Warn, Sentence: fmt.Sprintf("%d%% of requests are failing: see the Requests tab.", *f.Measured)}
}

// Key implements viewmodel.KeyTaker.
func (Tab) Key(in viewmodel.TabInput, key string) (viewmodel.TabChoices, bool) {
	c := in.TabChoices
	c.Mode = lastMinute
	if in.Mode == lastMinute {
		c.Mode = ""
	}
	return c, key == "w"
}

// Page implements viewmodel.Tab.
func (Tab) Page(in viewmodel.TabInput) viewmodel.Page {
	report, _ := viewmodel.DataOf[Report](in.Report())
	p := viewmodel.Page{
		Title: "requests", Purpose: "No application has sent a request in this period. To include tidalctl's own:",
		Create: "tidalctl requests --all",
		Table: viewmodel.Table{Columns: []viewmodel.Column{
			{Title: "ROUTE", Width: 16, Names: true}, {Title: "COLLECTION", Names: true}, {Title: "KEY", Names: true},
			{Title: "PER S", Width: 6, Tight: 1, Right: true}, {Title: "P99", Width: 5, Tight: 1, Right: true}, {Title: "FAILED", Width: 6, Right: true}, {Title: "MOST OFTEN", Flex: true, Want: 12},
		}},
		Keys: []viewmodel.Key{{Key: "w", Word: "last minute"}},
		Legend: []string{
			"KEY     the API key's name, or - if the requests had no valid key",
			"FAILED  red: server errors; yellow: client errors; plain: no longer failing",
			"For tidalctl, only imports and failures are listed; see :requests --all.",
		},
	}
	if in.Mode == lastMinute {
		p.Keys[0].Word = "last 5 minutes"
	}
	if report.Seconds > 0 {
		p.Remark = "without tidalctl's own, last " + words.WholeSeconds(time.Duration(min(report.Seconds, float64(Seconds(in.Report().Query))))*time.Second)
	}
	if report.Omitted > 0 {
		p.Missing = "Run tidalctl requests to see " + words.Plural(report.Omitted, "more row") + "."
	}
	if len(report.Silent) > 0 {
		p.Missing = "Excludes requests to " + strings.Join(report.Silent, ", ") + "."
	}
	if !slices.ContainsFunc(report.Rows, func(r traffic.Row) bool { return r.Failed > 0 }) {
		p.Columns = p.Columns[:len(p.Columns)-1] // Give the error column's width to the names.
	}
	for i := range report.Rows {
		p.Rows = append(p.Rows, listRow(&report.Rows[i], in.Status.At))
	}
	p.Detail = func(r viewmodel.Row) []viewmodel.Section {
		row := &report.Rows[slices.IndexFunc(report.Rows, func(row traffic.Row) bool { return nameOf(row.Source) == r.Name })]
		sections := []viewmodel.Section{summary(row, in.Status.At)}
		if report.Selected != r.Name { // The next poll will fetch the rest.
			return sections
		}
		lists := []viewmodel.Section{singles("slowest", report.Slowest)}
		if len(report.Failed) > 0 {
			lists = slices.Insert(lists, 0, singles("latest failures", report.Failed))
		}
		if in.Open {
			lists = slices.Insert(lists, 1, logLines(report))
		}
		return append(sections, lists...)
	}
	return p
}

// toneOf returns the tone for errors, which is plain if they are all expected or no longer occurring.
func toneOf(now time.Time, errors ...traffic.Error) viewmodel.Tone {
	tone := viewmodel.TonePlain
	for _, e := range errors {
		switch {
		case traffic.Expected(e.Code) || now.Sub(e.LastAt) > recent:
		case traffic.ServerFault(e.Status):
			return viewmodel.ToneCrit
		default:
			tone = viewmodel.ToneWarn
		}
	}
	return tone
}

func listRow(r *traffic.Row, now time.Time) viewmodel.Row {
	row := viewmodel.Row{Kind: "route", Name: nameOf(r.Source)}
	for i, text := range r.Cells() {
		cell := viewmodel.Cell{Text: text}
		if text == "-" {
			cell.Tone = viewmodel.ToneDim
		} else if i >= 5 { // FAILED and MOST OFTEN
			cell.Tone = toneOf(now, r.Errors...)
		}
		row.Cells = append(row.Cells, cell)
	}
	for _, e := range r.Errors {
		row.Words += e.Name() + "\n"
	}
	return row
}

// summary describes r. Errors come first, so that they are visible in the few lines below the list on a small
// screen.
func summary(r *traffic.Row, now time.Time) viewmodel.Section {
	s := viewmodel.Section{Title: r.String()}
	for _, e := range r.Errors {
		s.Say(toneOf(now, e), fmt.Sprintf("%s of %s failed with %s (%d) on %s, the last %s ago.",
			words.Count(e.Count), words.Count(r.Count), e.Name(), e.Status, strings.Join(e.Members, ", "), words.WholeSeconds(max(now.Sub(e.LastAt), 0))))
	}
	if len(r.Errors) == 0 {
		s.Say(viewmodel.TonePlain, fmt.Sprintf("%s on %s, and none failed.", words.Plural(r.Count, "request"), strings.Join(r.Members, ", ")))
	}
	if r.P99MS != nil {
		s.Remark = "median " + words.Quantity(*r.P50MS, "ms")
	}
	return s
}

func singles(title string, all []traffic.Request) viewmodel.Section {
	s := viewmodel.Section{Title: title, Table: viewmodel.Table{Columns: []viewmodel.Column{
		{Title: "TIME"}, {Title: "MEMBER", Names: true, Drop: 1}, {Title: "CLIENT"}, {Title: "TOOK", Right: true}, {Title: "RESULT", Drop: 2}, {Title: "REQUEST ID", Flex: true, Want: 16},
	}}}
	for _, q := range all {
		s.AddRow([]viewmodel.Cell{viewmodel.Dim(q.At.UTC().Format(time.TimeOnly)), {Text: q.Member}, {Text: q.Client}, {Text: q.Took()}, {Text: q.Result()}, {Text: q.ID}})
	}
	return s
}

func logLines(r Report) viewmodel.Section {
	s := viewmodel.Section{Title: "log", Remark: "newest first"}
	if r.LogError != "" {
		s.Say(viewmodel.ToneWarn, "Cannot read a log: "+r.LogError)
	} else if len(r.Lines) == 0 {
		s.Say(viewmodel.ToneDim, "None of these requests was logged. Members log failed and slow requests.")
	}
	for _, l := range r.Lines {
		l.Fields = slices.DeleteFunc(slices.Clone(l.Fields), func(f traffic.Field) bool { // The row's detail already shows these.
			return slices.Contains([]string{"route", "collection", "key", "status"}, f.Name)
		})
		s.Add(l.Time.UTC().Format(time.TimeOnly), l.Member+" "+l.Level+" "+l.Text())
	}
	return s
}

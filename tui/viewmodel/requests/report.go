// Package requests is the console's tab Requests: which requests fail or are slow, and the single requests and log lines
// behind each row.
//
// It is pure. Callers: tui shows the tab, and ctl/verbs/console answers its queries.
package requests

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// The bounds of a report, of which the console keeps five minutes.
const (
	mostRows    = 200
	mostFailed  = 8
	mostSlowest = 5
	mostLines   = 20
)

// lastMinute is the mode of the tab, and the kind of its query, that leaves out older requests.
const lastMinute = "minute"

// Seconds returns the period that a query asks for.
func Seconds(q viewmodel.Query) int {
	if q.Kind == lastMinute {
		return 60
	}
	return api.VitalsSeconds
}

// Report is the result of one poll.
type Report struct {
	Seconds float64       `json:"seconds"`
	Rows    []traffic.Row `json:"rows"`
	Omitted int           `json:"omitted,omitempty"` // rows beyond the bound
	Silent  []string      `json:"silent,omitempty"`  // the members whose requests are missing, each with the reason

	// The rest describes the row that is called Selected.
	Selected string            `json:"selected,omitempty"`
	Failed   []traffic.Request `json:"failed,omitempty"` // newest first
	Slowest  []traffic.Request `json:"slowest,omitempty"`
	Lines    []traffic.Line    `json:"lines,omitempty"` // newest first
	LogError string            `json:"log_error,omitempty"`
}

// nameOf returns the name of a row, which no other row has.
func nameOf(s traffic.Source) string { return fmt.Sprintf("%s %q %q", s.Route, s.Collection, s.Key) }

// QueryFor returns the query whose report has the single requests of a row.
func QueryFor(s traffic.Source) viewmodel.Query {
	return viewmodel.Query{Tab: "requests", Detail: true, Name: nameOf(s)}
}

// NewReport answers a query with what the members have reported. lines are those of their logs, oldest first.
func NewReport(q viewmodel.Query, members []traffic.Member, lines []traffic.Line) (r Report) {
	for _, m := range members {
		r.Seconds = max(r.Seconds, m.Seconds)
	}
	members = traffic.WithoutOwn(members)
	rows := traffic.Merge(members)
	if len(rows) == 0 {
		return r
	}
	r.Rows = slices.Clone(rows[:min(len(rows), mostRows)])
	r.Omitted = len(rows) - len(r.Rows)
	source := rows[max(0, slices.IndexFunc(rows, func(row traffic.Row) bool { return nameOf(row.Source) == q.Name }))].Source
	r.Selected = nameOf(source)

	singles := traffic.Singles(members, func(q traffic.Request) bool { return traffic.SourceOf(q.RequestKind) == source })
	ids := map[string]bool{}
	for _, q := range singles {
		ids[q.ID] = true
		if q.Failed() && len(r.Failed) < mostFailed {
			r.Failed = append(r.Failed, q)
		}
	}
	traffic.SlowestFirst(singles)
	r.Slowest = slices.Clone(singles[:min(len(singles), mostSlowest)])
	for i := len(lines) - 1; i >= 0 && len(r.Lines) < mostLines; i-- {
		// The line with the cause of an internal error has only the id.
		if l := lines[i]; l.Source() == source || l.Level == "ERROR" && ids[l.RequestID()] {
			r.Lines = append(r.Lines, l)
		}
	}
	return r
}

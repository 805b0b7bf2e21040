// Package requests implements the console's Requests tab, which shows failing and slow requests, with the
// individual requests and log lines behind each row. It does no I/O.
package requests

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Size limits for a report. The console keeps five minutes of reports.
const (
	mostRows    = 200
	mostFailed  = 8
	mostSlowest = 5
	mostLines   = 20
)

// lastMinute is the tab mode and query kind that shows only the last minute's requests.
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
	Omitted int           `json:"omitted,omitempty"` // number of rows beyond mostRows
	Silent  []string      `json:"silent,omitempty"`  // the members whose requests are missing, each with the reason

	// The remaining fields describe the row named by Selected.
	Selected string            `json:"selected,omitempty"`
	Failed   []traffic.Request `json:"failed,omitempty"` // newest first
	Slowest  []traffic.Request `json:"slowest,omitempty"`
	Lines    []traffic.Line    `json:"lines,omitempty"` // newest first
	LogError string            `json:"log_error,omitempty"`
}

// nameOf returns a unique row name for s.
func nameOf(s traffic.Source) string { return fmt.Sprintf("%s %q %q", s.Route, s.Collection, s.Key) }

// QueryFor returns the query that fetches the individual requests for s.
func QueryFor(s traffic.Source) viewmodel.Query {
	return viewmodel.Query{Tab: "requests", Detail: true, Name: nameOf(s)}
}

// NewReport builds the report for q from the members' statistics and their log lines, which must be oldest
// first.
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
		// The line that explains an internal error carries only the request id.
		if l := lines[i]; l.Source() == source || l.Level == "ERROR" && ids[l.RequestID()] {
			r.Lines = append(r.Lines, l)
		}
	}
	return r
}

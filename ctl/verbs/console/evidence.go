package console

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
	"github.com/tidaldb/tidal/tui/viewmodel/feeds"
	"github.com/tidaldb/tidal/tui/viewmodel/requests"
)

// Size limits that keep a report within a recording's maximum line length. The newest events and log lines
// are kept.
const (
	reportedEvents      = 200     // per member
	reportedEventsInAll = 3000    // in total, so a large cluster gets fewer per member
	reportedLogBytes    = 4 << 20 // across all members
	reportedRows        = 10      // request rows that include individual requests
	reportedCollections = 200     // collections whose settings are included
)

// evidence is the content of a report. All of it passes through a redactor as JSON, so every field is exported.
type evidence struct {
	Endpoints   []string
	Context     string
	Tool        string // the version of tidalctl
	Sample      viewmodel.Sample
	Logs        []traffic.Line // oldest first
	Collections []api.CollectionAnswer
	Missing     []string
}

// gatherer collects the parts of a report concurrently, because each part may have to wait for unreachable
// members.
type gatherer struct {
	client *client.Client
	parts  sync.WaitGroup

	mu    sync.Mutex
	found evidence
}

// gather collects all available diagnostics. It fails only if it cannot read the status or ctx is cancelled.
func gather(ctx context.Context, f *kit.Factory, c *client.Client) (evidence, error) {
	status, source, err := c.Status(ctx)
	if err != nil {
		return evidence{}, err
	}
	g := gatherer{client: c, found: evidence{Endpoints: c.Endpoints(), Context: f.Selection().Name(), Tool: f.Build.Version}}
	g.found.Sample = viewmodel.Sample{At: time.Now(), Status: &status, Endpoint: source.Endpoint}
	limited, cancel := context.WithTimeout(ctx, f.Timeout(pollTimeout))
	defer cancel()
	poller := newTabPoller(f, c)
	for _, tab := range []string{"feeds", "operations", "checks"} { // Without a name, the query does not read any feed's changes.
		g.parts.Go(func() {
			q := viewmodel.Query{Tab: tab, Detail: true}
			polled, err := poller.fetch(limited, q)
			g.report(q, polled, err)
		})
	}
	g.parts.Go(func() { g.vitals(limited) })
	g.parts.Go(func() { g.collections(limited) })
	g.parts.Go(func() { g.members(limited) })
	g.parts.Wait()
	slices.Sort(g.found.Missing)
	return g.found, context.Cause(ctx)
}

// add changes the evidence if err is nil, and otherwise notes that a part is missing. edit may be nil.
func (g *gatherer) add(part string, err error, edit func(*evidence)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil {
		g.found.Missing = append(g.found.Missing, part+": "+err.Error())
	} else if edit != nil {
		edit(&g.found)
	}
}

// report adds what a tab shows. A tab whose data is missing shows the error.
func (g *gatherer) report(q viewmodel.Query, polled any, err error) {
	r := viewmodel.Report{Query: q, At: g.found.Sample.At, Data: polled}
	if err != nil {
		r.Data, r.Error = nil, err.Error()
	}
	g.add("the "+q.Tab+" tab", err, nil)
	g.add("", nil, func(e *evidence) { e.Sample.Reports = append(e.Sample.Reports, r) })
}

func (g *gatherer) vitals(ctx context.Context) {
	series, _, err := g.client.Vitals(ctx, api.VitalsSeconds)
	g.add("the charts", err, func(e *evidence) { e.Sample.Vitals = fitVitals(series) })
}

// collections reads the list of collections and their settings, but no items.
func (g *gatherer) collections(ctx context.Context) {
	all, _, err := g.client.Collections(ctx)
	g.report(viewmodel.Query{Tab: "data", Detail: true}, data.Report{Collections: all.Collections}, err)
	for i, listed := range all.Collections {
		if i == reportedCollections {
			g.add("collection settings", fmt.Errorf("only the first %d of %d are included", i, len(all.Collections)), nil)
			return
		}
		settings, _, err := g.client.Collection(ctx, listed.Name)
		g.add("the settings of the collection "+listed.Name, err, func(e *evidence) { e.Collections = append(e.Collections, settings) })
	}
}

// members reads each member's events, log lines and request statistics.
func (g *gatherer) members(ctx context.Context) {
	places, err := g.client.Places(ctx)
	g.add("events, logs and requests", err, nil)
	for _, p := range places {
		g.parts.Go(func() {
			events, err := g.client.Events(ctx, p, client.EventQuery{Limit: max(1, min(reportedEvents, reportedEventsInAll/len(places)))})
			g.add("the events of "+p.Member, err, func(e *evidence) { e.Sample.Events = append(e.Sample.Events, events...) })
		})
	}
	var counted []client.MemberRequests
	var counting sync.WaitGroup
	counting.Go(func() { counted = g.client.RequestsAt(ctx, places, api.VitalsSeconds) })
	lines, failed := kit.ReadLogs(ctx, g.client, places, new(traffic.Reader))
	counting.Wait()
	for _, m := range failed {
		g.add("the log of "+m.Member, m.Err, nil)
	}
	g.add("", nil, func(e *evidence) { e.Logs = newestLines(lines, reportedLogBytes) })
	g.requests(counted, lines)
}

// requests adds one copy of the request table for each of its top rows, because a Requests tab report holds
// the details of only one row.
func (g *gatherer) requests(counted []client.MemberRequests, lines []traffic.Line) {
	var members []traffic.Member
	var silent []string
	for _, m := range counted {
		if m.Err == nil {
			members = append(members, traffic.Member{Name: m.Member, Requests: m.Requests})
		} else {
			silent = append(silent, withReason(m))
		}
		g.add("the requests of "+m.Member, m.Err, nil)
	}
	q := viewmodel.Query{Tab: "requests", Detail: true}
	rows := requests.NewReport(q, members, nil).Rows
	for i := range max(1, min(len(rows), reportedRows)) {
		if i < len(rows) {
			q = requests.QueryFor(rows[i].Source)
		}
		table := requests.NewReport(q, members, lines)
		table.Silent = silent
		g.report(q, table, nil)
	}
}

// newestLines returns the longest suffix of lines that fits in roughly the given number of bytes.
func newestLines(lines []traffic.Line, bytes int) []traffic.Line {
	const prefix = 64 // the time, the member and the level
	for i, l := range slices.Backward(lines) {
		bytes -= prefix + len(l.Text())
		if bytes < 0 {
			return lines[i+1:]
		}
	}
	return lines
}

// recording converts e to a recording with a single sample. Data that no tab displays is stored in
// attachments.
func (e evidence) recording() tui.Recording {
	events := e.Sample.Events
	slices.SortStableFunc(events, func(a, b api.Event) int { return a.At.Compare(b.At) })
	var logs []string
	for _, l := range e.Logs {
		logs = append(logs, fmt.Sprintf("%s %s %-5s %s", l.Time.UTC().Format("2006-01-02T15:04:05.000Z"), l.Member, l.Level, l.Text()))
	}
	return tui.Recording{
		StartedAt: e.Sample.At, Interval: time.Second, Endpoints: e.Endpoints, Samples: []viewmodel.Sample{e.Sample},
		Attachments: []tui.Attachment{{Name: "summary", Lines: e.summary()}, {Name: "logs", Lines: logs}, {Name: "settings", Lines: e.settings()}},
	}
}

// polled returns the report of a tab, or the zero Report.
func (e evidence) polled(tab string) viewmodel.Report {
	for _, r := range e.Sample.Reports {
		if r.Query.Tab == tab {
			return r
		}
	}
	return viewmodel.Report{}
}

// summary returns the verdict, the findings, the versions and what is missing.
func (e evidence) summary() []string {
	in := doctor.Input{Status: *e.Sample.Status}
	if store, ok := viewmodel.DataOf[checks.BackupsReport](e.polled("checks")); ok && store.Store != "" {
		in.Backups = store.For(in.ClusterID)
	}
	v := verdict.Of(in)
	lines := []string{
		fmt.Sprintf("cluster %s at %s, as seen by %s", in.ClusterID, e.Sample.At.UTC().Format(time.RFC3339), in.Observer),
		fmt.Sprintf("%s: %d of %d voters are up, and %d are needed", v.Level, in.Quorum.Up, in.Quorum.Voters, in.Quorum.Needed),
	}
	if v.Next.Kind != "" {
		lines = append(lines, "next: "+v.Next.Text+" "+v.Next.Command)
	}
	for _, f := range doctor.Examine(in) {
		if f.Bad() {
			lines = append(lines, fmt.Sprintf("finding: %s (%s) %s %s", f.Check, f.Severity, strings.Join(f.Members, ","), f.Detail))
		}
	}
	lines = append(lines, "version: tidalctl "+e.Tool)
	for _, r := range in.Regions {
		version := words.Unknown
		if r.Version != nil {
			version = *r.Version
		}
		lines = append(lines, "version: "+r.Name+" "+version)
	}
	for _, part := range e.Missing {
		lines = append(lines, "missing: "+part)
	}
	return lines
}

// settings returns the settings as the lines of a JSON document.
func (e evidence) settings() []string {
	listed, _ := viewmodel.DataOf[feeds.Report](e.polled("feeds"))
	ofFeeds := map[string]api.FeedSettings{}
	for _, f := range listed.Feeds {
		ofFeeds[f.Name] = f.FeedSettings
	}
	// These values were decoded from JSON, so they can be encoded.
	text, _ := json.MarshalIndent(map[string]any{"context": e.Context, "endpoints": e.Endpoints, "collections": e.Collections, "feeds": ofFeeds}, "", "  ")
	return strings.Split(string(text), "\n")
}

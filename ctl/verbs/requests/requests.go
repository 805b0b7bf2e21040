// Package requests implements the requests and logs commands, which help trace failing requests to their
// cause.
package requests

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const kept = api.VitalsSeconds * time.Second

type requestsOptions struct {
	f *kit.Factory

	id                string
	failed, slow, all bool
	since             time.Duration
	limit             int
	member            string
	only              traffic.Source // an empty field matches everything
}

// NewRequestsCmd returns the "tidalctl requests" command.
func NewRequestsCmd(f *kit.Factory) *cobra.Command {
	f.Prints("requests", "Request statistics by route, collection and key, or individual requests: requests.", answer{})
	o := requestsOptions{f: f}
	cmd := &cobra.Command{
		Use:   "requests [ID]",
		Short: "Show failed and slow requests by route, collection and key",
		Long: `Show client requests from the last five minutes across all members, grouped by
route, collection and API key name. Rows with errors come first. FAILED counts
both client and server errors. PER S is the average rate over the period.

--failed and --slow list individual requests with their ids and client
addresses, like an error log or a slow query log. Pass an ID from a response's
X-Request-Id header to see that request and its log lines. Each member keeps its
last 512 failed or slow requests, plus the slowest request in each row.

The table hides tidalctl's own requests, except for imports and rows with
errors. With --failed, --key or --collection, and in machine-readable formats,
only successful reads under /cluster are hidden. --all and --route hide nothing.

Each member counts the requests sent to it, and its counters reset when it
restarts. The output lists any members that did not respond.`,
		Example: `  tidalctl requests
  tidalctl requests --since 30s -o wide
  tidalctl requests --failed --key storefront
  tidalctl requests 4bf92f3577b34da6a3ce929d0e0e4736`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.id = strings.Join(args, "")
			switch {
			case o.since < time.Second || o.since > kept:
				return kit.BadArgument(fmt.Sprintf("--since %s: expected 1s to 5m; members keep nothing older", o.since), "tidalctl requests --since 5m")
			case o.limit < 1:
				return kit.BadArgument(fmt.Sprintf("--limit %d: expected at least 1", o.limit), "tidalctl requests --help")
			}
			return f.Show(cmd, "the requests could not be read", o.read)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.failed, "failed", false, "list individual failed requests, newest first")
	flags.BoolVar(&o.slow, "slow", false, "list individual requests, slowest first")
	flags.BoolVar(&o.all, "all", false, "include tidalctl's own requests")
	flags.DurationVar(&o.since, "since", kept, "show only the last `period`, at most 5m; rounded up by as much as 10s")
	flags.IntVar(&o.limit, "limit", 20, "list at most `N` individual requests")
	flags.StringVar(&o.member, "member", "", "only requests that were sent to this `member`")
	flags.StringVar(&o.only.Route, "route", "", "only routes that contain this `text`, like /feed")
	flags.StringVar(&o.only.Collection, "collection", "", "only requests for this `collection`")
	flags.StringVar(&o.only.Key, "key", "", "only requests that used the API key with this `name`; - selects requests without a valid key")
	kit.FlagWords(cmd, "since", "30s", "1m", "5m")
	f.OfferMembers().Complete(cmd, "member")
	f.OfferCollections().Complete(cmd, "collection")
	return kit.AcceptList(cmd)
}

// answer is the output of "requests".
type answer struct {
	Seconds  float64           `json:"seconds"` // the longest period covered by any member's report
	Rows     []traffic.Row     `json:"rows"`
	Requests []traffic.Request `json:"requests"` // set with --failed, --slow or a request id
	Lines    []traffic.Line    `json:"lines"`    // log lines that match the request id
	Missing  []missing         `json:"missing"`

	withoutOwn bool // tidalctl's own requests are excluded
}

// missing is a member whose requests or log could not be read.
type missing struct {
	Member string `json:"member"`
	Detail string `json:"detail"`
}

// Incomplete implements kit.Partial.
func (a answer) Incomplete() []string {
	return kit.NamesOf(a.Missing, func(m missing) string { return m.Member + ": " + m.Detail })
}

func (o *requestsOptions) matches(s traffic.Source) bool {
	is := func(want, have string) bool { return want == "" || want == cmp.Or(have, "-") } // The table shows an empty value as "-".
	return strings.Contains(s.Route, o.only.Route) && is(o.only.Collection, s.Collection) && is(o.only.Key, s.Key)
}

// hidesOwn reports whether to hide tidalctl's own requests. They are hidden only in the unfiltered table,
// because a script or a user with a filter may be looking for them.
func (o *requestsOptions) hidesOwn() bool {
	format := o.f.Printer().Format.Name
	selects := o.id != "" || o.failed || o.only != traffic.Source{}
	return !o.all && !selects && (format == output.Table || format == output.Wide)
}

func (o *requestsOptions) read(c *client.Client, ctx context.Context) (output.Document, error) {
	places, err := placesOf(ctx, c, strings.Fields(o.member))
	if err != nil {
		return output.Document{}, err
	}
	a := answer{Requests: []traffic.Request{}, Lines: []traffic.Line{}, Missing: []missing{}}
	var members []traffic.Member
	var responded []client.Place
	for i, m := range c.RequestsAt(ctx, places, int(math.Ceil(o.since.Seconds()))) {
		if m.Err != nil {
			err = worse(err, m.Err)
			a.Missing = append(a.Missing, missing{m.Member, "its requests are missing: " + m.Err.Error()})
			continue
		}
		members, responded = append(members, traffic.Member{Name: m.Member, Requests: m.Requests}), append(responded, places[i])
		a.Seconds = max(a.Seconds, m.Seconds)
	}
	if len(members) == 0 {
		return output.Document{}, err
	}
	if o.hidesOwn() {
		members = traffic.WithoutOwn(members)
		a.withoutOwn = true
	}
	shown := map[traffic.Source]bool{}
	a.Rows = slices.DeleteFunc(traffic.Merge(members), func(r traffic.Row) bool {
		shown[r.Source] = o.matches(r.Source) && (o.all || o.only.Route != "" || !r.Routine())
		return !shown[r.Source]
	})
	switch {
	case o.id != "":
		return o.lookUp(a, members, c.LogsAt(ctx, responded, nil))
	case o.failed || o.slow:
		a.Requests = traffic.Singles(members, func(q traffic.Request) bool {
			return shown[traffic.SourceOf(q.RequestKind)] && (q.Failed() || !o.failed) && (q.TookMS > 0 || !o.slow)
		})
		if o.slow {
			traffic.SlowestFirst(a.Requests)
		}
		a.Requests = a.Requests[:min(len(a.Requests), o.limit)]
		return a.document(a.singlesView), nil
	}
	d := a.document(func(wide bool) output.View { return a.rowsView(wide, o.f.Printer()) })
	d.Names = kit.NamesOf(a.Rows, func(r traffic.Row) string { return r.String() })
	return d, nil
}

// lookUp finds the requests and log lines that match o.id.
func (o *requestsOptions) lookUp(a answer, members []traffic.Member, logs []client.MemberLogs) (output.Document, error) {
	a.Rows, a.Requests = []traffic.Row{}, traffic.Singles(members, func(q traffic.Request) bool { return q.ID == o.id })
	for _, m := range logs {
		if m.Err != nil {
			a.Missing = append(a.Missing, missing{m.Member, "its log is missing: " + m.Err.Error()})
		}
		for _, raw := range m.Lines {
			if l := traffic.ParseLine(m.Member, raw); l.RequestID() == o.id {
				a.Lines = append(a.Lines, l)
			}
		}
	}
	traffic.OldestFirst(a.Lines)
	if len(a.Requests)+len(a.Lines) == 0 {
		why := append([]string{"members keep only their latest failed or slow requests"}, a.Incomplete()...)
		return output.Document{}, fmt.Errorf("%w; %s", &cmderr.NotFoundError{Kind: "request", Name: o.id, Try: []string{"tidalctl requests --failed"}}, strings.Join(why, "; "))
	}
	return a.document(a.singlesView), nil
}

func (a answer) document(view func(wide bool) output.View) output.Document {
	return output.Document{Kind: "requests", Value: a, View: view, Names: kit.NamesOf(a.Requests, func(q traffic.Request) string { return q.ID })}
}

func (a answer) period() string {
	text := "the last " + words.WholeSeconds(min(time.Duration(a.Seconds*float64(time.Second)), kept))
	if a.withoutOwn {
		text += "; --all includes tidalctl's own requests"
	}
	return text
}

func (a answer) rowsView(wide bool, p *output.Printer) output.View {
	if len(a.Rows) == 0 {
		return output.View{Notes: []string{"no requests in " + a.period()}}
	}
	t := kit.Table("route", "collection", "key", "per s>", "p99>", "failed>", "most often")
	if wide {
		kit.AddColumns(&t, "count>", "members", "errors")
	}
	for i := range a.Rows {
		r := &a.Rows[i]
		cells := r.Cells()
		if wide {
			counts := kit.NamesOf(r.Errors, func(e traffic.Error) string { return words.Count(e.Count) + " " + e.Name() })
			cells = append(cells, words.Count(r.Count), strings.Join(r.Members, ","), strings.Join(counts, ", "))
		}
		kit.AddRow(&t, cells...)
	}
	if !wide && p.Width != nil && p.Width() > 0 {
		shortenNames(t, p)
	}
	return output.View{Sections: []output.Section{t}}
}

func (a answer) singlesView(bool) (v output.View) {
	t := kit.Table("time", "member", "route", "collection", "key", "client", "took>", "result", "id")
	t.Uncut = true
	for _, q := range a.Requests {
		kit.AddRow(&t, q.At.UTC().Format("15:04:05Z"), q.Member, q.Route, cmp.Or(q.Collection, "-"), cmp.Or(q.Key, "-"), q.Client, q.Took(), q.Result(), q.ID)
	}
	if len(a.Requests) > 0 {
		v.Sections = append(v.Sections, t)
	}
	if len(a.Lines) > 0 {
		v.Sections = append(v.Sections, output.Section{Title: "log", Lines: kit.NamesOf(a.Lines, func(l traffic.Line) string { return lineText(l, 0) })})
	}
	if len(v.Sections) == 0 {
		v.Notes = []string{"no such requests in " + a.period()}
	}
	return v
}

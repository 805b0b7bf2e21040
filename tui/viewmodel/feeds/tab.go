package feeds

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tab shows the change feeds, how far their consumers are behind, and the newest changes of the selected one.
// viewmodel.Query.Name is that feed.
type Tab struct{}

// Report is the Feeds tab's poll result.
type Report struct {
	Feeds []api.Feed `json:"feeds"`
	Tail  Tail       `json:"tail,omitzero"` // only while the tab is visible
}

const (
	period       = time.Second
	hiddenPeriod = 5 * time.Second
	sparkReports = 60
)

// Title implements viewmodel.Tab.
func (Tab) Title() string { return "Feeds" }

// Query implements viewmodel.Tab.
func (Tab) Query(in viewmodel.TabInput) (viewmodel.Query, time.Duration) {
	if !in.Visible {
		return viewmodel.Query{}, hiddenPeriod
	}
	return viewmodel.Query{Name: in.Selected.Name}, period
}

// Problem implements viewmodel.Tab. A paused feed is not a problem, because an operator paused it
// deliberately.
func (Tab) Problem(in viewmodel.TabInput) (worst viewmodel.Problem) {
	report, _ := viewmodel.DataOf[Report](in.Report())
	for _, f := range report.Feeds {
		if s := feedSeverity(f); s > worst.Severity {
			worst = viewmodel.Problem{Severity: s, Sentence: "The change feed " + f.Name + " " + feedTrouble(f) + "."}
		}
	}
	return worst
}

func feedSeverity(f api.Feed) viewmodel.Severity {
	switch f.State {
	case api.FeedNormal, api.FeedPaused:
		if f.Expiring == "" {
			return viewmodel.Info
		}
	case api.FeedExpired, api.FeedFailed, api.FeedFailing:
		return viewmodel.Crit
	}
	return viewmodel.Warn
}

func feedTrouble(f api.Feed) string {
	if f.Expiring != "" && feedSeverity(f) != viewmodel.Crit {
		return "is about to expire"
	}
	switch f.State {
	case api.FeedExpired, api.FeedFailed:
		return "has " + f.State
	case api.FeedUnread:
		return "is not being read"
	}
	return "is " + f.State
}

// Page implements viewmodel.Tab.
func (Tab) Page(in viewmodel.TabInput) viewmodel.Page {
	report, _ := viewmodel.DataOf[Report](in.Report())
	// The worst come first. The default feed is last, because it has no consumer to watch.
	feeds := slices.SortedStableFunc(slices.Values(report.Feeds), func(a, b api.Feed) int {
		rank := func(f api.Feed) int {
			if f.Checkpoint == nil && feedSeverity(f) == viewmodel.Info {
				return -1
			}
			return int(feedSeverity(f))
		}
		return cmp.Compare(rank(b), rank(a))
	})
	p := viewmodel.Page{
		Title: "change feeds", Remark: strconv.Itoa(len(feeds)),
		Purpose: "A change feed streams data changes to a consumer (change data capture).", Create: "tidalctl feeds create NAME",
		Table: viewmodel.Table{Columns: []viewmodel.Column{
			{Title: "FEED"}, {Title: "STATE", Width: 9}, {Title: "LAG", Width: 6, Right: true}, {Title: "ENTRIES", Right: true, Drop: 2},
			{Title: "RECENT LAG", Width: 16, Drop: 1}, {Title: "NOTE", Flex: true},
		}},
		Legend: []string{
			"LAG is the age of the oldest change that the consumer has not acknowledged.",
			"ENTRIES is the lag in log entries; NOTE is the consumer's note or error.",
			"The newest changes are read without moving the checkpoint.",
		},
	}
	recent := recentFeedLags(in.Reports)
	for _, f := range feeds {
		p.Rows = append(p.Rows, feedRow(f, recent[f.Name]))
	}
	if report.Tail.Feed != "" {
		p.Below = []viewmodel.Section{report.Tail.section()}
	}
	p.Detail = func(row viewmodel.Row) []viewmodel.Section {
		f := feeds[slices.IndexFunc(feeds, func(f api.Feed) bool { return f.Name == row.Name })]
		tail := report.Tail
		if tail.Feed != f.Name { // The cursor has moved since the poll.
			tail = Tail{Feed: f.Name, pending: true}
		}
		if in.Open {
			return []viewmodel.Section{tail.section()}
		}
		return append([]viewmodel.Section{feedFacts(f, in.Report().At), feedChart(f, in.Reports)}, tail.summaries()...)
	}
	return p
}

func feedRow(f api.Feed, lags []float64) viewmodel.Row {
	lag, entries, note := feedLag(f), words.CountOf(f.Lag), viewmodel.Dim("no checkpoint")
	if f.Lag == nil {
		entries = "-"
	}
	if f.Checkpoint != nil {
		note = viewmodel.Cell{Text: f.Checkpoint.Note}
	}
	switch {
	case f.LastError != "":
		note = viewmodel.Cell{Text: f.LastError, Tone: viewmodel.ToneCrit}
	case f.Expiring != "":
		note = viewmodel.Cell{Text: "about to expire", Tone: viewmodel.ToneWarn}
	}
	state := feedState(f)
	spark := viewmodel.Cell{Tone: state.Tone}
	if f.LagMS != nil {
		spark.Spark = lags
	}
	return viewmodel.Row{
		Kind: "feed", Name: f.Name, Args: []string{f.Name}, Next: feedAdvice(f),
		Cells: []viewmodel.Cell{{Text: f.Name}, state, {Text: lag}, {Text: entries}, spark, note},
	}
}

func feedState(f api.Feed) viewmodel.Cell {
	severity := feedSeverity(f)
	if f.State == api.FeedPaused && severity == viewmodel.Info {
		return viewmodel.Cell{Text: f.State, Mark: viewmodel.MarkUp, Tone: viewmodel.ToneDim}
	}
	return viewmodel.Cell{Text: f.State, Tone: viewmodel.ToneOf(severity), Mark: [...]viewmodel.Mark{viewmodel.Info: viewmodel.MarkUp, viewmodel.Warn: viewmodel.MarkSlow, viewmodel.Crit: viewmodel.MarkDown}[severity]}
}

// feedLag formats f's lag as a duration.
func feedLag(f api.Feed) string {
	switch {
	case f.Lag == nil:
		return "-"
	case *f.Lag == 0:
		return "0s"
	case f.LagMS != nil && *f.LagMS < 1000:
		return fmt.Sprintf("0.%ds", *f.LagMS/100)
	}
	return words.AgeOf(f.LagMS)
}

func feedAdvice(f api.Feed) viewmodel.Advice {
	name := words.Quote(f.Name)
	switch f.State {
	case api.FeedFailing:
		return viewmodel.Advice{Text: "Fix the consumer or its target. Meanwhile, the feed retains its changes."}
	case api.FeedFailed:
		return viewmodel.Advice{Text: "A member cannot read its log, so clients will try another:", Command: "tidalctl doctor"}
	case api.FeedPaused:
		return viewmodel.Advice{Text: "Members retain the log until the feed is resumed:", Command: "tidalctl feeds resume " + name}
	case api.FeedExpired:
		return viewmodel.Advice{Text: "The consumer has to read all data again:", Command: "tidalctl feeds rewind " + name + " --after " + api.AfterSnapshot}
	case api.FeedUnread:
		return viewmodel.Advice{Text: "Start its consumer, or remove the feed if it is no longer needed."}
	case api.FeedSlow:
		return viewmodel.Advice{Text: "Check the consumer: it is connected, but is not reading."}
	case api.FeedBlocked:
		return viewmodel.Advice{Text: "The feed will continue once its consumer confirms the schema change."}
	}
	if f.Expiring != "" {
		return viewmodel.Advice{Text: "Let its consumer catch up, or raise feeds.retain_bytes."}
	}
	return viewmodel.Advice{}
}

func feedFacts(f api.Feed, now time.Time) viewmodel.Section {
	s := viewmodel.Section{Title: f.Name, Remark: cmp.Or(f.Mode, api.ModeThroughput)}
	state := feedState(f)
	if f.HeldBy != "" && f.State != api.FeedPaused {
		state.Text += ": " + f.HeldBy
	}
	s.AddCell("state", state)
	if f.State != api.FeedFailing { // A failing feed's state already includes the error.
		s.Add("last error", f.LastError)
	}
	s.Add("expiring", f.Expiring)
	next := feedAdvice(f)
	if f.Checkpoint == nil {
		next = viewmodel.Advice{Text: "Create a named feed to get a checkpoint and track consumer lag:", Command: "tidalctl feeds create NAME"}
	}
	s.Add("next", next.Text)
	s.AddCommand(" ", next.Command)
	if f.CheckpointLagSeconds != nil && f.ResolvedLagSeconds != nil {
		text := "checkpoint " + words.Seconds(f.CheckpointLagSeconds) + ", resolved " + words.Seconds(f.ResolvedLagSeconds)
		if f.LagAt != nil && now.Sub(*f.LagAt) > 2*hiddenPeriod {
			text += ", as of " + words.Age(now.Sub(*f.LagAt)) + " ago"
		}
		s.Add("lag", text)
	}
	s.Add("selects", feedSelection(f.FeedSettings))
	if c := f.Checkpoint; c != nil {
		text := c.After
		if c.At != nil {
			text += ", stored " + words.Age(max(0, now.Sub(*c.At))) + " ago"
		}
		s.Add("checkpoint", text)
		s.Add("note", c.Note)
	}
	s.Add("consumers", cmp.Or(strings.Join(f.Consumers, ", "), f.ClaimedBy))
	s.Add("log", f.Oldest+" to "+f.Newest)
	return s
}

func feedSelection(s api.FeedSettings) string {
	var parts []string
	for _, part := range [][2]string{
		{"kinds", strings.Join(s.Kinds, ", ")}, {"collections", strings.Join(s.Collections, ", ")},
		{"item", s.Item}, {"prefix", s.Prefix}, {"user", s.User}, {"part", s.Part},
	} {
		if part[1] != "" {
			parts = append(parts, part[0]+" "+part[1])
		}
	}
	return cmp.Or(strings.Join(parts, "; "), "every change")
}

// recentFeedLags returns the lags in the newest reports by feed, in milliseconds, oldest first.
func recentFeedLags(reports []viewmodel.Report) map[string][]float64 {
	lags := map[string][]float64{}
	for _, r := range reports[max(0, len(reports)-sparkReports):] {
		report, _ := viewmodel.DataOf[Report](r)
		for _, f := range report.Feeds {
			lags[f.Name] = append(lags[f.Name], feedLagValue(f))
		}
	}
	return lags
}

func feedLagValue(f api.Feed) float64 {
	if f.LagMS == nil {
		return -1
	}
	return float64(*f.LagMS)
}

// feedChart plots the lag of a feed or, for the default feed and an expired one, how fast the log grows.
func feedChart(f api.Feed, reports []viewmodel.Report) viewmodel.Section {
	var lag, growth viewmodel.Series
	var before time.Time
	var end float64 // last log index in the previous report
	for _, r := range reports {
		report, _ := viewmodel.DataOf[Report](r)
		i := slices.IndexFunc(report.Feeds, func(x api.Feed) bool { return x.Name == f.Name })
		elapsed := r.At.Sub(before)
		if i < 0 || elapsed < period/2 {
			continue
		}

		index := positionIndex(report.Feeds[i].Newest)
		if !before.IsZero() {
			growth.Add(r.At, max(0, index-end)/elapsed.Seconds())
			if elapsed > 2*hiddenPeriod { // Polls have failed, which leaves a gap.
				lag.Add(r.At.Add(-2*hiddenPeriod), viewmodel.Unknown)
			}
		}
		lag.Add(r.At, feedLagValue(report.Feeds[i]))
		before, end = r.At, index
	}

	if f.Lag == nil {
		return growth.Section("log entries per second", viewmodel.Plot{Least: 10})
	}
	return lag.Section("lag", viewmodel.Plot{Least: 10_000, Milliseconds: true})
}

// positionIndex returns the log index in a position; 0 if it is not valid.
func positionIndex(id string) float64 {
	p, _ := position.Parse(id)
	return float64(p.Index)
}

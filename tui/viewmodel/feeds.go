package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// FeedsTab shows the change feeds, how far their consumers are behind, and the newest changes of the selected one.
// Query.Name is that feed.
type FeedsTab struct{}

// FeedsReport is the data of a poll of FeedsTab.
type FeedsReport struct {
	Feeds []api.Feed `json:"feeds"`
	Tail  FeedTail   `json:"tail,omitzero"` // only while the tab is visible
}

const (
	feedsPeriod       = time.Second
	hiddenFeedsPeriod = 5 * time.Second
	feedSparkReports  = 60
)

// Title implements Tab.
func (FeedsTab) Title() string { return "Feeds" }

// Query implements Tab.
func (FeedsTab) Query(in TabInput) (Query, time.Duration) {
	if !in.Visible {
		return Query{}, hiddenFeedsPeriod
	}
	return Query{Name: in.Selected.Name}, feedsPeriod
}

// Problem implements Tab. A paused feed is no problem, because an operator has decided it.
func (FeedsTab) Problem(in TabInput) (worst Problem) {
	report, _ := DataOf[FeedsReport](in.Report())
	for _, f := range report.Feeds {
		if s := feedSeverity(f); s > worst.Severity {
			worst = Problem{Severity: s, Sentence: "The change feed " + f.Name + " " + feedTrouble(f) + "."}
		}
	}
	return worst
}

func feedSeverity(f api.Feed) Severity {
	switch f.State {
	case api.FeedNormal, api.FeedPaused:
		if f.Expiring == "" {
			return Info
		}
	case api.FeedExpired, api.FeedFailed, api.FeedFailing:
		return Crit
	}
	return Warn
}

func feedTrouble(f api.Feed) string {
	if f.Expiring != "" && feedSeverity(f) != Crit {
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

// Page implements Tab.
func (FeedsTab) Page(in TabInput) Page {
	report, _ := DataOf[FeedsReport](in.Report())
	// The worst come first. The default feed is last, because it has no consumer to watch.
	feeds := slices.SortedStableFunc(slices.Values(report.Feeds), func(a, b api.Feed) int {
		rank := func(f api.Feed) int {
			if f.Checkpoint == nil && feedSeverity(f) == Info {
				return -1
			}
			return int(feedSeverity(f))
		}
		return cmp.Compare(rank(b), rank(a))
	})
	p := Page{
		Title: "change feeds", Remark: strconv.Itoa(len(feeds)),
		Purpose: "A change feed passes the changes of the data to a consumer.", Create: "tidalctl feeds create NAME",
		Table: Table{Columns: []Column{
			{Title: "FEED"}, {Title: "STATE", Width: 9}, {Title: "LAG", Width: 6, Right: true}, {Title: "ENTRIES", Right: true, Drop: 2},
			{Title: "RECENT LAG", Width: 16, Drop: 1}, {Title: "NOTE", Flex: true},
		}},
		Legend: []string{
			"LAG is the age of the oldest change that the consumer has not confirmed.",
			"ENTRIES counts the log entries after the checkpoint; NOTE is the consumer's note or error.",
			"The newest changes are read without moving the checkpoint.",
		},
	}
	recent := recentFeedLags(in.Reports)
	for _, f := range feeds {
		p.Rows = append(p.Rows, feedRow(f, recent[f.Name]))
	}
	if report.Tail.Feed != "" {
		p.Below = []Section{report.Tail.section()}
	}
	p.Detail = func(row Row) []Section {
		f := feeds[slices.IndexFunc(feeds, func(f api.Feed) bool { return f.Name == row.Name })]
		tail := report.Tail
		if tail.Feed != f.Name { // The cursor has moved since the poll.
			tail = FeedTail{Feed: f.Name, pending: true}
		}
		if in.Open {
			return []Section{tail.section()}
		}
		return append([]Section{feedFacts(f, in.Report().At), feedChart(f, in.Reports)}, tail.summaries()...)
	}
	return p
}

func feedRow(f api.Feed, lags []float64) Row {
	lag, entries, note := feedLag(f), words.CountOf(f.Lag), Cell{Text: "no checkpoint", Tone: ToneDim}
	if f.Lag == nil {
		entries = "-"
	}
	if f.Checkpoint != nil {
		note = Cell{Text: f.Checkpoint.Note}
	}
	switch {
	case f.LastError != "":
		note = Cell{Text: f.LastError, Tone: ToneOf(Crit)}
	case f.Expiring != "":
		note = Cell{Text: "about to expire", Tone: ToneOf(Warn)}
	}
	state := feedState(f)
	spark := Cell{Tone: state.Tone}
	if f.LagMS != nil {
		spark.Spark = lags
	}
	return Row{
		Kind: "feed", Name: f.Name, Args: []string{f.Name}, Next: feedAdvice(f),
		Cells: []Cell{{Text: f.Name}, state, {Text: lag}, {Text: entries}, spark, note},
	}
}

func feedState(f api.Feed) Cell {
	severity := feedSeverity(f)
	if f.State == api.FeedPaused && severity == Info {
		return Cell{Text: f.State, Mark: MarkUp, Tone: ToneDim}
	}
	return Cell{Text: f.State, Tone: ToneOf(severity), Mark: [...]Mark{Info: MarkUp, Warn: MarkSlow, Crit: MarkDown}[severity]}
}

// feedLag returns the lag as a time. A member of an earlier version does not report one.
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

func feedAdvice(f api.Feed) Advice {
	name := words.Quote(f.Name)
	switch f.State {
	case api.FeedFailing:
		return Advice{Text: "Repair the consumer or its target. The feed keeps the changes meanwhile."}
	case api.FeedFailed:
		return Advice{"A member cannot read its log, and clients try another one:", "tidalctl doctor"}
	case api.FeedPaused:
		return Advice{"Members keep the log for it until it is resumed:", "tidalctl feeds resume " + name}
	case api.FeedExpired:
		return Advice{"The consumer has to read all data again:", "tidalctl feeds rewind " + name + " --after " + api.AfterSnapshot}
	case api.FeedUnread:
		return Advice{Text: "Start its consumer, or remove the feed if it is no longer needed."}
	case api.FeedSlow:
		return Advice{Text: "Look at the consumer: it is connected, but does not read."}
	case api.FeedBlocked:
		return Advice{Text: "The feed continues when its consumer has confirmed the schema change."}
	}
	if f.Expiring != "" {
		return Advice{Text: "Let its consumer catch up, or raise feeds.retain_bytes."}
	}
	return Advice{}
}

func feedFacts(f api.Feed, now time.Time) Section {
	s := Section{Title: f.Name, Remark: cmp.Or(f.Mode, api.ModeThroughput)}
	add := func(label, text string) {
		if text != "" {
			s.Lines = append(s.Lines, Line{Label: label, Cell: Cell{Text: text}})
		}
	}
	state := feedState(f)
	if f.HeldBy != "" && f.State != api.FeedPaused {
		state.Text += ": " + f.HeldBy
	}
	s.Lines = append(s.Lines, Line{Label: "state", Cell: state})
	if f.State != api.FeedFailing { // Otherwise the state has it.
		add("last error", f.LastError)
	}
	add("expiring", f.Expiring)
	next := feedAdvice(f)
	if f.Checkpoint == nil {
		next = Advice{"A feed of your own has a checkpoint, and shows its consumer's lag:", "tidalctl feeds create NAME"}
	}
	add("next", next.Text)
	if next.Command != "" {
		s.Lines = append(s.Lines, Line{Label: " ", Cell: Cell{Text: next.Command, Tone: ToneCommand}})
	}
	if f.CheckpointLagSeconds != nil && f.ResolvedLagSeconds != nil {
		text := "checkpoint " + words.Seconds(f.CheckpointLagSeconds) + ", resolved " + words.Seconds(f.ResolvedLagSeconds)
		if f.LagAt != nil && now.Sub(*f.LagAt) > 2*hiddenFeedsPeriod {
			text += ", as of " + words.Age(now.Sub(*f.LagAt)) + " ago"
		}
		add("lag", text)
	}
	add("selects", feedSelection(f.FeedSettings))
	if c := f.Checkpoint; c != nil {
		text := c.After
		if c.At != nil {
			text += ", stored " + words.Age(max(0, now.Sub(*c.At))) + " ago"
		}
		add("checkpoint", text)
		add("note", c.Note)
	}
	add("consumers", strings.Join(f.Consumers, ", "))
	add("log", f.Oldest+" to "+f.Newest)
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
func recentFeedLags(reports []Report) map[string][]float64 {
	lags := map[string][]float64{}
	for _, r := range reports[max(0, len(reports)-feedSparkReports):] {
		report, _ := DataOf[FeedsReport](r)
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

// feedChart plots the lag of a feed or, for the default feed and an expired one, how fast the log grows. It has one value for
// each second, because a hidden tab is polled less often.
func feedChart(f api.Feed, reports []Report) Section {
	s := Section{Title: "lag", Plot: &Plot{Least: 10_000, Milliseconds: true}}
	growth := f.Lag == nil
	if growth {
		s = Section{Title: "log entries per second", Plot: &Plot{Least: 10}}
	}
	var began, before time.Time
	var end float64 // of the log, at the time before
	for _, r := range reports {
		report, _ := DataOf[FeedsReport](r)
		i := slices.IndexFunc(report.Feeds, func(x api.Feed) bool { return x.Name == f.Name })
		if i < 0 || !before.IsZero() && r.At.Sub(before) < feedsPeriod/2 {
			continue
		}
		value, index := feedLagValue(report.Feeds[i]), positionIndex(report.Feeds[i].Newest)
		switch {
		case before.IsZero():
			began = r.At
			if growth {
				value = -1
			}
		case growth:
			value = max(0, index-end) / r.At.Sub(before).Seconds()
		}
		// Seconds without a poll repeat the value, unless polls have failed for longer.
		for second := int(r.At.Sub(began).Round(time.Second) / time.Second); len(s.Plot.Values) <= second; {
			if missing := time.Duration(second-len(s.Plot.Values)) * time.Second; missing > 2*hiddenFeedsPeriod {
				s.Plot.Values = append(s.Plot.Values, -1)
			} else {
				s.Plot.Values = append(s.Plot.Values, value)
			}
		}
		before, end = r.At, index
	}
	if span := before.Sub(began).Round(time.Second); span > 0 {
		s.Remark = "last " + span.String()
	}
	return s
}

// positionIndex returns the log index in a position of the form "history-index".
func positionIndex(position string) float64 {
	_, index, _ := strings.Cut(position, "-")
	n, _ := strconv.ParseUint(index, 10, 64)
	return float64(n)
}

package health

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

type eventsOptions struct {
	f   *kit.Factory
	Out *output.Printer

	Members []string          // empty: all, or those that After names
	After   map[string]string // event id by member
	Limit   int
	Period  period
	Follow  bool
}

// NewEventsCmd makes "tidalctl events".
func NewEventsCmd(f *kit.Factory) *cobra.Command {
	f.Prints("events", "One event: events.", seenEvent{})
	o := &eventsOptions{f: f}
	var after []string
	var since, until string
	cmd := &cobra.Command{
		Use:   "events [MEMBER...]",
		Short: "Show a timeline of cluster events and incidents",
		Long: `Show a timeline of cluster events: write outages and their duration, members that were slow,
unreachable or shut down, elections, membership changes, operations and corruption. Events
are worded as in the console, and listed under the member they concern. For a recurring
event, the first and last occurrences are shown. The last line sums up the outages.

MEMBER selects whose history is read. That member's history has its view of the other members
too, but begins again if its disk is replaced.

--since and --until accept a duration (12h, 7d), a time of day (03:00), a date or a timestamp.
Times without a zone are local; append Z for UTC. The output is always in UTC.

-o wide, the machine-readable formats and --after list the raw events instead, sorted by each
member's own timestamps. An event recorded by several members appears once: "us-east +2"
means us-east and two others.

An event is identified by MEMBER/ID, as printed by -o name. --after starts after that event,
and shows only that member's events. It reaches back at most 4,096 events, and not beyond
the member's last restart. An events_lost event marks a gap.

--follow streams new events. If a connection drops, it resumes after the last event through
any of that member's endpoints. It does not pick up members that join later. With -o json,
each line is one event.`,
		Example: `  tidalctl events --since 12h
  tidalctl events --since 03:00 --until 04:30
  tidalctl events us-east --since 15m -o wide
  tidalctl events --follow -o json
  tidalctl events --after us-east/3-17`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o.Out, o.Members = f.Printer(), args
			o.Out.Compact = true
			if o.After, err = parseAfter(after, args); err != nil {
				return err
			}
			o.Period, err = parsePeriod(since, until, time.Now())
			if err != nil {
				return badEvents("%v", err)
			}
			if err := o.check(); err != nil {
				return err
			}
			return runEvents(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.BoolVarP(&o.Follow, "follow", "f", false, "stream new events as they happen")
	flags.StringArrayVar(&after, "after", nil, "start after this `event`, MEMBER/ID (repeatable)")
	flags.IntVar(&o.Limit, "limit", api.DefaultEventsLimit, "show at most the newest `N` events; 0 is allowed with --follow")
	flags.StringVar(&since, "since", "", "show only events from this `time` on, such as 15m, 1d, 03:00 or 2026-12-27T03:00:00Z")
	flags.StringVar(&until, "until", "", "show only events up to this `time`, in the same forms as --since")
	for _, flag := range []string{"since", "until"} {
		kit.FlagWords(cmd, flag, "15m", "1h", "12h", "7d", "today", "yesterday")
	}
	return kit.AcceptList(cmd)
}

func (o *eventsOptions) check() error {
	switch {
	case o.Limit < 0 || o.Limit > api.MaxEventsLimit:
		return badEvents("--limit %d: expected 0 to %d", o.Limit, api.MaxEventsLimit)
	case o.Limit == 0 && !o.Follow:
		return badEvents("--limit 0 needs --follow")
	case o.Follow && !o.Period.until.IsZero():
		return badEvents("--until cannot be combined with --follow")
	}
	return nil
}

func badEvents(format string, args ...any) error {
	return kit.BadArgument(fmt.Sprintf(format, args...), "tidalctl events --help")
}

// parseAfter reads the values of --after: MEMBER/ID, or the id alone where one member is named.
func parseAfter(values, members []string) (map[string]string, error) {
	after := map[string]string{}
	for _, v := range values {
		i := strings.LastIndexByte(v, '/')
		member, id := "", v[i+1:]
		switch {
		case i > 0:
			member = v[:i]
		case i < 0 && len(members) == 1:
			member = members[0]
		default:
			return nil, badEvents("--after %q: expected MEMBER/ID, like us-east/3-17", v)
		}
		if _, twice := after[member]; twice {
			return nil, badEvents("--after is given twice for %s", member)
		}
		if len(members) > 0 && !slices.Contains(members, member) {
			return nil, badEvents("--after %q: %s is not one of the given members", v, member)
		}
		after[member] = id
	}
	return after, nil
}

const eventsNotRead = "the events could not be read"

func runEvents(ctx context.Context, o *eventsOptions) error {
	c, err := o.f.Connect()
	if err != nil {
		return ctl.Failed(eventsNotRead, err)
	}
	places, err := c.Places(ctx)
	if err != nil {
		return ctl.Failed(eventsNotRead, err)
	}
	members := kit.NamesOf(places, func(p client.Place) string { return p.Member })
	if places, err = o.choose(places); err != nil {
		return ctl.Failed(eventsNotRead, err)
	}

	for _, note := range o.Period.notes {
		o.f.Note(note)
	}

	// An ongoing outage has not been recorded yet, and only appears in the status. The status also names the voters,
	// whose histories must cover the period.
	var status *api.Status
	var asking sync.WaitGroup
	if o.tellsStory() || o.Period.isSet() {
		asking.Go(func() { status = kit.ReadHealth(ctx, c) })
	}
	pages := o.read(ctx, c, places)
	asking.Wait()
	if ctx.Err() != nil {
		return ctl.Failed(eventsNotRead, context.Cause(ctx))
	}
	began := time.Now()
	var events []api.Event
	var missing []seenEvent
	var missingLines []timeline.Line
	failed := 0
	for i, p := range pages {
		events = append(events, p.events...)
		if p.err == nil {
			continue
		}
		if failed++; failed == len(pages) && !o.Follow {
			return ctl.Failed(eventsNotRead, p.err)
		}
		lost := notRead(places[i].Member, p.err, began)
		missing = append(missing, lost)
		missingLines = append(missingLines, missingLine(lost.Event, p.err))
		o.f.Incomplete(lost.Member + ": " + lost.Text)
	}

	known := coverageOf(pages, votersAmong(members, status))
	known.undercounts = known.undercounts || mixesVersions(status)
	o.f.Incomplete(known.warnings(o.Period)...)

	var consume func(context.Context, streams) error
	if o.tellsStory() {
		story := timeline.Log{}.With(events).Lines(status)
		err = o.printStory(story, missingLines, known, places, began)
		consume = func(ctx context.Context, s streams) error {
			return o.tell(ctx, c, places, newNarrator(events, status, story, began), s)
		}
	} else {
		shown := append(o.cut(events), missing...)
		err = o.print(shown, places, began, true)
		consume = func(ctx context.Context, s streams) error { return o.list(ctx, places, shown, s) }
	}

	switch {
	case err != nil:
		return err
	case o.Follow:
		return o.follow(ctx, c, places, pages, began, consume)
	case failed > 0 && o.named():
		return kit.ExitWith(exitcode.Partial)
	}
	return nil
}

// notRead returns an event that stands for those of a member that did not respond. It has no id.
func notRead(member string, err error, now time.Time) seenEvent {
	text := "its events could not be read: " + err.Error()
	return seenEvent{api.Event{At: now.UTC(), Member: member, Kind: api.EventsLost, Level: "warn", Text: text, Fields: json.RawMessage("{}")}, []string{member}}
}

// named reports whether the members to ask were chosen by the caller.
func (o *eventsOptions) named() bool { return len(o.Members)+len(o.After) > 0 }

// choose returns the members to ask.
func (o *eventsOptions) choose(places []client.Place) ([]client.Place, error) {
	if !o.named() {
		return places, nil
	}
	names := slices.Clone(o.Members)
	if len(names) == 0 {
		for name := range o.After {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	var chosen []client.Place
	for _, name := range slices.Compact(names) {
		i := slices.IndexFunc(places, func(p client.Place) bool { return p.Member == name })
		if i < 0 {
			return nil, kit.NoSuchMember(name, kit.NamesOf(places, func(p client.Place) string { return p.Member }))
		}
		chosen = append(chosen, places[i])
	}
	return chosen, nil
}

// cut orders the events by their times, merges those about the same fact, and keeps as many as requested: the first
// ones after --after, otherwise the newest.
func (o *eventsOptions) cut(events []api.Event) []seenEvent {
	slices.SortStableFunc(events, func(a, b api.Event) int { return a.At.Compare(b.At) })
	var all []seenEvent
	at := map[string]int{} // by fact
	for _, e := range events {
		if !o.Period.contains(e.At) {
			continue
		}
		if i, known := at[e.Fact]; known && e.Fact != "" {
			if !slices.Contains(all[i].SeenBy, e.Member) {
				all[i].SeenBy = append(all[i].SeenBy, e.Member)
				continue
			}
		}
		at[e.Fact] = len(all)
		all = append(all, seenEvent{e, []string{e.Member}})
	}
	if len(o.After) > 0 {
		return all[:min(o.Limit, len(all))]
	}
	o.warnOfLimit(len(all))
	return all[max(0, len(all)-o.Limit):]
}

// warnOfLimit warns if --limit hides some of the total events that --since has selected.
func (o *eventsOptions) warnOfLimit(total int) {
	if total > o.Limit && !o.Period.since.IsZero() && !o.Follow {
		o.f.Incomplete(fmt.Sprintf("showing the last %d of %d events; use --limit or --until to see the others", o.Limit, total))
	}
}

// seenEvent is an event with the members that recorded it.
type seenEvent struct {
	api.Event
	SeenBy []string `json:"seen_by"` // the member of the event first
}

// name is what --after takes.
func (e seenEvent) name() string { return e.Member + "/" + e.ID }

// print prints events: in a table together, else one document after the other.
func (o *eventsOptions) print(events []seenEvent, places []client.Place, now time.Time, heads bool) error {
	if f := o.Out.Format.Name; f == output.Table || f == output.Wide {
		if len(events) == 0 && !heads {
			return nil
		}
		p := *o.Out
		p.NoHeaders = p.NoHeaders || !heads
		return p.Print(output.Document{View: func(wide bool) output.View { return eventsView(events, places, now, wide) }})
	}
	for _, e := range events {
		if o.Out.Format.Name == output.Name && e.ID == "" {
			continue
		}
		if err := o.Out.Print(output.Document{Kind: "events", Value: e, Names: []string{e.name()}}); err != nil {
			return err
		}
	}
	return nil
}

// eventsView is a table with fixed columns, so that rows can be added later.
func eventsView(events []seenEvent, places []client.Place, now time.Time, wide bool) output.View {
	member := 0
	for _, p := range places {
		member = max(member, len(p.Member)+len(" +1"))
	}
	table := output.Section{Columns: []output.Column{{Title: "time", Min: len("15:04:05Z")}, {Title: "member", Min: member}, {Title: "kind", Min: len(api.Event{Kind: "peer_connected"}.Kind)}}}
	if wide {
		table.Columns = append(table.Columns, output.Column{Title: "level", Min: len("error")}, output.Column{Title: "id", Min: len("1-1000")})
	}
	kit.AddColumns(&table, "text")
	for _, e := range events {
		who := e.Member
		if more := len(e.SeenBy) - 1; more > 0 {
			who += fmt.Sprintf(" +%d", more)
		}
		row := []string{eventTime(e.At, now), words.Or(who), words.Or(e.Kind)}
		if wide {
			row = append(row, words.Or(e.Level), words.Or(e.ID))
		}
		kit.AddRow(&table, append(row, e.Text)...)
	}
	return output.View{Sections: []output.Section{table}}
}

// eventTime is the time of an event in UTC, with the date where it is not today's.
func eventTime(at, now time.Time) string {
	at, now = at.UTC(), now.UTC()
	if at.YearDay() == now.YearDay() && at.Year() == now.Year() {
		return at.Format("15:04:05Z")
	}
	return at.Format("2006-01-02 15:04:05Z")
}

// rememberedFacts bounds how many facts are kept to recognise repetitions while following: members report the same
// fact within seconds of each other.
const rememberedFacts = 1024

// streams has what arrives from the members that are followed.
type streams struct {
	came  <-chan api.Event
	lost  <-chan error // why a member cannot be followed at the moment
	ended <-chan error // why a member is no longer followed
}

// follow passes the new events of all members to consume, which returns nil when its context ends.
func (o *eventsOptions) follow(
	ctx context.Context, c *client.Client, places []client.Place, pages []page, began time.Time, consume func(context.Context, streams) error,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel(nil)

	came := make(chan api.Event)
	lost := make(chan error)
	ended := make(chan error)
	for i, p := range places {
		following.Go(func() {
			reported := false // that the member is lost; reset by its next event
			report := func(to chan<- error, what string, err error) {
				select {
				case to <- ctl.Failed(what, err):
				case <-ctx.Done():
				}
			}
			q := client.EventQuery{After: pages[i].last, Limit: api.MaxEventsLimit}
			err := c.FollowEvents(ctx, p, q, func(e api.Event) error {
				reported = false
				if pages[i].last == "" && e.At.Before(cmp.Or(o.Period.since, began)) {
					return nil // of the time before this member could be asked
				}
				select {
				case came <- e:
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}, func(err error) {
				if !reported && pages[i].err == nil {
					report(lost, "lost the connection to "+p.Member+"; its events continue when it responds again", err)
				}
				reported = true
			})
			if ctx.Err() == nil {
				report(ended, "the events of "+p.Member+" are no longer followed", err)
			}
		})
	}

	if err := consume(ctx, streams{came: came, lost: lost, ended: ended}); err != nil {
		return err
	}
	return ctl.Failed("stopped following the events", context.Cause(ctx))
}

// list prints new events until ctx ends. If several members report the same fact, it is shown once.
func (o *eventsOptions) list(ctx context.Context, places []client.Place, shown []seenEvent, s streams) error {
	var facts []string
	for _, e := range shown {
		facts = append(facts, e.Fact)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-s.lost:
			o.f.Warn(err)
		case err := <-s.ended:
			o.f.Report(err, ctl.ImpactRead)
		case e := <-s.came:
			if e.Fact != "" {
				if slices.Contains(facts, e.Fact) {
					continue
				}
				facts = append(facts, e.Fact)
				facts = facts[max(0, len(facts)-rememberedFacts):]
			}
			if err := o.print([]seenEvent{{e, []string{e.Member}}}, places, time.Now(), false); err != nil {
				return err
			}
		}
	}
}

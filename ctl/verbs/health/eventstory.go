package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// tellEvery is how long a new line is held back, in case other members' events belong on it too.
	tellEvery = time.Second

	// settleTime is how long after the last event the timeline can still gain lines without new events.
	settleTime = 10 * time.Second

	// contextTime is how far back to look for duplicates of an event.
	contextTime = time.Minute

	// sameOutage is how far an outage's timestamp may shift before the outage is recorded.
	sameOutage = 3 * time.Second

	// mostFollowed limits the number of events kept in memory by --follow.
	mostFollowed = 2 * api.MaxEventsLimit
)

// tellsStory reports whether to print the summarized timeline rather than raw events. --after always implies
// raw events.
func (o *eventsOptions) tellsStory() bool {
	return o.Out.Format.Name == output.Table && len(o.After) == 0
}

// printStory prints the part of story that --since, --until and --limit select, then missing, and then a summary.
func (o *eventsOptions) printStory(story, missing []timeline.Line, known coverage, places []client.Place, now time.Time) error {
	inPeriod := slices.DeleteFunc(slices.Clone(story), func(e timeline.Line) bool { return !o.Period.shows(e) })
	lines := timeline.Condense(inPeriod)
	defer o.warnOfLimit(len(lines))
	lines = lines[max(0, len(lines)-o.Limit):]

	err := o.printLines(append(lines, missing...), places, now, true)
	if err != nil || o.Follow || o.Out.NoHeaders {
		return err
	}

	_, err = fmt.Fprintf(o.f.IO.Out, "\n%s\n", summarize(inPeriod, o.Period, known, now))
	return err
}

// lineOf converts a gap marker event to a timeline line.
func lineOf(e api.Event) timeline.Line {
	return timeline.Line{At: e.At, Member: e.Member, Kind: e.Kind, Text: e.Text}
}

// missingLine returns the line for a member whose events could not be read. It shows only the first address's
// error, since the warning on stderr lists them all.
func missingLine(e api.Event, err error) timeline.Line {
	line := lineOf(e)
	if silent, ok := errors.AsType[*client.UnreachableError](err); ok && len(silent.Tried) > 0 {
		line.Text = "its events could not be read: " + silent.Tried[0].Detail
	}
	return line
}

// isRestart reports whether the gap marker lost is only due to a restart, which the new process reports in
// its first event. Such a marker has sequence number 0.
func isRestart(lost api.Event) bool { return strings.HasSuffix(lost.ID, "-0") }

// printLines prints a table with fixed columns, so that rows can be added later.
func (o *eventsOptions) printLines(lines []timeline.Line, places []client.Place, now time.Time, heads bool) error {
	if len(lines) == 0 && !heads {
		return nil
	}

	member := len(timeline.WholeCluster)
	for _, p := range places {
		member = max(member, len(p.Member))
	}

	table := output.Section{Uncut: true, Columns: []output.Column{
		{Title: "time", Min: len("15:04:05Z")}, {Title: "member", Min: member}, {Title: "kind", Min: len("operation_ended")}, {Title: "text"},
	}}
	for _, e := range lines {
		kit.AddRow(&table, eventTime(e.At, now), words.Or(e.Member), words.Or(e.Kind), e.Text)
	}

	p := *o.Out
	p.NoHeaders = p.NoHeaders || !heads
	return p.Print(output.Document{View: func(bool) output.View { return output.View{Sections: []output.Section{table}} }})
}

// narrator decides which lines of a growing timeline to print. Members' events arrive in any order, and a
// printed line cannot be taken back, so a line is printed only after it has appeared in two consecutive
// rounds.
type narrator struct {
	events []api.Event
	status *api.Status

	newsAt  time.Time // when the last event arrived
	hasNews bool      // an event has arrived since the last round
	horizon time.Time // earlier lines may be duplicates, because old events were dropped

	told    map[string]timeline.Line // printed lines, by key
	waiting map[string]bool          // the keys of the lines that were new in the last round
}

// newNarrator returns a narrator that starts from events and treats lines as already printed.
func newNarrator(events []api.Event, status *api.Status, lines []timeline.Line, now time.Time) *narrator {
	n := &narrator{events: events, status: status, newsAt: now, told: map[string]timeline.Line{}}
	for _, e := range lines {
		n.told[e.Key] = e
	}
	return n
}

func (n *narrator) add(e api.Event, now time.Time) {
	n.events = append(n.events, e)
	n.newsAt = now
	n.hasNews = true
}

// round returns the lines that are ready to print. If last is set, it also flushes those being held back.
func (n *narrator) round(now time.Time, last bool) (due []timeline.Line) {
	idle := !n.hasNews && len(n.waiting) == 0 && now.Sub(n.newsAt) > settleTime
	if idle {
		return nil
	}
	n.hasNews = false
	n.forget()

	waited := n.waiting
	n.waiting = map[string]bool{}
	for _, e := range (timeline.Log{}).With(n.events).Lines(n.status) {
		switch old, isTold := n.toldBefore(e); {
		case e.At.Before(n.horizon):
		case isTold:
			if line, isNew := n.lateDamage(old, e); isNew {
				due = append(due, line)
			}
		case waited[waitKey(e)] || last:
			n.told[e.Key] = e
			due = append(due, e)
		default:
			n.waiting[waitKey(e)] = true
		}
	}
	return due
}

// waitKey identifies e from one round to the next.
func waitKey(e timeline.Line) string {
	if e.Outage != nil {
		return e.Kind
	}
	return e.Key
}

// toldBefore returns the line that was printed for e, if any. Outages are also matched by time, because the start of an
// ongoing one differs slightly from one status to the next.
func (n *narrator) toldBefore(e timeline.Line) (_ timeline.Line, found bool) {
	if old, found := n.told[e.Key]; found || e.Outage == nil {
		return old, found
	}

	for _, old := range n.told {
		if old.Outage != nil && old.Kind == e.Kind && old.At.Sub(e.At).Abs() < sameOutage {
			return old, true
		}
	}
	return timeline.Line{}, false
}

// lateDamage returns a line for the final counts of an outage whose end, old, was printed without them.
func (n *narrator) lateDamage(old, e timeline.Line) (_ timeline.Line, isNew bool) {
	isFinal := e.Damage.Failed > 0 && !e.Damage.Partial
	if !isFinal || e.Damage.String() == old.Damage.String() {
		return e, false
	}

	old.Damage = e.Damage
	n.told[old.Key] = old

	e.Kind = string(journal.KindWritesFailed)
	e.Text = e.Damage.String() + " in the outage"
	return e, true
}

// forget drops the oldest events if there are too many.
func (n *narrator) forget() {
	if len(n.events) <= mostFollowed {
		return
	}

	slices.SortStableFunc(n.events, func(a, b api.Event) int { return a.At.Compare(b.At) })
	n.events = slices.Clone(n.events[len(n.events)-mostFollowed/2:])

	// Even in a flood of events, the newer half must still be printed.
	n.horizon = n.events[0].At.Add(contextTime)
	if middle := n.events[len(n.events)/2].At; middle.Before(n.horizon) {
		n.horizon = middle
	}
	for key, e := range n.told {
		if e.At.Before(n.horizon) {
			delete(n.told, key)
		}
	}
}

// needsStatus reports whether an outage may have begun or ended. Whatever causes one also causes events.
func (n *narrator) needsStatus(now time.Time) bool {
	hasOutage := n.status != nil && n.status.Outage != nil
	return hasOutage || now.Sub(n.newsAt) <= settleTime || len(n.waiting) > 0
}

// tell prints the lines for new events until ctx ends.
func (o *eventsOptions) tell(ctx context.Context, c *client.Client, places []client.Place, n *narrator, s streams) error {
	rounds := time.NewTimer(tellEvery)
	defer rounds.Stop()

	for {
		var lines []timeline.Line
		select {
		case <-ctx.Done():
			return o.printLines(n.round(time.Now(), true), places, time.Now(), false)
		case err := <-s.lost:
			o.f.Warn(err)
		case err := <-s.ended:
			o.f.Report(err, ctl.ImpactRead)
		case e := <-s.came:
			if e.Kind == api.EventsLost && !isRestart(e) {
				lines = append(lines, lineOf(e))
			}
			n.add(e, time.Now())
		case <-rounds.C:
			if n.needsStatus(time.Now()) {
				n.status = kit.ReadHealth(ctx, c)
			}
			lines = n.round(time.Now(), false)
			rounds.Reset(tellEvery)
		}

		if err := o.printLines(lines, places, time.Now(), false); err != nil {
			return err
		}
	}
}

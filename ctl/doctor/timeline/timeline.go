// Package timeline turns the members' events into one account of what happened in a cluster.
//
// The member that decides or observes something records it, with its reason, as a fact of package journal. This package
// only words those facts, drops duplicates and adds up counts. It never derives a cause from the timing of events: if
// an event lacks a reason, as those of earlier versions do, its line gives none.
package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// WholeCluster is the Member of a Line that is about all members.
const WholeCluster = "cluster"

// Line is one line of the timeline.
type Line struct {
	At     time.Time
	Level  journal.Level
	Member string // that the line is about
	Text   string

	Kind string // of the event that the line comes from
	Key  string // identifies the line while more events arrive
	// Lasts is set if the line reports the start of something that has not ended.
	Lasts bool

	Outage *Outage // the outage that begins or ends here; nil for other lines
	Damage Damage  // the failed writes that the line reports
	// MayBeOutage is set if a member rejected writes while outages could not be measured.
	MayBeOutage bool

	topic    string   // is equal for recurrences of the same event; empty if the line is always shown
	peers    []string // the members with which Member has lost or regained contact
	afterGap bool     // whether Condense has omitted the preceding line
}

// Concerns reports whether the line is about member, or about another member's contact with it.
func (l Line) Concerns(member string) bool {
	return l.Member == member || slices.Contains(l.peers, member)
}

// record is one member's event, with its fields decoded.
type record struct {
	api.Event
	fact journal.Fact // nil if the kind is unknown
}

// line returns a line with the record's own wording, about the member that recorded it.
func (r record) line() Line {
	// The key includes the time, because a replaced member reuses its predecessor's ids.
	key := cmp.Or(r.Fact, fmt.Sprint(r.Member, "/", r.ID, "/", r.At.UnixNano()))
	return Line{At: r.At, Level: journal.Level(r.Level), Member: r.Member, Text: r.Text, Kind: r.Kind, Key: key}
}

// Log holds events from any members, oldest first. It is immutable, and its zero value is empty.
type Log struct{ records []record }

// With returns a Log that also has events, except those that never appear in a timeline. They may be in any order.
func (l Log) With(events []api.Event) Log {
	all := slices.Clip(l.records)
	for _, e := range events {
		r := record{Event: e, fact: journal.Decode(e)}
		r.At = r.At.Add(-delayOf(r.fact))
		if !isRoutine(r.fact) {
			all = append(all, r)
		}
	}

	if len(all) > len(l.records) {
		all = slices.Clone(all)
		slices.SortStableFunc(all, func(a, b record) int { return a.At.Compare(b.At) })
	}
	return Log{records: all}
}

// delayOf returns how long after the fact f was recorded, according to its own fields.
func delayOf(f journal.Fact) time.Duration {
	// A healthy peer may be silent for this long between two reports.
	const usualSilence = time.Second

	switch f := f.(type) {
	case journal.TroubleEnded: // Flap damping delays it by up to fifteen minutes.
		return milliseconds(f.CalmMS)
	case journal.PeerLost: // The connection to a frozen peer takes ten seconds to time out.
		return max(0, milliseconds(f.SilenceMS)-usualSilence)
	case journal.TroubleBegun:
		if f.Condition == api.TroubleSilent {
			return max(0, milliseconds(f.TookMS)-usualSilence)
		}
	}
	return 0
}

// isRoutine reports whether f follows from other events, or is of no use to an operator.
func isRoutine(f journal.Fact) bool {
	switch f.(type) {
	case journal.Initialized, journal.RosterApplied, journal.TermRaised, journal.StateChanged, journal.KeptCleared,
		journal.PinEnded, journal.Reconciled, journal.FeatureActivated, journal.Heartbeat, journal.EventsLost, journal.HistoryMissing:
		return true
	}
	return false
}

// Len returns the number of events in l.
func (l Log) Len() int { return len(l.records) }

// Newest returns a Log with at most the last n events of l.
func (l Log) Newest(n int) Log { return Log{records: l.records[max(0, len(l.records)-n):]} }

// Lines returns the timeline, oldest first. st supplies the members' names and any ongoing outage, and may be nil.
func (l Log) Lines(st *api.Status) []Line {
	outages := l.outages(st)
	damageLines := l.assignDamage(outages)

	lines := slices.Concat(l.contactLines(st), l.factLines(st), damageLines)
	for _, o := range outages {
		lines = append(lines, o.lines()...)
	}
	lines = append(lines, l.rejectionLines(outages)...)

	slices.SortStableFunc(lines, func(a, b Line) int { return a.At.Compare(b.At) })
	return lines
}

// List joins the first n of names and counts the others. It lists a single remaining name too.
func List(names []string, n int) string {
	if len(names) <= n+1 { // "and 1 more" is no shorter
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:n], ", ") + fmt.Sprintf(" and %d more", len(names)-n)
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// lasted formats d in whole seconds, with a minimum of one.
func lasted(d time.Duration) string { return max(time.Second, d.Round(time.Second)).String() }

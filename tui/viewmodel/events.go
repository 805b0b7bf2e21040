package viewmodel

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Event is something that happened in the cluster, as one line.
type Event struct {
	At       time.Time
	Severity Severity
	Member   string
	Text     string

	Kind  string // of the event of a member from which the line comes
	Key   string // identifies the line while more events arrive
	Lasts bool   // It tells the beginning of an outage that has not ended.

	Outage *Outage // the outage that begins or ends here; nil for other lines
	// MayBeOutage is set if a member rejected writes while outages could not be measured.
	MayBeOutage bool

	afterGap bool // whether Condense has omitted the preceding line

	topic string   // see topicOf
	fact  string   // equal events are shown once; empty: there is no other
	lost  []string // the members that lost contact with Member; empty: the event is another one
}

// Concerns reports whether the event is about a member, or says that another one lost contact with it.
func (e Event) Concerns(member string) bool {
	return e.Member == member || slices.Contains(e.lost, member)
}

const (
	// maxEvents is how many lines a State keeps: more than a tall screen shows. `tidalctl events` has all.
	maxEvents = 100

	// maxReports is how many events of members a State keeps. Several members report most things.
	maxReports = 400

	// oneLoss is how long after each other members notice that they lost contact with the same one.
	oneLoss = 10 * time.Second

	// transferTime is how long after its request a transfer of leadership explains that there is no leader.
	transferTime = 3 * time.Second

	// stopTime is how long after the announcement of its end the others may still be losing a member.
	stopTime = time.Minute

	// longestSilence is how long the report of a silent member explains later events.
	longestSilence = 15 * time.Minute

	// clockSlack allows for the difference between the clocks of two members.
	clockSlack = time.Second
)

// internal are the kinds of events that an operator does not need: they follow from others, or come after every start.
var internal = []string{
	"born", "roster_applied", "term_raised", "kept_cleared", "log_pin_ended", "reconciled", "feature_activated",
	api.EventHeartbeat, api.EventsLost, api.EventHistoryMissing,
}

// report is an event of one member with its fields decoded.
type report struct {
	api.Event
	leader   string // see withLeaders
	isolated bool   // see withIsolations
	fields   struct {
		ID         string   `json:"id"`
		Name       string   `json:"name"`
		Term       uint64   `json:"term"`
		Duration   int64    `json:"duration_ms"`
		Bytes      int64    `json:"bytes"`
		From       string   `json:"from"`
		Replaces   string   `json:"replaces"`
		Role       string   `json:"role"`
		Verb       string   `json:"verb"`
		Reason     string   `json:"reason"`
		Was        any      `json:"was"` // a state or a term, by the kind
		Version    any      `json:"version"`
		Lost       []string `json:"lost"`
		Earlier    bool     `json:"earlier"`
		Condition  string   `json:"condition"`
		Stage      string   `json:"stage"`
		ByPeer     bool     `json:"by_peer"`
		Boot       uint64   `json:"boot"`
		Own        bool     `json:"own"`
		Superseded bool     `json:"superseded"`
		Cause      string   `json:"cause"`
		Unmeasured bool     `json:"unmeasured"`
		Op         string   `json:"op"`
		State      string   `json:"state"`
		Code       string   `json:"code"`
		Detail     string   `json:"detail"`
	}
}

// key identifies the report. It includes the time, because a replaced member reuses its predecessor's ids.
func (r *report) key() string { return fmt.Sprint(r.Member, "/", r.ID, "/", r.At.UnixNano()) }

func (r *report) duration() time.Duration { return time.Duration(r.fields.Duration) * time.Millisecond }

// journal holds the recent events of all members, oldest first. The lines of the screen are derived from all of them
// together, because the streams of members arrive in any order, and one member's event can explain another one's.
type journal []report

// add returns the newest reports of j and the reported events as a new value, and whether any of the events was of use.
func (j journal) add(reported []api.Event) (_ journal, changed bool) {
	all := j.with(reported)
	return all[max(0, len(all)-maxReports):], len(all) > len(j)
}

// with returns j with those of the reported events that are of use, as a new value.
func (j journal) with(reported []api.Event) journal {
	all := slices.Clip(j)
	for _, e := range reported {
		if slices.Contains(internal, e.Kind) {
			continue
		}
		r := report{Event: e}
		_ = json.Unmarshal(e.Fields, &r.fields) // A field that cannot be decoded stays empty, and the event keeps its own text.
		routine := e.Kind == "state_changed" && r.fields.Was != "leader" || e.Kind == "peer_connected" && r.fields.Duration == 0
		if !routine {
			all = append(all, r)
		}
	}
	if len(all) > len(j) {
		slices.SortStableFunc(all, func(a, b report) int { return a.At.Compare(b.At) })
	}
	return all
}

// between returns the reports from one time up to and including another. A zero time is no limit. Each search for an explanation is
// limited by it, so that a night of thousands of events does not take quadratic time.
func (j journal) between(from, to time.Time) journal {
	first := sort.Search(len(j), func(i int) bool { return !j[i].At.Before(from) })
	j = j[first:]
	if to.IsZero() {
		return j
	}
	return j[:sort.Search(len(j), func(i int) bool { return j[i].At.After(to) })]
}

// around returns the reports that are at most d before or after a time.
func (j journal) around(at time.Time, d time.Duration) journal {
	return j.between(at.Add(-d), at.Add(d))
}

// find returns the newest report of a kind that matches, or nil.
func (j journal) find(kind string, match func(*report) bool) *report {
	for i := len(j) - 1; i >= 0; i-- {
		if j[i].Kind == kind && match(&j[i]) {
			return &j[i]
		}
	}
	return nil
}

// transferRequest returns the request for a transfer of leadership that was made just before at, or nil.
func (j journal) transferRequest(at time.Time) *report {
	return j.around(at, transferTime).find("operation_started", func(r *report) bool {
		since := at.Sub(r.At)
		return r.fields.Verb == "promote" && since > -clockSlack && since < transferTime
	})
}

// transferred reports whether the leader of term gave up its leadership on purpose, at about the given time. Either an
// operator asked for it, or the leader went straight into the next term before its successor was elected, as it does
// when it shuts down or is removed. A leader that is cut off steps down within its own term.
func (j journal) transferred(term uint64, at time.Time) bool {
	near := j.around(at, oneLoss)
	next := near.find("leader_elected", func(r *report) bool { return r.fields.Term == term+1 })
	if request := j.transferRequest(at); request != nil && (next == nil || next.fields.Name == request.fields.Name) {
		return true
	}

	// The events of the former leader end with its process. But only in a transfer does the successor campaign while it has a leader.
	if next != nil && near.find("leader_lost", func(r *report) bool {
		return r.Member == next.fields.Name && r.fields.Term == term && r.fields.Superseded && !r.fields.Own
	}) != nil {
		return true
	}
	stepDown := near.find("state_changed", func(r *report) bool { return r.fields.Term == term+1 && r.At.Sub(at).Abs() < clockSlack })
	if stepDown == nil || next == nil {
		return stepDown != nil
	}

	// A leader that was frozen also goes straight into the next term, so only another member can date the election.
	return near.find("leader_elected", func(r *report) bool { return r.fields.Term == term+1 && r.Member != stepDown.Member }) != nil
}

// handover returns the report of the leader of a term that it has handed over, shortly before at, because of its own condition, or nil.
func (j journal) handover(term uint64, at time.Time) *report {
	return j.around(at, stopTime).find("handed_over", func(r *report) bool { return r.fields.Term == term })
}

// shutDown reports whether a member had announced its end shortly before at, and has not come back since.
func (j journal) shutDown(member string, at time.Time) bool {
	for _, r := range slices.Backward(j.between(at.Add(-stopTime), at.Add(clockSlack))) {
		own, reported := r.Member == member, r.fields.Name == member
		switch {
		case own && r.Kind == "stopping", reported && r.Kind == "peer_stopping":
			return true
		case !r.At.Before(at):
		case own && r.Kind == "started", reported && r.Kind == "peer_connected":
			return false
		}
	}
	return false
}

// findsSilent reports whether an observer has reported a member as silent before at, and not yet that it responds again. Those
// reports tell the whole trouble. A frozen member that runs again also loses and finds its connections, which is no news.
func (j journal) findsSilent(observer, member string, at time.Time) bool {
	for _, r := range slices.Backward(j.between(at.Add(-longestSilence), at)) {
		if r.Member == observer && r.fields.Name == member && r.fields.Condition == api.TroubleSilent {
			return r.Kind == "trouble_begun"
		}
	}
	return false
}

// endsAbsence reports whether r is the first report that a member is back, after an absence that has no other explanation.
func (j journal) endsAbsence(r *report) bool {
	name, since := r.fields.Name, r.At.Add(-r.duration())

	// A member that has restarted says so itself, unless the others could not reach it until much later.
	restarted := j.between(since.Add(-clockSlack), r.At.Add(clockSlack)).find("started", func(x *report) bool {
		return x.Member == name && x.At.After(since.Add(-clockSlack)) && x.At.Before(r.At.Add(clockSlack))
	})
	if restarted != nil && r.At.Sub(restarted.At) > noticeTime && j.firstReturn(restarted) == r {
		return true
	}

	// Both ends of each link report its return, and a member that was away reports each of its links. But after a
	// shutdown, or with a second witness, it is clear that the peer was away, so other peers' returns are separate.
	near := j.around(r.At, oneLoss)
	witness := near.find("peer_connected", func(x *report) bool { return x.fields.Name == name && x.Member != r.Member })
	peerWasAway := witness != nil || j.shutDown(name, since)

	earlier := near.find("peer_connected", func(x *report) bool {
		aboutPeer := x.fields.Name == name || x.Member == name
		aboutObserver := x.fields.Name == r.Member || x.Member == r.Member
		duringAbsence := x.At.After(since) && x.At.Before(r.At)
		return duringAbsence && (aboutPeer || aboutObserver && !peerWasAway)
	})
	thawed := j.findsSilent(r.Member, name, r.At) || j.findsSilent(name, r.Member, r.At)
	return restarted == nil && earlier == nil && !thawed
}

// expected reports whether the loss that r reports is no failure.
func (j journal) expected(r *report, st *api.Status) bool {
	name := r.fields.Name
	recent := func(x *report) bool { since := r.At.Sub(x.At); return since > -clockSlack && since < oneLoss }
	if j.shutDown(name, r.At) || j.findsSilent(name, r.Member, r.At) {
		return true
	}
	near := j.around(r.At, oneLoss)
	if near.find("member_removed", func(x *report) bool {
		return (x.fields.Name == name || x.fields.Name == r.Member || name == "" && x.fields.ID == r.fields.ID) && recent(x)
	}) != nil {
		return true
	}
	if r.Kind != "leader_lost" {
		return j.isLongFrozen(r) || j.isThawing(r)
	}

	// A follower that merely saw a new term begin has not lost contact. That alone is no sign of a failure, even if
	// the other members' histories are gone.
	failure := cmp.Or(
		near.find("leader_lost", func(x *report) bool { return x.fields.Term == r.fields.Term && !x.fields.Superseded }),
		near.find("peer_lost", func(x *report) bool { return x.fields.Name == name && !j.shutDown(name, x.At) && !j.isCutOff(x) }),
	)
	if r.fields.Superseded && failure == nil {
		return true
	}

	// The former leader's own events tell a transfer from a failure. If it runs, they are about to arrive.
	awaited := st != nil && slices.ContainsFunc(st.Regions, func(m api.Region) bool { return m.Name == name && m.Reachable }) &&
		!slices.ContainsFunc(j, func(x report) bool { return x.Member == name })

	// A leader that has lost its majority steps down. The members that still hear it report which ones are silent.
	silent := func(about func(string) bool) bool {
		return near.find("trouble_begun", func(x *report) bool {
			return x.Member == r.Member && x.fields.Condition == api.TroubleSilent && about(x.fields.Name) && x.At.Sub(r.At).Abs() < oneLoss
		}) != nil
	}
	leaderIsSilent := silent(func(n string) bool { return n == name })
	if silent(func(n string) bool { return n != name }) && !leaderIsSilent {
		return true
	}

	// Likewise, they report the connections that they have lost.
	lost := func(isLeader bool) bool {
		return near.find("peer_lost", func(x *report) bool { return x.Member == r.Member && (x.fields.Name == name) == isLeader }) != nil
	}
	steppedDown := near.find("leader_lost", func(x *report) bool { return x.Member == name && x.fields.Own }) != nil

	// A non-voter may not notice the missing voters at all. The former leader's reports then show who is gone.
	othersAreGone := lost(false) || near.lostOnlyOthers(name, r.Member)
	if steppedDown && othersAreGone && !lost(true) && !leaderIsSilent {
		return true
	}
	return r.Member == name || awaited || j.handover(r.fields.Term, r.At) != nil || j.transferred(r.fields.Term, r.At)
}

// lines returns the end of the story, newest first. st has the names of the members; it may be nil.
func (j journal) lines(st *api.Status) []Event {
	all := j.story(st)
	slices.Reverse(all)
	return all[:min(len(all), maxEvents)]
}

// story returns what an operator should read, oldest first. st may be nil.
func (j journal) story(st *api.Status) []Event {
	outages := j.outages(st)
	j = j.withoutEndedTerms().withLeaders(outages, st).withIsolations(outages)
	events, sources := j.distinctLines(st)

	var out []Event
	for i, e := range events {
		if isMirrored(events, i) {
			continue
		}
		if len(e.lost) > 0 && st != nil && len(e.lost) >= len(st.Regions)-1 { // no other member is left to confirm it
			e.Severity = Crit
		}
		if len(e.lost) > 0 && st != nil && isNonVoter(st, e.Member) {
			e.Severity = Warn
		}
		e.topic = j.topicOf(e, sources[i])
		out = append(out, e)
	}

	for _, o := range outages {
		out = append(out, o.lines()...)
	}
	out = append(out, j.rejectionLines(outages)...)
	slices.SortStableFunc(out, func(a, b Event) int { return a.At.Compare(b.At) })
	return out
}

// withoutEndedTerms drops the reports of members that have found, and then lost, a leader that had stepped down before. A member that
// comes back may follow its former leader for a moment, which is no sign that the cluster had one.
func (j journal) withoutEndedTerms() journal {
	type following struct {
		member string
		term   uint64
	}
	endedAt := map[uint64]time.Time{}
	mistaken := map[following]bool{}

	kept := make(journal, 0, len(j))
	for _, r := range j {
		term := r.fields.Term
		ended, hasEnded := endedAt[term]
		switch {
		case r.Kind == "leader_lost" && r.fields.Own:
			endedAt[term] = r.At
		case r.Kind == "leader_elected" && hasEnded && r.At.Sub(ended) > clockSlack:
			mistaken[following{r.Member, term}] = true
			continue
		case r.Kind == "leader_lost" && mistaken[following{r.Member, term}]:
			continue
		}
		kept = append(kept, r)
	}
	return kept
}

// distinctLines returns one line for each thing that any members have reported, and the first report of each.
func (j journal) distinctLines(st *api.Status) (events []Event, sources []*report) {
	facts := map[string]bool{}
	for i := range j {
		e, ok := j.line(&j[i], st)
		if !ok || facts[e.fact] {
			continue
		}
		if e.fact != "" {
			facts[e.fact] = true
			e.Key = e.fact
		}

		recent := firstSince(events, e.At.Add(-oneLoss))
		if k := slices.IndexFunc(events[recent:], func(old Event) bool { return sameLoss(old, e) }); k >= 0 {
			events[recent+k] = events[recent+k].lostBy(e.lost[0])
			continue
		}
		events = append(events, e)
		sources = append(sources, &j[i])
	}
	return events, sources
}

// firstSince returns the index of the first of the ordered events that is not before a time.
func firstSince(events []Event, at time.Time) int {
	return sort.Search(len(events), func(i int) bool { return !events[i].At.Before(at) })
}

// isMirrored reports whether another line tells the loss of events[i] from the other end of the link. The member that more of the
// others have lost is the one in trouble.
func isMirrored(events []Event, i int) bool {
	e := events[i]
	if len(e.lost) != 1 {
		return false
	}

	for k := firstSince(events, e.At.Add(-oneLoss)); k < len(events) && events[k].At.Sub(e.At) < oneLoss; k++ {
		other := events[k]
		opposite := e.lost[0] == other.Member && slices.Contains(other.lost, e.Member)
		if opposite && (len(other.lost) > 1 || k < i) {
			return true
		}
	}
	return false
}

// lostBy returns e with one member more that lost contact. One may have a bad link; where there are several,
// the member itself is gone.
func (e Event) lostBy(member string) Event {
	if slices.Contains(e.lost, member) {
		return e
	}
	e.lost = append(slices.Clip(e.lost), member)
	e.Text, e.Severity = "lost contact with "+strings.Join(e.lost, " and "), Warn
	if n := len(e.lost); n > 1 {
		e.Severity = Crit
		if n > 2 {
			e.Text = fmt.Sprintf("lost contact with %d members", n)
		}
	}
	return e
}

// sameLoss reports whether next, which is about one link, belongs to the loss of contact in line.
func sameLoss(line, next Event) bool {
	if len(line.lost) == 0 || len(next.lost) == 0 || line.Member != next.Member {
		return false
	}

	// One link is reported in several ways, some of them late. But a link that fails long after the others is a
	// new incident, which must not be dated back.
	if slices.Contains(line.lost, next.lost[0]) {
		return next.At.Sub(line.At) < oneLoss
	}
	return next.At.Sub(line.At) < noticeTime
}

// nameOf returns the name of the member with an id, also of one that has been removed since.
func (j journal) nameOf(id string, st *api.Status) string {
	if st != nil {
		if i := slices.IndexFunc(st.Regions, func(r api.Region) bool { return r.ID == id }); i >= 0 {
			return st.Regions[i].Name
		}
	}
	name := ""
	for i := range j {
		if f := &j[i].fields; f.ID == id {
			name = cmp.Or(f.Name, name)
		}
	}
	return cmp.Or(name, "a former member")
}

// List names n of names, or one more, and counts the others.
func List(names []string, n int) string { return list(names, n) }

// list names n of names, or one more.
func list(names []string, n int) string {
	if len(names) <= n+1 { // "and 1 more" is no shorter
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:n], ", ") + fmt.Sprintf(" and %d more", len(names)-n)
}

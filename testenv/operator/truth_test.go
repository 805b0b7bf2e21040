//go:build full || soak

package operator

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// detection is how long after a fault's repair a member may still be the first to notice it.
	detection = 3 * time.Second
	// aftermath is how long a fault's effects may outlast it, as members reconnect, elect a leader and catch up.
	aftermath = 15 * time.Second
)

var (
	separating = []Kind{Killed, Paused, Isolated, Deaf, Mute}
	slowing    = []Kind{DiskHangs, crawlingSyncs}

	timelineRow = regexp.MustCompile(`^(\d\d:\d\d:\d\d)Z +(\S.*?)  +([a-z_]+) +(.*?)( \(the first of .*\))?$`)
	memberName  = regexp.MustCompile(`\bm\d+\b`)
)

// claim is what one line of the timeline says about one member.
type claim struct {
	at     time.Time // the middle of the second that the line shows
	member string
	groups []string // of the rule's pattern
}

func (c claim) duration(group int) time.Duration {
	d, _ := time.ParseDuration(c.groups[group])
	return d
}

// rule decides whether the lines that match its pattern are true.
type rule struct {
	pattern string
	holds   func(claim) bool
}

// had reports whether member had one of kinds at any time in a period. An empty member or list matches all.
func (tr *truth) had(member string, from, to time.Time, kinds ...Kind) bool {
	return slices.ContainsFunc(tr.spells, func(s spell) bool {
		matches := (member == "" || s.member == member) && (len(kinds) == 0 || slices.Contains(kinds, s.kind))
		return matches && s.from.Before(to) && s.to.After(from)
	})
}

// hadRecently reports whether member had one of kinds at the time of c, or up to ago before it.
func (tr *truth) hadRecently(c claim, member string, ago time.Duration, kinds ...Kind) bool {
	return tr.had(member, c.at.Add(-ago), c.at.Add(time.Second), kinds...)
}

// stillHas reports whether member has one of kinds from well before the time of c until well after it.
func (tr *truth) stillHas(c claim, member string, kinds ...Kind) bool {
	return slices.ContainsFunc(tr.spells, func(s spell) bool {
		return s.member == member && slices.Contains(kinds, s.kind) && c.at.Sub(s.from) > detection && s.to.Sub(c.at) > detection
	})
}

// everyPeer reports whether holds is true for each member that text names, or for "" if it only counts them.
func everyPeer(text string, holds func(peer string) bool) bool {
	peers := memberName.FindAllString(text, -1)
	if len(peers) == 0 {
		return holds("")
	}
	return !slices.ContainsFunc(peers, func(peer string) bool { return !holds(peer) })
}

// served counts the writes that were sent to member in a period, and those of them that were acknowledged within a second.
func (tr *truth) served(member string, from, to time.Time) (prompt, sent int) {
	for _, a := range tr.attempts {
		if (member == "" || a.member == member) && a.sent.After(from) && a.sent.Before(to) {
			sent++
			if a.succeeded() && a.ended.Sub(a.sent) < time.Second {
				prompt++
			}
		}
	}
	return prompt, sent
}

// promoted reports whether the operator promoted c's member at the time of c, in a run that matches.
func (tr *truth) promoted(c claim, matches func(promotion) bool) bool {
	return slices.ContainsFunc(tr.promotions, func(p promotion) bool {
		return p.member == c.member && p.from.Sub(c.at) < time.Second && c.at.Sub(p.to) < time.Second && matches(p)
	})
}

func (tr *truth) rules() []rule {
	anyFault := func(c claim) bool { return tr.hadRecently(c, "", aftermath) }
	ownFault := func(kinds ...Kind) func(claim) bool {
		return func(c claim) bool { return tr.hadRecently(c, c.member, aftermath, kinds...) }
	}
	formersFault := func(kinds ...Kind) func(claim) bool {
		return func(c claim) bool { return tr.hadRecently(c, c.groups[1], aftermath, kinds...) }
	}
	checkedByCounts := func(claim) bool { return true }

	return []rule{
		{`^started, version`, func(c claim) bool {
			return slices.ContainsFunc(tr.named(c.member).starts, func(at time.Time) bool { return at.Sub(c.at).Abs() <= tolerance })
		}},
		{`^is running again after being suspended`, ownFault(Paused)},
		{`^lost contact with (.*)`, func(c claim) bool {
			return everyPeer(c.groups[1], func(peer string) bool {
				from, to := c.at.Add(-detection), c.at.Add(tolerance)
				return tr.had(c.member, from, to, separating...) || tr.had(peer, from, to, separating...)
			})
		}},
		{`^regained contact with (.*) after (\S+)$`, tr.regainedContact},
		{`^lost its leader`, anyFault},
		{`^stepped down as the leader`, anyFault},
		{`^ignores the leader`, anyFault},
		{`^elected leader of term`, anyFault},
		{`^leads term \d+ in place of \S+, as requested`, func(c claim) bool {
			return tr.promoted(c, func(p promotion) bool { return !p.ledBefore })
		}},
		{`^leads term \d+ in place of (\S+), which has a full disk`, formersFault(DiskFull)},
		{`^leads term \d+ in place of (\S+), which (has a slow disk|is slow|is stuck)`, formersFault(slowing...)},
		{`^leads term \d+ in place of (\S+), which has bad links`, formersFault(separating...)},
		{`^(hands over to \S+|steps down as the leader): its disk is full`, ownFault(DiskFull)},
		{`^(hands over to \S+|steps down as the leader): .*sync`, ownFault(slowing...)},
		{`^(hands over to \S+|steps down as the leader): it has had bad links`, ownFault(separating...)},
		{`^promote changed nothing`, func(c claim) bool { return tr.promoted(c, func(p promotion) bool { return p.ledBefore }) }},
		{`^promote finished`, func(c claim) bool {
			return tr.promoted(c, func(p promotion) bool { return p.isConfirmed && !p.ledBefore })
		}},
		{`^promote (failed|has an unknown outcome)`, func(c claim) bool {
			return tr.promoted(c, func(p promotion) bool { return !p.isConfirmed })
		}},
		{`^has a full disk`, ownFault(DiskFull)},
		{`^is (slow|stuck): .*(sync|disk)`, ownFault(slowing...)},
		{`^is (slow|stuck): applying`, ownFault(slowing...)}, // An entry is applied only after its sync.
		{`^is (slow|stuck): .*(replicat|forward)`, ownFault()},
		{`^is more than 5 s behind the leader`, ownFault()},
		{`^has a bad link with (.*)`, func(c claim) bool {
			return everyPeer(c.groups[1], func(peer string) bool { return ownFault()(c) || tr.hadRecently(c, peer, aftermath) })
		}},
		{`^is (no longer )?treated as flapping`, func(c claim) bool { return tr.had(c.member, tr.since, c.at) }},
		{`^has recovered`, func(c claim) bool {
			return tr.had("", tr.since, c.at) && !tr.stillHas(c, c.member, Killed, Paused, Isolated, DiskHangs, DiskFull, crawlingSyncs)
		}},
		{`^accepts writes again, after (\S+)$`, func(c claim) bool {
			during, _ := tr.served(c.member, c.at.Add(tolerance-c.duration(1)), c.at.Add(-tolerance))
			return anyFault(c) && during == 0
		}},
		{`^writes stopped.*: out of disk space`, func(c claim) bool { return tr.had("", c.at.Add(-aftermath), c.at.Add(aftermath), DiskFull) }},
		{`^writes stopped.*: storage hung on (.*)`, func(c claim) bool {
			return everyPeer(c.groups[1], func(m string) bool { return tr.had(m, c.at.Add(-aftermath), time.Now(), slowing...) })
		}},
		{`^writes stopped.*: (no quorum without|members were)`, func(c claim) bool { return tr.had("", c.at, time.Now(), separating...) }},
		{`^writes stopped`, func(c claim) bool { return tr.had("", c.at.Add(-aftermath), c.at.Add(tolerance)) }},
		{`^writes resumed after (at most )?([^ ;]+)`, func(c claim) bool {
			prompt, sent := tr.served("", c.at.Add(tolerance-c.duration(2)), c.at.Add(-tolerance))
			afterwards, _ := tr.served("", c.at.Add(-tolerance), c.at.Add(aftermath))
			return 2*prompt <= sent && (afterwards > 0 || tr.had("", c.at, c.at.Add(aftermath)))
		}},
		{`^\d+ of \d+ writes failed within`, checkedByCounts},
	}
}

// regainedContact checks that a fault separated the members for about as long as c says, and no longer does.
func (tr *truth) regainedContact(c claim) bool {
	lostAt := c.at.Add(-c.duration(2))
	return everyPeer(c.groups[1], func(peer string) bool {
		separated := func(member string) bool {
			return tr.had(member, lostAt.Add(-aftermath), lostAt.Add(detection), separating...)
		}
		isApart := tr.stillHas(c, c.member, Killed, Paused, Isolated) || tr.stillHas(c, peer, Killed, Paused, Isolated)
		return (separated(c.member) || separated(peer)) && !isApart
	})
}

// checkLines fails for each line of the timeline that is false, or that no rule can check.
func (tr *truth) checkLines() {
	_, text := tr.tidalctl("events", "--limit", "1000", "--since", tr.since.UTC().Format(time.RFC3339))
	tr.note("the timeline:\n%s", text)

	rules := tr.rules()
	for line := range strings.Lines(text) {
		row := timelineRow.FindStringSubmatch(strings.TrimRight(line, " \n"))
		if row == nil {
			continue
		}

		members := memberName.FindAllString(row[2], -1)
		if len(members) == 0 {
			members = []string{""}
		}
		for _, member := range members {
			if !holdsFor(rules, claim{at: tr.timeOf(row[1]), member: member}, row[4]) {
				tr.t.Errorf("not true of %s: %s", cmp.Or(member, "the cluster"), line)
			}
		}
	}

	tr.checkOmissions(text)
}

func holdsFor(rules []rule, c claim, text string) bool {
	for _, r := range rules {
		c.groups = regexp.MustCompile(r.pattern).FindStringSubmatch(text)
		if c.groups != nil {
			return r.holds(c)
		}
	}
	return false
}

// timeOf returns the middle of the second that a time of day names, on or after the day on which the client began.
func (tr *truth) timeOf(clock string) time.Time {
	parsed, err := time.Parse(time.TimeOnly, clock)
	if err != nil {
		tr.t.Fatal(err)
	}

	year, month, day := tr.since.UTC().Date()
	at := time.Date(year, month, day, parsed.Hour(), parsed.Minute(), parsed.Second(), 5e8, time.UTC)
	if tr.since.Sub(at) > time.Hour {
		at = at.AddDate(0, 0, 1)
	}
	return at
}

// checkOmissions fails if the timeline lacks a transfer, or says that there was no outage although most writes failed.
func (tr *truth) checkOmissions(text string) {
	for _, p := range tr.promotions {
		if p.isConfirmed && !p.ledBefore && !strings.Contains(text, "as requested") {
			tr.t.Errorf("no line gives the promotion of %s as the reason for its term", p.member)
		}
	}

	const window = 10 * time.Second
	for from := tr.since; from.Before(time.Now()) && strings.Contains(text, "No outages"); from = from.Add(time.Second) {
		var acknowledged, rejected int
		for _, a := range tr.attempts {
			switch inWindow := a.sent.After(from) && a.sent.Sub(from) < window; {
			case inWindow && a.succeeded():
				acknowledged++
			case inWindow && a.wasRejected():
				rejected++
			}
		}

		// A leader that serves its own clients is no outage, however many isolated members reject theirs.
		if rejected > 5*acknowledged+5 && acknowledged < 20 {
			tr.t.Errorf("no outage, although %d writes failed and %d succeeded after %s", rejected, acknowledged, from.UTC().Format(time.TimeOnly))
			return
		}
	}

	if total := regexp.MustCompile(`; (?:at least )?(\d+) writes? failed\.`).FindStringSubmatch(text); total != nil {
		shown, _ := strconv.Atoi(total[1])
		if recorded := tr.recordedFailures(); shown != recorded {
			tr.t.Errorf("the summary has %d failed writes, and the members recorded %d", shown, recorded)
		}
	}
}

// periods returns the last count of each period of failed writes since the client began, by member.
func (tr *truth) periods() map[string][]journal.WritesFailed {
	all := map[string][]journal.WritesFailed{}
	for _, e := range tr.events() {
		f, ok := journal.Decode(e.Event).(journal.WritesFailed)
		if ok && f.StartedAt.After(tr.since) {
			others := slices.DeleteFunc(all[e.Member], func(old journal.WritesFailed) bool { return old.StartedAt.Equal(f.StartedAt) })
			all[e.Member] = append(others, f)
		}
	}
	return all
}

func (tr *truth) recordedFailures() (total int) {
	for _, periods := range tr.periods() {
		for _, f := range periods {
			total += int(f.Failed)
		}
	}
	return total
}

// checkCounts compares each member's counts of failed writes with the client's. A member that is killed loses its latest
// counts, and one that is frozen receives writes after the client has given up, so only the others must agree exactly.
func (tr *truth) checkCounts() {
	periods := tr.periods()
	for _, m := range tr.machines {
		var failed, recorded int
		for _, a := range tr.attempts {
			if a.member == m.name && !a.succeeded() {
				failed++
			}
		}

		for _, f := range periods[m.name] {
			recorded += int(f.Failed)
			tr.checkTotal(m, f)
		}

		mayLose := tr.had(m.name, tr.since, time.Now(), Killed, Paused)
		if recorded > failed || recorded < failed && !mayLose {
			tr.t.Errorf("%s has recorded %d failed writes, and the client saw %d", m.name, recorded, failed)
		}
	}
}

// checkTotal checks that f counts no more successful writes than the client saw in its period, and none fewer than it
// saw between the period's first and last failure.
func (tr *truth) checkTotal(m *machine, f journal.WritesFailed) {
	const slack = 100 * time.Millisecond
	end := f.StartedAt.Add(time.Duration(f.DurationMS) * time.Millisecond)

	var least, most uint64
	for _, a := range tr.attempts {
		if a.member != m.name || !a.succeeded() || a.ended.Before(f.StartedAt) || a.ended.After(end.Add(slack)) {
			continue
		}
		most++
		if a.ended.After(f.StartedAt.Add(requestLimit+slack)) && a.ended.Before(end.Add(-slack)) {
			least++
		}
	}

	if succeeded := f.Writes - f.Failed; succeeded < least || succeeded > most {
		tr.t.Errorf("%s counts %d successful writes in %+v, and the client saw %d to %d", m.name, succeeded, f, least, most)
	}
}

package progress

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	// A condition must last this long to count as an incident. Link conditions need longer, because members
	// detect a peer's failure a few seconds apart, and in the meantime its links look like the other members'
	// fault too.
	troubleAfter = time.Second
	linksAfter   = 5 * time.Second
	// The leader waits slightly longer, so that a lagging follower can diagnose the cause first.
	lateAfter = linksAfter + time.Second

	// An incident ends once the member has been healthy for firstCalm. As in BGP flap damping, that time
	// doubles with each incident in the last hour, so a flapping member produces only a few events.
	firstCalm     = 3 * time.Second
	mostCalm      = 15 * time.Minute
	dampingWindow = time.Hour

	// mostPeers is the maximum number of peers listed in an incident.
	mostPeers = 6
)

// Change is a change in a member's condition during one boot.
type Change struct {
	api.Trouble
	Member ident.MemberID
	Boot   uint64
	// ByPeer is set if a peer observed the change, and the affected member does not report it.
	ByPeer bool
}

// symptom returns the local member's most serious problem. Its Condition is empty if the member is healthy.
func (j *Judgement) symptom(diskFull bool) api.Trouble {
	self, own := j.members[j.self], j.Own()
	atStage := api.Trouble{Condition: own.Condition, Stage: own.Stage, TookMS: own.Of(own.Stage).LongestMS()}
	unwell := own.Condition != api.ConditionWell && !j.Measured(j.self).CatchUp.Explains(own)

	// Injected faults have their own events.
	var links forecast.Links
	if j.Blamed() && !j.Measured(j.self).Drilled {
		links = j.links.Of(self.ID)
	}
	peers := links.Peers(self.ID)
	peers = peers[:min(len(peers), mostPeers)]

	// Lag only counts for voters: every joining member lags while it catches up, and writes never wait for a
	// non-voter.
	leaders := j.leadersReport()
	behind := leaders != nil && slices.Contains(leaders.Behind, self.ID)
	switch {
	case diskFull:
		return api.Trouble{Condition: api.TroubleDiskFull}
	case unwell && (own.Stage == api.StageSync || own.Stage == api.StageApply):
		return atStage
	case own.Relapses > 0:
		return api.Trouble{Condition: api.TroubleUnsteady, Peers: peers}
	case len(peers) > 0:
		return api.Trouble{Condition: api.TroubleLinks, Peers: peers}
	case behind && self.Voter:
		return api.Trouble{Condition: api.TroubleBehind}
	case unwell && self.Voter:
		return atStage
	case own.Full:
		return api.Trouble{Condition: api.TroubleNoClients}
	}
	return api.Trouble{}
}

// symptomOf returns a problem with peer id that the peer cannot detect itself. known is false if the peer is
// unhealthy but other events already report that. REQUIRES: m.mu held.
func (m *Monitor) symptomOf(j *Judgement, id ident.MemberID, p *peerRecord) (_ api.Trouble, known bool) {
	follower, progress := j.members[id], j.Of(id)
	connected := m.measuresLinks() && m.opts.Probes.Streams(id).Open
	drilled := m.drilled() || follower.Measured.Drilled
	told := follower.Measured.Trouble != nil && !follower.Measured.Trouble.Over

	late := follower.Voter && progress.Condition != api.ConditionWell && progress.Stage == api.StageReplicate
	reportsLag := j.members[j.self].Leader && !drilled && !told
	wasSilent := !p.unnoticed.began.IsZero() && p.unnoticed.latest.Condition == api.TroubleSilent

	switch {
	case follower.Silent && !drilled && (connected || wasSilent && p.unnoticed.present):
		return api.Trouble{Condition: api.TroubleSilent, TookMS: milliseconds(time.Since(p.reportedAt))}, true
	case wasSilent && !connected: // A link that heals may deliver the last reports of a process that has since died.
		return api.Trouble{}, false
	case follower.Silent || told && !wasSilent:
		return api.Trouble{}, false
	case late && reportsLag && follower.fillsLinks():
		return api.Trouble{Condition: api.TroubleBehind}, true
	case late && reportsLag:
		// On a congested link, the reports that would show the follower its own lag are queued behind the
		// entries.
		return api.Trouble{Condition: progress.Condition, Stage: progress.Stage, TookMS: progress.Replicate.LongestMS()}, true
	case late && !wasSilent: // A former leader leaves the report to its successor, but the lag is not over.
		return api.Trouble{}, false
	}
	return api.Trouble{}, true
}

// troubles debounces a member's symptoms into the few incident events that are worth recording. It is not
// safe for concurrent use.
type troubles struct {
	latest api.Trouble // the last change

	ofFollower bool // whether the symptoms are a peer's

	// The symptom in the last round, and when it began.
	symptom string
	since   time.Time

	// The current incident. began is zero if there is none.
	began, last time.Time
	recorded    []api.Trouble
	times       int
	present     bool // whether it was active in the last round

	ended []time.Time // end times of recent incidents

	// The leader in the last round (0 for none), and when that last changed.
	leader      ident.MemberID
	leaderSince time.Time
	// blindAt is the last round in which the reports could not have shown the current incident.
	blindAt time.Time
	// cleared is set once the reports have shown that the current incident is over. Flap damping may still delay its end.
	cleared bool
}

// follow records the current round's leader, and what the round's reports can show.
func (t *troubles) follow(now time.Time, leader ident.MemberID, e evidence) {
	isHidden := func(r api.Trouble) bool { return !e.covers(r) }
	if slices.ContainsFunc(t.recorded, isHidden) {
		t.missReports(now)
	}

	if leader != t.leader {
		t.leader = leader
		t.leaderSince = now
	}
}

// missReports records that the current round shows nothing about the incident.
func (t *troubles) missReports(now time.Time) {
	if !t.cleared {
		t.blindAt = now
	}
}

// awaitsMeasures reports whether it is too early to declare an incident over, because the member may only look
// healthy for lack of measurements. Network latencies are measured against the leader, so they start afresh when
// the leader changes.
func (t *troubles) awaitsMeasures(now time.Time) bool {
	hasNewLeader := now.Sub(t.leaderSince) < window*time.Second
	return now.Sub(t.blindAt) < firstCalm || hasNewLeader && slices.ContainsFunc(t.recorded, isOverNetwork)
}

// observe records the current round's symptom s, and reports whether t.latest changed.
func (t *troubles) observe(now time.Time, s api.Trouble) (changed bool) {
	// A member stays on probation for a minute after flapping, which must not hide that its disk has space again.
	isDiskFull := func(r api.Trouble) bool { return r.Condition == api.TroubleDiskFull }
	if s.Condition == api.TroubleUnsteady && slices.ContainsFunc(t.recorded, isDiskFull) {
		s = api.Trouble{}
	}

	if kind := s.Condition + s.Stage; kind != t.symptom {
		t.symptom, t.since = kind, now
	}

	wait := troubleAfter
	if s.Condition == api.TroubleLinks || s.Condition == api.TroubleBehind {
		wait = linksAfter
	}
	if t.ofFollower && s.Stage == api.StageReplicate {
		wait = lateAfter
	}

	// A change from one symptom to another does not interrupt the incident.
	counts := s.Condition != "" && now.Sub(t.since) >= wait
	if !counts {
		t.present = t.present && s.Condition != ""
		return !t.present && t.end(now)
	}

	if t.began.IsZero() {
		t.began = t.since
		if s.Condition == api.ConditionStuck || s.Condition == api.TroubleSilent { // These are only detected after several seconds.
			t.began = now.Add(-time.Duration(s.TookMS) * time.Millisecond)
		}
	}
	if !t.present {
		t.times++
	}
	t.present, t.last = true, now
	t.cleared = false

	known := func(r api.Trouble) bool { return r.Condition == s.Condition && r.Stage == s.Stage }
	if slices.ContainsFunc(t.recorded, known) {
		return false
	}

	s.Number = t.latest.Number + 1
	t.recorded, t.latest = append(t.recorded, s), s
	return true
}

// end closes the current incident if the member has been healthy for long enough, and reports whether it did.
func (t *troubles) end(now time.Time) bool {
	t.ended = slices.DeleteFunc(t.ended, func(at time.Time) bool { return now.Sub(at) > dampingWindow })
	calm := now.Sub(t.last)
	if t.began.IsZero() || calm < firstCalm {
		return false
	}

	t.cleared = t.cleared || !t.awaitsMeasures(now)
	if !t.cleared || calm < min(firstCalm<<len(t.ended), mostCalm) {
		return false
	}
	t.close(now)
	return true
}

// close ends the current incident.
func (t *troubles) close(now time.Time) {
	// Being slow and then stuck at the same stage counts as one problem.
	worst := slices.MinFunc(t.recorded, func(a, b api.Trouble) int { return gravity(a) - gravity(b) })
	isOther := func(r api.Trouble) bool { return cmp.Or(r.Stage, r.Condition) != cmp.Or(worst.Stage, worst.Condition) }

	// Nothing shows that the member was healthy while its reports were missing.
	healthySince := t.last
	if t.blindAt.After(t.last) {
		healthySince = t.blindAt
	}

	t.latest = api.Trouble{
		Number: t.latest.Number + 1, Condition: worst.Condition, Stage: worst.Stage,
		Over: true, DurationMS: t.last.Sub(t.began).Milliseconds(), Times: t.times,
		Several: slices.ContainsFunc(t.recorded, isOther), CalmMS: now.Sub(healthySince).Milliseconds(),
	}
	t.ended = append(t.ended, now)
	t.began, t.recorded, t.times = time.Time{}, nil, 0
}

// flush closes the current incident without waiting, if its symptoms are gone. It reports whether it did.
func (t *troubles) flush(now time.Time) bool {
	isOver := !t.began.IsZero() && t.symptom == "" && (t.cleared || !t.awaitsMeasures(now))
	if isOver {
		t.close(now)
	}
	return isOver
}

// gravity returns the severity rank of t's condition, where 0 is the worst.
func gravity(t api.Trouble) int {
	return slices.Index([]string{
		api.TroubleDiskFull, api.ConditionStuck, api.TroubleSilent, api.TroubleUnsteady, api.TroubleLinks, api.ConditionSlow,
		api.TroubleBehind, api.TroubleNoClients,
	}, t.Condition)
}

// noteTrouble passes the condition changes in j to Options.Record.
func (m *Monitor) noteTrouble(j *Judgement) {
	if m.opts.Record == nil {
		return
	}

	for _, c := range m.changes(j, m.opts.DiskFull()) {
		m.opts.Record(c)
	}
}

// Flush records the ends of the incidents that flap damping is still holding back. The member calls it as it shuts
// down, because the next process knows nothing about them.
func (m *Monitor) Flush() {
	if m.opts.Record == nil {
		return
	}

	var changes []Change
	now := time.Now()

	m.mu.Lock()
	if m.troubles.flush(now) {
		changes = append(changes, Change{Trouble: m.troubles.latest, Member: m.Judged().self, Boot: m.opts.Boot})
	}
	for id, p := range m.peers {
		if p.unnoticed.flush(now) {
			changes = append(changes, Change{Trouble: p.unnoticed.latest, Member: id, Boot: p.boot, ByPeer: true})
		}
	}
	m.mu.Unlock()

	for _, c := range changes {
		m.opts.Record(c)
	}
}

// changes returns any change in this member's condition, and the changes that its peers cannot detect
// themselves.
func (m *Monitor) changes(j *Judgement, diskFull bool) (changes []Change) {
	m.mu.Lock()
	defer m.mu.Unlock()

	leader := j.leader()
	now := time.Now()
	m.troubles.follow(now, leader, j.evidenceOn(j.self))
	if m.troubles.observe(now, j.symptom(diskFull)) {
		changes = append(changes, Change{Trouble: m.troubles.latest, Member: j.self, Boot: m.opts.Boot})
	}

	// Without a leader, the voters watch each other, or no event would show which of them stopped the writes.
	self := j.members[j.self]
	leaderless := leader == 0

	for _, id := range j.order {
		p, other := m.peers[id], j.members[id]
		if p == nil || other.Measured == nil {
			continue
		}

		// Keep tracking an open incident until it ends, even if the leader changes.
		watches := self.Leader || leaderless && self.Voter && other.Voter
		if !watches && p.unnoticed.began.IsZero() {
			p.unnoticed.symptom = ""
			continue
		}

		p.unnoticed.ofFollower = true
		p.unnoticed.follow(now, leader, j.evidenceOn(id))
		symptom, known := m.symptomOf(j, id, p)
		if !known {
			p.unnoticed.since = now
			p.unnoticed.missReports(now)
		} else if p.unnoticed.observe(now, symptom) {
			changes = append(changes, Change{Trouble: p.unnoticed.latest, Member: id, Boot: p.boot, ByPeer: true})
		}
	}
	return changes
}

// newTrouble reports whether now contains a condition change that happened after the report before. It
// returns false for a peer's first report, whose incident may be days old.
func newTrouble(before, now *api.Measurements) bool {
	if before == nil || now == nil || now.Trouble == nil || now.Boot < before.Boot {
		return false
	}
	return now.Boot > before.Boot || before.Trouble == nil || now.Trouble.Number > before.Trouble.Number
}

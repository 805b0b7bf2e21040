package progress

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/ident"
)

const (
	// A condition counts once it has lasted this long. When a peer fails, the members notice that a few seconds apart, and until then
	// its links look like a fault of the others too.
	troubleAfter = time.Second
	linksAfter   = 5 * time.Second
	// The leader leaves a late follower the time to find the cause by itself.
	lateAfter = linksAfter + time.Second

	// A trouble has ended once the member has been well for firstCalm. That time doubles with each trouble of the last hour, as in the
	// flap damping of BGP, so the troubles of a member that flaps run together into a few events.
	firstCalm     = 3 * time.Second
	mostCalm      = 15 * time.Minute
	dampingWindow = time.Hour

	// mostPeers bounds the members that a trouble names.
	mostPeers = 6
)

// Change is a change of the condition of a member, in one of its boots.
type Change struct {
	api.Trouble
	Member ident.MemberID
	Boot   uint64
	// ByPeer is set if this member has seen what that one has not, and does not report.
	ByPeer bool
}

// symptom returns what is most wrong with the member that has judged. Its Condition is empty if nothing is.
func (j *Judgement) symptom(diskFull bool) api.Trouble {
	self, own := j.members[j.self], j.Own()
	atStage := api.Trouble{Condition: own.Condition, Stage: own.Stage, TookMS: own.Of(own.Stage).LongestMS()}
	unwell := own.Condition != api.ConditionWell

	// The fault of a drill has its own events.
	var links forecast.Links
	if j.Blamed() && !j.Measured(j.self).Drilled {
		links = j.links.Of(self.ID)
	}
	peers := links.Peers(self.ID)
	peers = peers[:min(len(peers), mostPeers)]

	// Any member is late while it catches up, and no write waits for one that has no vote.
	behind := slices.ContainsFunc(j.order, func(id ident.MemberID) bool { return slices.Contains(j.Measured(id).Behind, self.ID) })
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

// symptomOf returns what this member sees of another one, which cannot see that itself. known is false if the other one is not well, and
// other events say so. REQUIRES: m.mu held.
func (m *Monitor) symptomOf(j *Judgement, id ident.MemberID, p *peerRecord) (_ api.Trouble, known bool) {
	follower, progress := j.members[id], j.Of(id)
	connected := m.measuresLinks() && m.opts.Probes.Streams(id).Open
	drilled := m.drilled() || follower.Measured.Drilled
	told := follower.Measured.Trouble != nil && !follower.Measured.Trouble.Over

	late := follower.Voter && progress.Condition != api.ConditionWell && progress.Stage == api.StageReplicate
	wasSilent := !p.unnoticed.began.IsZero() && p.unnoticed.latest.Condition == api.TroubleSilent

	switch {
	case follower.Silent && !drilled && (connected || wasSilent && p.unnoticed.present):
		return api.Trouble{Condition: api.TroubleSilent, TookMS: milliseconds(time.Since(p.reportedAt))}, true
	case follower.Silent || told && !wasSilent:
		return api.Trouble{}, false
	case late && j.members[j.self].Leader && !drilled && !told:
		// On a link that is too thin, the reports that would tell a follower how late it is wait behind the entries.
		return api.Trouble{Condition: progress.Condition, Stage: progress.Stage, TookMS: progress.Replicate.LongestMS()}, true
	}
	return api.Trouble{}, true
}

// troubles turns the symptoms of a member into the few changes that are worth recording. It is not safe for concurrent use.
type troubles struct {
	latest api.Trouble // the last change

	ofFollower bool // the symptoms are those of another member

	// The symptom of the last round, and since when the member has had it.
	symptom string
	since   time.Time

	// The present trouble. began is zero if there is none.
	began, last time.Time
	recorded    []api.Trouble
	times       int
	present     bool // in the last round

	ended []time.Time // of the recent troubles

	// The leader of the last round, which is 0 if there was none, and since when.
	leader      ident.MemberID
	leaderSince time.Time
}

// follow takes the leader of a round.
func (t *troubles) follow(now time.Time, leader ident.MemberID) {
	if leader != t.leader {
		t.leader = leader
		t.leaderSince = now
	}
}

// awaitsMeasures reports whether it is too soon to say that a trouble has ended. The times over the network are those with the leader,
// so a member that has just handed over seems to be well until its links have been measured again.
func (t *troubles) awaitsMeasures(now time.Time, trouble api.Trouble) bool {
	overNetwork := trouble.Condition == api.TroubleLinks || trouble.Stage == api.StageReplicate || trouble.Stage == api.StageForward
	return overNetwork && now.Sub(t.leaderSince) < window*time.Second
}

// observe takes the symptom of a round, and reports whether latest has changed.
func (t *troubles) observe(now time.Time, s api.Trouble) (changed bool) {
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

	// One symptom that gives way to another does not interrupt the trouble.
	counts := s.Condition != "" && now.Sub(t.since) >= wait
	if !counts {
		t.present = t.present && s.Condition != ""
		return !t.present && t.end(now)
	}

	if t.began.IsZero() {
		t.began = t.since
		if s.Condition == api.ConditionStuck || s.Condition == api.TroubleSilent { // That had lasted for seconds by then.
			t.began = now.Add(-time.Duration(s.TookMS) * time.Millisecond)
		}
	}
	if !t.present {
		t.times++
	}
	t.present, t.last = true, now

	known := func(r api.Trouble) bool { return r.Condition == s.Condition && r.Stage == s.Stage }
	if slices.ContainsFunc(t.recorded, known) {
		return false
	}

	s.Number = t.latest.Number + 1
	t.recorded, t.latest = append(t.recorded, s), s
	return true
}

// end ends the present trouble if the member has been well for long enough, and reports whether it has done so.
func (t *troubles) end(now time.Time) bool {
	t.ended = slices.DeleteFunc(t.ended, func(at time.Time) bool { return now.Sub(at) > dampingWindow })
	if t.began.IsZero() || now.Sub(t.last) < min(firstCalm<<len(t.ended), mostCalm) {
		return false
	}

	worst := slices.MinFunc(t.recorded, func(a, b api.Trouble) int { return gravity(a) - gravity(b) })
	if t.awaitsMeasures(now, worst) {
		return false
	}

	t.latest = api.Trouble{
		Number: t.latest.Number + 1, Condition: worst.Condition, Stage: worst.Stage,
		Over: true, DurationMS: t.last.Sub(t.began).Milliseconds(), Times: t.times,
	}
	t.ended = append(t.ended, now)
	t.began, t.recorded, t.times = time.Time{}, nil, 0
	return true
}

// gravity orders the conditions, the worst first.
func gravity(t api.Trouble) int {
	return slices.Index([]string{
		api.TroubleDiskFull, api.ConditionStuck, api.TroubleSilent, api.TroubleUnsteady, api.TroubleLinks, api.ConditionSlow,
		api.TroubleBehind, api.TroubleNoClients,
	}, t.Condition)
}

// noteTrouble records the changes of conditions that a judgement shows.
func (m *Monitor) noteTrouble(j *Judgement) {
	if m.opts.Record == nil {
		return
	}

	for _, c := range m.changes(j, m.opts.DiskFull()) {
		m.opts.Record(c)
	}
}

// changes returns the change of this member's condition and those that other members cannot notice themselves.
func (m *Monitor) changes(j *Judgement, diskFull bool) (changes []Change) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var leader ident.MemberID
	if i := slices.IndexFunc(j.order, func(id ident.MemberID) bool { return j.members[id].Leader }); i >= 0 {
		leader = j.order[i]
	}

	now := time.Now()
	m.troubles.follow(now, leader)
	if m.troubles.observe(now, j.symptom(diskFull)) {
		changes = append(changes, Change{Trouble: m.troubles.latest, Member: j.self, Boot: m.opts.Boot})
	}

	// Without a leader, nobody else would tell which voters have stopped the writes.
	self := j.members[j.self]
	leaderless := leader == 0

	for _, id := range j.order {
		p, other := m.peers[id], j.members[id]
		if p == nil || other.Measured == nil {
			continue
		}

		// A trouble that has begun is followed to its end, whoever leads by then.
		watches := self.Leader || leaderless && self.Voter && other.Voter
		if !watches && p.unnoticed.began.IsZero() {
			p.unnoticed.symptom = ""
			continue
		}

		p.unnoticed.ofFollower = true
		symptom, known := m.symptomOf(j, id, p)
		if !known {
			p.unnoticed.since = now
		} else if p.unnoticed.observe(now, symptom) {
			changes = append(changes, Change{Trouble: p.unnoticed.latest, Member: id, Boot: p.boot, ByPeer: true})
		}
	}
	return changes
}

// newTrouble reports whether a report has a change that happened since the one before it. What a peer reports at the first contact
// may be days old.
func newTrouble(before, now *api.Measurements) bool {
	if before == nil || now == nil || now.Trouble == nil || now.Boot < before.Boot {
		return false
	}
	return now.Boot > before.Boot || before.Trouble == nil || now.Trouble.Number > before.Trouble.Number
}

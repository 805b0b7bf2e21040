package outage

import (
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	// SampleEvery is how often a leader must call Tracker.Committed while it can commit.
	SampleEvery = 200 * time.Millisecond

	// finalAfter is how long a leader must have gone without committing to report its mark as final.
	finalAfter = 3 * SampleEvery

	// currentFor is how long a peer's report counts as current.
	currentFor = 3 * reportPeriod / 2

	// quorumWait is how long a leader waits for reports from a quorum. If they do not arrive, the gap goes unrecorded.
	quorumWait = 5 * time.Second

	// announceFor is how long an outage that has ended is included in the leader's reports.
	announceFor = 10 * time.Second
)

// Instant is one moment on both of a member's clocks. Durations come from the monotonic clock alone.
type Instant struct{ Monotonic, Wall time.Time }

// Tracker holds one member's newest mark. It is safe for concurrent use.
type Tracker struct {
	started Instant

	mu         sync.Mutex
	loaded     bool // whether Load has been called
	mark       mark
	ledTerm    uint64 // the last term in which this member created a mark
	reportedAt map[ident.MemberID]time.Time

	// resumed is when this leader became able to commit after a gap, while it is waiting for reports.
	resumed     Instant
	resumedTerm uint64

	announced   *api.Outage // the last outage that this member measured
	announcedAt time.Time
	copied      map[ident.MemberID]time.Time // the start of the last outage that each peer announced
}

// NewTracker returns a Tracker for a process that starts now.
func NewTracker(now Instant) *Tracker {
	return &Tracker{started: now, reportedAt: map[ident.MemberID]time.Time{}, copied: map[ident.MemberID]time.Time{}}
}

// current returns the newest mark. REQUIRES: t.mu held.
func (t *Tracker) current(now time.Time) mark {
	m := t.mark
	if t.ownsMark() && now.Sub(m.at) >= finalAfter {
		m.Final = true
	}
	m.AgeMS = now.Sub(m.at).Milliseconds()
	return m
}

func (t *Tracker) ownsMark() bool { return t.ledTerm != 0 && t.mark.Term == t.ledTerm }

// Overdue reports whether the newest mark is old enough to indicate an outage.
func (t *Tracker) Overdue(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mark.exists() && now.Sub(t.mark.at) > api.ShortestOutage
}

// Explain attaches a cause to the gap that follows the newest mark.
func (t *Tracker) Explain(cause string, members []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mark.explain(cause, members)
}

// Committed records that this member, as the leader of term, can commit now. It returns the outage that this
// ends, or nil. isQuorum reports whether this member and the peers for which reported is true form a quorum.
//
// If the mark is Overdue, the caller must first confirm its leadership with a quorum, because a leader that was
// frozen may have been replaced in the meantime.
func (t *Tracker) Committed(now Instant, term uint64, isQuorum func(reported func(ident.MemberID) bool) bool) *api.Outage {
	t.mu.Lock()
	defer t.mu.Unlock()
	if term < t.mark.Term {
		return nil
	}

	if t.resumedTerm != term {
		t.resumed = now
		t.resumedTerm = term
	}

	// On average, commits stopped half a sample after the mark, and resumed half a sample ago.
	ended := t.current(now.Monotonic).outageUntil(t.resumed.Monotonic.Add(-SampleEvery), t.resumed.Wall)

	// In a new term, other members may hold a later mark.
	if term != t.ledTerm && (ended != nil || !t.loaded || !t.mark.exists()) {
		reported := func(id ident.MemberID) bool { return now.Monotonic.Sub(t.reportedAt[id]) <= currentFor }
		informed := t.loaded && isQuorum(reported)
		if !informed && now.Monotonic.Sub(t.resumed.Monotonic) < quorumWait {
			return nil
		}
		if !informed {
			ended = nil
		}
	}

	clock := now.Monotonic.Sub(t.started.Monotonic)
	t.mark = mark{CommitMark: api.CommitMark{Term: term, ClockMS: clock.Milliseconds()}, at: now.Monotonic}
	t.ledTerm = term
	t.resumedTerm = 0
	if ended != nil {
		t.announced = ended
		t.announcedAt = now.Monotonic
	}
	return ended
}

// SawFirstLeader records that a new member has had a leader. A new cluster's first mark takes a second or two to
// spread, and without a stand-in an outage that begins meanwhile would go unrecorded. Any real mark supersedes it.
func (t *Tracker) SawFirstLeader(now Instant) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.mark.exists() {
		t.mark = received(api.CommitMark{ClockMS: now.Wall.UnixMilli(), Indirect: true}, now.Monotonic)
	}
}

// Report returns what this member sends to its peers.
func (t *Tracker) Report(now time.Time) *api.Availability {
	t.mu.Lock()
	defer t.mu.Unlock()

	a := &api.Availability{Starting: !t.loaded}
	if t.mark.exists() {
		a.Mark = new(t.current(now).CommitMark)
	}
	if now.Sub(t.announcedAt) < announceFor {
		a.Ended = t.announced
	}
	return a
}

// Reported merges a peer's report, and returns an outage that this member has yet to record, or nil.
func (t *Tracker) Reported(now time.Time, from ident.MemberID, a api.Availability) *api.Outage {
	t.mu.Lock()
	defer t.mu.Unlock()

	if !a.Starting {
		t.reportedAt[from] = now
	}
	if a.Mark != nil {
		t.mark = merge(t.mark, received(*a.Mark, now))
	}

	if a.Ended == nil || a.Ended.StartedAt.Equal(t.copied[from]) {
		return nil
	}
	t.copied[from] = a.Ended.StartedAt
	if a.Ended.EndedAt().Before(t.started.Wall) { // The previous process may have recorded it.
		return nil
	}
	return a.Ended
}

// Stop records that this member is shutting down, which makes a mark of its own final.
func (t *Tracker) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mark.Final = t.mark.Final || t.ownsMark()
}

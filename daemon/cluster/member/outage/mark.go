// Package outage measures the periods in which a cluster cannot commit writes.
//
// Only a leader can observe that the cluster commits. While it does, it keeps advancing a high-water mark, which
// the members gossip in their reports. When a leader is able to commit and finds that the newest mark is more
// than three seconds old, the gap is an outage, whatever caused it. Any two quorums intersect, so reports from
// one quorum are enough to find the previous leader's last mark.
//
// The package is pure: it reads no clock and does no I/O.
package outage

import (
	"cmp"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// reportPeriod is the time between a member's reports. A leader that fails may have kept committing for this
	// long after it sent its last mark.
	reportPeriod = time.Second

	// indirectPenalty is how much later an indirect mark must be to supersede one that a running member holds.
	indirectPenalty = 2 * reportPeriod

	// driftDivisor allows for a leader whose clock runs up to 1 % slow.
	driftDivisor = 100
)

// mark is an api.CommitMark on the local clock. The zero value means that there is none.
type mark struct {
	api.CommitMark
	at time.Time
}

func received(m api.CommitMark, now time.Time) mark {
	return mark{CommitMark: m, at: now.Add(-time.Duration(m.AgeMS) * time.Millisecond)}
}

func (m mark) exists() bool { return !m.at.IsZero() }

// compare orders marks from oldest to newest.
func (m mark) compare(other mark) int {
	return cmp.Or(cmp.Compare(m.Term, other.Term), cmp.Compare(m.rank(), other.rank()))
}

func (m mark) rank() int64 {
	if m.Indirect {
		return m.ClockMS - indirectPenalty.Milliseconds()
	}
	return m.ClockMS
}

// merge returns the newer of two marks, with everything that either reveals about it.
func merge(own, other mark) mark {
	if !own.exists() {
		return other
	}

	older, newer := own, other
	if own.compare(other) >= 0 {
		older, newer = other, own
	}

	// A delayed report makes its mark look too recent, but never too old. As in NTP's clock filter, the estimate
	// with the least delay wins.
	if older.Term == newer.Term && !older.Indirect && !newer.Indirect {
		elapsed := time.Duration(newer.ClockMS-older.ClockMS) * time.Millisecond
		if latest := older.at.Add(elapsed + elapsed/driftDivisor); latest.Before(newer.at) {
			newer.at = latest
		}
	}

	if older.compare(newer) == 0 {
		newer.Final = newer.Final || older.Final
		newer.explain(older.Cause, older.Members)

		if older.reachesMoreVoters(newer) {
			newer.Cause = older.Cause
			newer.Members = older.Members
		}
	}
	return newer
}

// reachesMoreVoters reports whether m's cause was diagnosed on a larger side of a partition than other's. An isolated
// member blames all the others, even if they are healthy, so the larger side has the better explanation.
func (m mark) reachesMoreVoters(other mark) bool {
	if other.Cause != api.OutageNoMajority {
		return false
	}

	// Only a member that reaches a majority diagnoses hung storage. A missing leader proves nothing, because that is
	// also the first symptom of a lost majority.
	reachesMajority := m.Cause == api.OutageStorage
	missesFewer := m.Cause == api.OutageNoMajority && len(m.Members) < len(other.Members)
	return reachesMajority || missesFewer
}

// explain attaches a cause, unless m already has one that is at least as specific.
func (m *mark) explain(cause string, members []string) {
	moreDisks := cause == api.OutageStorage && m.Cause == cause && len(members) > len(m.Members)
	if moreDisks || specificity(cause) > specificity(m.Cause) {
		m.Cause = cause
		m.Members = members
	}
}

func specificity(cause string) int {
	switch cause {
	case "":
		return 0
	case api.OutageNoLeader, api.OutageReplication: // These are often symptoms of a cause that takes longer to detect.
		return 1
	}
	return 2
}

// outageUntil returns the outage from m to end, or nil if that gap is too short. wall is end on the wall clock.
func (m mark) outageUntil(end, wall time.Time) *api.Outage {
	gap := end.Sub(m.at)
	if !m.Final && !m.Indirect {
		// Erring on the short side keeps an ordinary failover from counting as an outage.
		gap -= reportPeriod
	}
	if !m.exists() || gap <= api.ShortestOutage {
		return nil
	}

	o := &api.Outage{
		StartedAt:  wall.Add(-gap).UTC().Truncate(time.Millisecond),
		DurationMS: gap.Milliseconds(),
		UpperBound: m.Indirect && !m.Final,
		Cause:      m.Cause,
		Members:    append([]string{}, m.Members...),
	}
	if m.Indirect && o.Cause == "" {
		o.Cause = api.OutageRestart
	}
	return o
}

// Ongoing returns the outage since the newest of marks, or nil if there is none.
func Ongoing(marks []api.CommitMark, now time.Time) *api.Outage {
	var newest mark
	for _, m := range marks {
		newest = merge(newest, received(m, now))
	}
	return newest.outageUntil(now, now)
}

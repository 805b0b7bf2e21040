package viewmodel

import (
	"slices"
	"time"
)

const (
	// shortestOutage is the threshold for reporting an outage. It is longer than a normal election, and
	// matches the members' own threshold.
	shortestOutage = 3 * time.Second

	// noticeTime is how long a member may take to notice that it has no leader, or to record that.
	noticeTime = 5 * time.Second
)

// gap is a period during which one member accepted no writes.
type gap struct {
	member     string
	start, end time.Time // end is zero while the gap lasts
	key        string    // key of the report that opened the gap

	// restart is set if the gap opens at process startup, so its true start is unknown.
	restart bool

	// The remaining fields come from outage events, which earlier versions do not record.
	recorded bool
	cause    string
	away     []string
	atMost   time.Duration
}

func (g *gap) lasts() bool { return g.end.IsZero() }

// diskFull reports whether the gap was recorded by a leader that had no disk space for writes.
func (g *gap) diskFull() bool { return g.cause == "disk_full" }

// memberGaps finds the gaps in the reports of one member.
type memberGaps struct {
	open   *gap
	closed []*gap
}

// take processes the member's next report.
func (m *memberGaps) take(r *report) {
	switch r.Kind {
	case "started":
		if m.open != nil && m.open.diskFull() {
			m.close(r.At)
		}
		if r.fields.Boot > 1 && (m.open == nil || !m.open.recorded) {
			m.open = &gap{member: r.Member, start: r.At, key: r.key(), restart: true}
		}
	case "leader_lost":
		m.begin(r, r.At)
	case "leader_elected":
		m.findLeader(r)
	case "outage_begun":
		m.begin(r, r.At.Add(-r.duration()))
		m.open.recorded = true
		m.open.cause = r.fields.Cause
		m.open.away = r.fields.Away
	case "outage_ended":
		m.end(r)
	case "stopping", "removed", "quarantined":
		if m.open != nil && !m.open.recorded { // The member does not wait for a leader.
			m.open = nil
		}
	}
}

func (m *memberGaps) begin(r *report, at time.Time) {
	if m.open == nil {
		m.open = &gap{member: r.Member, start: at, key: r.key()}
	}
}

func (m *memberGaps) close(at time.Time) {
	m.open.end = at
	m.closed = append(m.closed, m.open)
	m.open = nil
}

// findLeader ends the open gap, and drops it if it was only an election.
func (m *memberGaps) findLeader(r *report) {
	if m.open == nil || m.open.diskFull() {
		return
	}

	long := m.open.recorded || r.At.Sub(m.open.start) >= shortestOutage
	electedAtStart := m.open.restart && !r.fields.Earlier
	if long || electedAtStart {
		m.close(r.At)
	}
	m.open = nil
}

// end handles an outage_ended report. It is recorded shortly after the election, which has usually closed the
// gap already.
func (m *memberGaps) end(r *report) {
	justClosed := len(m.closed) > 0 && r.At.Sub(m.closed[len(m.closed)-1].end) < noticeTime
	fullDisk := m.open != nil && m.open.diskFull()
	if fullDisk || !justClosed {
		if m.open == nil { // The earlier reports are no longer kept.
			m.begin(r, r.At.Add(-r.duration()))
			m.open.cause = r.fields.Cause
			m.open.restart = r.fields.Cause == "restart"
			m.open.recorded = !m.open.restart
		}
		m.close(r.At)
	}
	m.closed[len(m.closed)-1].atMost = time.Duration(r.fields.AtMost) * time.Millisecond
}

// gaps returns all members' gaps, sorted by start time. now, which may be zero, is used to detect ongoing
// gaps on members that do not record outages.
func (j journal) gaps(now time.Time) []*gap {
	var members []*memberGaps
	byName := map[string]*memberGaps{}
	for i := range j {
		m := byName[j[i].Member]
		if m == nil {
			m = &memberGaps{}
			byName[j[i].Member] = m
			members = append(members, m)
		}
		m.take(&j[i])
	}

	var gaps []*gap
	for _, m := range members {
		gaps = append(gaps, m.closed...)
		if m.open == nil {
			continue
		}

		overdue := !m.open.restart && now.Sub(m.open.start) >= noticeTime
		if m.open.recorded || overdue {
			gaps = append(gaps, m.open)
		}
	}
	slices.SortStableFunc(gaps, func(a, b *gap) int { return a.start.Compare(b.start) })
	return gaps
}

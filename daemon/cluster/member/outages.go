package member

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

const (
	// outageAfter is longer than an ordinary election, which has its own events.
	outageAfter = 3 * time.Second

	// outageEvery matches the health monitor's period, so that an idle process wakes once for both.
	outageEvery = 500 * time.Millisecond
)

// obstacle is the reason why a member cannot accept writes. Its cause is empty if it can.
type obstacle struct {
	cause string
	away  []string // unreachable voters
}

// outages turns a member's observations into events for the start and end of each write outage. It is safe
// for concurrent use.
type outages struct {
	sawElection atomic.Bool // whether this member saw the latest leader being elected

	mu sync.Mutex

	// restartedAt is when the process started, if it found existing data. It is reset to zero once the
	// process has a leader.
	restartedAt time.Time

	since time.Time // start of the current outage, or zero
	cause string    // the cause in its start event; empty if none was recorded
}

// closed records that the replica is closed. Other events cover that, so this time does not count towards a
// new outage.
func (o *outages) closed() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cause == "" {
		o.since = time.Time{}
	}
}

// blocked records that the member cannot accept writes. It returns the start event once the outage has lasted
// long enough, and otherwise nil.
func (o *outages) blocked(now time.Time, why obstacle) journal.Fact {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.since.IsZero() {
		o.since = now
	}
	lasted := now.Sub(o.since)
	if o.cause != "" || lasted < outageAfter {
		return nil
	}

	o.cause = why.cause
	if !o.restartedAt.IsZero() {
		lasted = now.Sub(o.restartedAt)
	}
	return journal.OutageBegun{Cause: why.cause, Away: why.away, DurationMS: lasted.Milliseconds()}
}

// cleared records that the member can accept writes, and returns the outage's end event, or nil. elected is
// whether the member has just seen its leader being elected. lastEntry is the stamp of the last entry from
// before the restart, or 0.
func (o *outages) cleared(now time.Time, elected bool, lastEntry ident.Stamp) journal.Fact {
	o.mu.Lock()
	defer o.mu.Unlock()

	since := o.since
	cause := o.cause
	restartedAt := o.restartedAt
	o.since = time.Time{}
	o.cause = ""
	o.restartedAt = time.Time{}

	// If all members were down, none of them recorded the start of the outage. An election right after
	// startup is the only evidence of it.
	if !restartedAt.IsZero() && (cause != "" || elected) {
		ended := journal.OutageEnded{Cause: journal.CauseRestart, DurationMS: now.Sub(restartedAt).Milliseconds()}
		if lastEntry != 0 {
			ended.AtMostMS = max(ended.DurationMS, now.UnixMilli()-lastEntry.Millis())
		}
		return ended
	}

	if cause == "" {
		return nil
	}
	return journal.OutageEnded{Cause: cause, DurationMS: now.Sub(since).Milliseconds()}
}

// watchOutages records this member's write outages until ctx is cancelled.
func (m *Member) watchOutages(ctx context.Context) {
	for range m.opts.Beat.Ticks(ctx, outageEvery) {
		m.noteOutage()
	}
}

// noteOutage checks whether this member can accept writes, and records an event if an outage has started or
// ended.
func (m *Member) noteOutage() {
	r := m.Participating()
	if r == nil {
		m.outages.closed()
		return
	}
	status := r.Status()

	var why obstacle
	switch leader := status.Leader; {
	case leader == 0:
		why = m.withoutLeader()
	case leader == m.opts.Dir.Member().ID && r.LacksRoom():
		why = obstacle{cause: journal.CauseDiskFull, away: []string{}}
	}

	var f journal.Fact
	if why.cause == "" {
		f = m.outages.cleared(m.opts.Now(), m.outages.sawElection.Load(), status.StampAtOpen)
	} else {
		f = m.outages.blocked(m.opts.Now(), why)
	}
	if f != nil {
		m.opts.Journal.Add(f)
	}
}

// withoutLeader diagnoses why this member has no leader: it lists the unreachable voters, and checks whether
// the rest form a quorum.
func (m *Member) withoutLeader() obstacle {
	present := append(m.handler.connected.all(), m.opts.Dir.Member().ID)

	why := obstacle{cause: journal.CauseNoLeader, away: []string{}}
	voters := 0
	for _, x := range m.Roster().Members {
		if x.Role != membership.RoleVoter {
			continue
		}
		voters++
		if !slices.Contains(present, x.ID) {
			why.away = append(why.away, x.Name)
		}
	}

	if len(why.away) > 0 && voters-len(why.away) <= voters/2 {
		why.cause = journal.CauseNoMajority
	}
	return why
}

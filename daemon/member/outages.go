package member

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/journal"
	"github.com/tidaldb/tidal/daemon/membership"
)

const (
	// outageAfter is longer than an ordinary election, which has its own events.
	outageAfter = 3 * time.Second

	// outageEvery is the period of the monitor too, so an idle process wakes once for both.
	outageEvery = 500 * time.Millisecond
)

// obstacle is why a member takes no writes. Its cause is empty if the member does take them.
type obstacle struct {
	cause string
	away  []string // the voters to which the member has no connection
}

// outages turns what a member observes into the beginning and the end of each time in which it took no writes. It is safe for
// concurrent use.
type outages struct {
	sawElection atomic.Bool // of the latest leader

	mu sync.Mutex

	// restartedAt is the start of a process that has data from an earlier one. It is zero once that process has had a leader.
	restartedAt time.Time

	since time.Time // zero: the member takes writes
	cause string    // with which the beginning was recorded; empty: it was not
}

// closed notes that the member has no replica. Other events explain that, so the time does not count towards a new outage.
func (o *outages) closed() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cause == "" {
		o.since = time.Time{}
	}
}

// blocked notes that the member takes no writes now. It returns the event for that once it has lasted long enough, and otherwise nil.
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

// cleared notes that the member takes writes now, and returns the event for the end of an outage, or nil. elected is set if the
// member has just seen its leader being elected. lastEntry is the stamp of the last entry from before the start, or 0.
func (o *outages) cleared(now time.Time, elected bool, lastEntry ident.Stamp) journal.Fact {
	o.mu.Lock()
	defer o.mu.Unlock()

	since := o.since
	cause := o.cause
	restartedAt := o.restartedAt
	o.since = time.Time{}
	o.cause = ""
	o.restartedAt = time.Time{}

	// If all members were down, none has recorded a beginning. The election right after their start is the only sign of the outage.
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

// watchOutages records the outages of this member until ctx ends.
func (m *Member) watchOutages(ctx context.Context) {
	for range m.opts.Beat.Ticks(ctx, outageEvery) {
		m.noteOutage()
	}
}

// noteOutage records the beginning or the end of an outage, if one is due.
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

// withoutLeader returns the obstacle of a member that has no leader.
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

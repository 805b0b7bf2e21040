package eventhub

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// staleAfter is how long data may go unconfirmed before responses are marked as stale. It is longer than an
// election.
const staleAfter = 5 * time.Second

// inFlight is how many entries a member that has just found its leader may lack without being stale. It
// allows for writes in flight.
const inFlight = 100

// Contact describes a member's last contact with the leader.
type Contact struct {
	At      time.Time // time of the leader's last message (now, on the leader), or zero
	Last    uint64    // log index that the leader had then
	Applied uint64    // log index that this member has applied
}

// age tracks how stale a member's state may be.
type age struct {
	sync.Mutex
	current time.Time // the member has applied all that the leader had at this time
	goal    Contact   // once goal.Last is applied, current advances to goal.At

	// These fields describe the MySQL source, which only the leader reads.
	asked   time.Time // when the leader last reported on it
	read    time.Time // when the leader was last known to keep up
	keepsUp bool
	failure string
}

// contact records c. Under steady writes a member is never fully caught up, so its staleness is measured
// against an earlier contact.
func (a *age) contact(c Contact) {
	for _, reached := range []Contact{a.goal, c} {
		if c.Applied >= reached.Last && reached.At.After(a.current) {
			a.current = reached.At
		}
	}
	if c.Applied >= a.goal.Last || c.Last < a.goal.Last { // a new leader may have a shorter log
		a.goal = c
	}
}

// source records the leader's report on the MySQL source from the cluster status s.
func (a *age) source(s api.Status, now time.Time) {
	for _, r := range s.Regions {
		if s.Leader == nil || r.Name != *s.Leader || r.Version == nil { // only a member that responds has a version
			continue
		}
		var overdue time.Duration
		failure := ""
		switch {
		case r.Upkeep == nil: // The leader has reported nothing that could be stale.
		case r.Upkeep.HubSource == nil:
			failure = "the leader is not configured for it"
		case r.Upkeep.HubSource.OverdueMS == nil: // it has just been elected
			return
		default:
			overdue, failure = time.Duration(*r.Upkeep.HubSource.OverdueMS)*time.Millisecond, r.Upkeep.HubSource.Error
		}
		// A new leader measures the delay from its election, so only a successful poll can clear the
		// staleness.
		a.asked, a.failure = now, failure
		a.keepsUp = failure == "" && (overdue == 0 || a.keepsUp && overdue <= staleAfter)
		if a.keepsUp {
			a.read = now.Add(-overdue)
		}
	}
}

// watchAge keeps the staleness up to date until ctx ends. It runs separately from Tick, whose writes block
// when the member is cut off.
func (h *Hub) watchAge(ctx context.Context) {
	for {
		h.Stale()
		if h.opts.Source {
			s := h.opts.Self.Status(ctx)
			h.age.Lock()
			h.age.source(s, h.opts.Now())
			h.age.Unlock()
		}
		if !beat.Sleep(ctx, watchEvery) {
			return
		}
	}
}

// Stale returns why this member's state may be out of date, or nil if it is current.
func (h *Hub) Stale() *api.FleetStale {
	if h.opts.Contact == nil {
		return nil
	}
	c, now, a := h.opts.Contact(), h.opts.Now(), &h.age
	a.Lock()
	defer a.Unlock()
	a.contact(c)
	stale := func(cause string, since time.Time, detail string) *api.FleetStale {
		if h.opts.Source && a.read.Before(since) {
			since = a.read
		}
		s := &api.FleetStale{Cause: cause, Detail: detail}
		if !since.IsZero() {
			s.Since = new(since.UTC().Truncate(time.Millisecond))
		}
		return s
	}
	switch {
	case now.Sub(c.At) > staleAfter && now.Sub(a.current) > staleAfter:
		return stale(api.StaleMember, a.current, "this member of the hub has no contact with a leader")
	case now.Sub(a.current) > staleAfter && (now.Sub(a.goal.At) > staleAfter || c.Last > c.Applied+inFlight):
		return stale(api.StaleMember, a.current, "this member of the hub is catching up with the leader")
	case !h.opts.Source:
		return nil
	case now.Sub(a.asked) > staleAfter:
		return stale(api.StaleMember, a.read, "this member of the hub does not know whether the leader reads MySQL")
	case !a.keepsUp:
		return stale(api.StaleSource, a.read, "the hub cannot read MySQL: "+cmp.Or(a.failure, "a poll is overdue"))
	}
	return nil
}

package reconfig

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3/tracker"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// sizeEvery is how often the log behind a learner is measured.
const sizeEvery = time.Second

// observer builds the view on which the leader bases its decisions, from what it has seen of the members over time.
type observer struct {
	opts     *Options
	approved *approvals
	pending  *prometheus.GaugeVec            // by member
	known    atomic.Pointer[membership.View] // newest; nil: this member does not lead

	// Only Reconcile uses the rest.
	seen  map[ident.MemberID]sighting
	shown map[string]uint64 // what the metric says of learners, by name
}

// sighting is what a leader has seen of a member over time.
type sighting struct {
	since  time.Time
	pace   membership.Pace
	bytes  uint64
	sized  time.Time
	active time.Time // the last time that its replica was known to answer
	stores time.Time // the last time that it also had room for entries, or when this leader first saw it
}

// view returns the newest view; false if this member does not lead.
func (b *observer) view() (membership.View, bool) {
	if v := b.known.Load(); v != nil {
		return *v, true
	}
	return membership.View{}, false
}

// forget drops everything, because this member no longer leads the term in which it was seen.
func (b *observer) forget() {
	clear(b.seen)
	b.show(nil)
	b.known.Store(nil)
}

// look builds the view for the leader's decisions. It returns false while roster and configuration are of different
// entries: the apply worker has changed the first, and the loop has not seen the second yet.
func (b *observer) look(o *lifecycle.Opening, s replica.Status, led time.Time) (membership.View, shard.Placement, bool) {
	now, self := b.opts.Now(), b.opts.Self().ID
	roster, rosterAt := b.opts.Applied()
	if rosterAt > s.ConfAsOf {
		return membership.View{}, shard.Placement{}, false
	}
	state := o.Replica.View()
	features, err := apply.Features(state)
	var placement shard.Placement
	if err == nil {
		placement, err = apply.Placement(state)
	}
	if err = errors.Join(err, state.Close()); err != nil {
		return membership.View{}, shard.Placement{}, false // the replica is closing, or about to fail
	}
	v := membership.View{
		Now: now, Self: self, Led: led, Roster: roster, Conf: s.Conf, ConfIndex: s.ConfIndex, Last: s.Last, Activated: features, Eager: ident.Eager,
		Seen: b.opts.Contacts.Seen(), Notices: b.opts.Contacts.notices(), Approved: b.approved.at(now), Policy: b.opts.Policy,
	}
	own := v.Seen[self]
	own.Active, own.LastContact, own.Match, own.Applied, own.Committed = true, now, s.Durable, s.ConfAsOf, s.DurableCommit
	said := b.opts.Said()
	own.Said = &said
	v.Seen[self] = own
	for _, p := range s.Progress {
		seen := b.sight(o, now, s.Last, v.Seen[p.ID], p.ID, p.Match, p.Active, p.State == tracker.StateSnapshot, p.Learner)
		stores := p.ID == self || p.Active && s.Rooms[p.ID].Spent == nil
		seen.Stalled = b.stalled(p.ID, now, stores)
		v.Seen[p.ID] = seen
	}
	b.addLinks(v)
	for id := range b.seen {
		if _, ok := roster.Member(id); !ok {
			delete(b.seen, id)
		}
	}
	b.known.Store(&v)
	b.show(v.Behind())
	return v, placement, true
}

// addLinks records in v.Seen which links with the voters each of the other members has confirmed.
func (b *observer) addLinks(v membership.View) {
	var voters []ident.MemberID
	for _, m := range v.Roster.Members {
		if m.Role == membership.RoleVoter {
			voters = append(voters, m.ID)
		}
	}

	for _, m := range v.Roster.Members {
		if m.Role == membership.RoleVoter {
			continue
		}

		seen := v.Seen[m.ID]
		unlinked, isKnown := b.opts.Monitor.Unlinked(m.ID, voters)
		seen.Unlinked = unlinked
		seen.LinksUnknown = !isKnown
		v.Seen[m.ID] = seen
	}
}

// sight updates what this leader has seen of a member.
func (b *observer) sight(o *lifecycle.Opening, now time.Time, last uint64, is membership.Seen, id ident.MemberID, match uint64, active, installing, learner bool) membership.Seen {
	was := b.seen[id]
	if was.since.IsZero() {
		was.since = now
	}
	if active {
		was.active = now
	}
	if learner {
		was.pace = was.pace.Observe(now, match, last, b.opts.Policy.Round)
		if now.Sub(was.sized) >= sizeEvery {
			was.bytes, was.sized = uint64(o.Log.BytesAfter(match)), now
		}
	}
	b.seen[id] = was
	is.Active, is.Since, is.Match, is.Installing, is.Pace, is.Bytes = active, was.since, match, installing, was.pace, was.bytes
	if was.active.After(is.LastContact) {
		is.LastContact = was.active
	}
	is.Fetching = o.Stager.Serves(id)
	is.Unverified = b.opts.Unverified(id)
	return is
}

// stalled notes whether a member can store entries now, and returns for how long it could not.
func (b *observer) stalled(id ident.MemberID, now time.Time, stores bool) time.Duration {
	was := b.seen[id]
	if stores || was.stores.IsZero() {
		was.stores = now
	}
	b.seen[id] = was
	return now.Sub(was.stores)
}

// show sets the metric of how many entries each learner is behind.
func (b *observer) show(behind map[string]uint64) {
	for name := range b.shown {
		if _, still := behind[name]; !still {
			b.pending.DeleteLabelValues(name)
		}
	}
	for name, lag := range behind {
		b.pending.WithLabelValues(name).Set(float64(lag))
	}
	b.shown = behind
}

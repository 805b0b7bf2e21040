// Package reconfig carries out changes of the membership while this member leads, one at a time: joins, promotions,
// demotions, removals and replacements. Package membership decides them; this package proposes them, waits for them, reports
// their results, and notifies removed members.
//
// A change is complete when it is settled: a majority of the voters has applied it and has its commit on disk.
// Contacts keeps the reports of all members on every member, so that a new leader has them. Package member tests this
// package with whole clusters, in changes_test.go.
package reconfig

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// reconcileEvery is how often a leader looks for something to change, at least; reconcileBusy while a change is in
	// progress.
	reconcileEvery = time.Second
	reconcileBusy  = 200 * time.Millisecond
	// reconcileUrgent is the period while capabilities are about to be activated, because the first writes wait for that.
	reconcileUrgent = 10 * time.Millisecond
)

// Options configures New. Every field without a remark is required.
type Options struct {
	Contacts *Contacts
	Self     func() datadir.Member
	Said     func() membership.Said // what this member reports about itself
	// Applied returns the roster that is applied here, and the index that it reflects.
	Applied func() (membership.Roster, uint64)
	// Replica returns the open replica with its data, or why it serves nothing.
	Replica func() (*lifecycle.Opening, error)
	// Probe asks members of a roster for their condition now, and returns the responses that arrive in time.
	Probe func(context.Context, membership.Roster, []ident.MemberID) map[ident.MemberID]peer.ProbeReply
	// DiskFull reports whether this member refuses the writes of clients for lack of space.
	DiskFull func() bool
	// Monitor judges whether writes would continue in time with a member; nil: they would.
	Monitor *progress.Monitor
	// Successors are the voters to which this leader could transfer its leadership, the best first.
	Successors func(replica.Status) []ident.MemberID
	// Unverified returns why the state of a member is not verified; empty: it is.
	Unverified func(ident.MemberID) string
	Copies     Copies // of shards
	// NotifyRemoval notifies the member at addr of its removal, and returns nil once that member has stored it.
	NotifyRemoval func(ctx context.Context, addr string, r peer.RemovalNotice) error
	// BeforeReconcile is called first by each Reconcile.
	BeforeReconcile func()

	Policy   membership.Policy
	Patience time.Duration // how long an append may take
	Handover time.Duration // how long a transfer of the leadership may take
	// QuorumTimeout limits each change that a write waits for, such as the activation of a capability.
	QuorumTimeout time.Duration

	Beat       beat.Beat
	Foreground bool // nothing runs beside the caller, who has to call Reconcile
	Now        func() time.Time
	Logger     *slog.Logger
	Journal    *journal.Journal
	Metrics    prometheus.Registerer // nil: kept, not exported
}

// Coordinator carries out changes of the membership while this member leads, one at a time. It builds each record from
// the roster applied at that time, and starts the next one only when the outcome of the last is known.
//
//	a request, or a duty → decided by package membership → proposed → applied → settled → completed
//
// One goroutine, or the simulator, calls Reconcile; all other methods may be called from anywhere.
type Coordinator struct {
	removals

	opts     Options
	wake     chan struct{} // capacity 1
	stop     context.CancelFunc
	requests requests
	approved approvals
	observer observer
	leader   leader // only Reconcile uses it
}

// New makes a Coordinator. It starts nothing.
func New(opts Options) *Coordinator {
	c := &Coordinator{opts: opts, wake: make(chan struct{}, 1)}
	m := newMetrics(opts.Metrics, c.requests.length)
	c.approved.until = map[string]time.Time{}
	c.removals = removals{opts: &c.opts, giveups: m.giveups, poke: c.Poke}
	c.removals.life, c.stop = context.WithCancel(context.Background())
	c.observer = observer{opts: &c.opts, approved: &c.approved, pending: m.pending, seen: map[ident.MemberID]sighting{}}
	c.leader = leader{
		opts: &c.opts, requests: &c.requests, approved: &c.approved, observer: &c.observer, removals: &c.removals,
		refused: m.refusedRosters, confirmed: c.confirmed, shards: shards{copies: opts.Copies.Holders, laggards: opts.Copies.Laggards, offers: opts.Copies.Offers, leaving: map[ident.MemberID]time.Time{}},
	}
	return c
}

// Run reconciles until ctx ends, and returns when everything that it began has ended.
func (c *Coordinator) Run(ctx context.Context) {
	defer c.removals.notifying.Wait()
	defer c.stop()
	pulse := c.opts.Beat.Every(reconcileEvery)
	defer pulse.Stop()
	for {
		select {
		case <-ctx.Done():
			c.leader.abort(&command.UnknownOutcomeError{Cause: replica.ErrClosed}, replica.ErrClosed)
			return
		case <-c.leader.outcome():
			c.leader.take()
		case <-pulse.C:
			pulse.Took()
		case <-c.wake:
		}
		c.Reconcile()
		pulse.Every(c.pace())
	}
}

// pace is the time until the next Reconcile, unless Poke is called earlier.
func (c *Coordinator) pace() time.Duration {
	led := c.observer.known.Load()
	if led != nil && led.Roster.Due(led.Eager, led.Activated) != 0 {
		return reconcileUrgent
	}
	if c.leader.proposed != nil || c.requests.length() > 0 || led != nil && (led.Busy() != nil || len(led.Behind()) > 0) {
		return reconcileBusy
	}
	return reconcileEvery
}

// Poke requests a Reconcile soon. It does not block.
func (c *Coordinator) Poke() { beat.Wake(c.wake) }

// Reconcile does what can be done now.
func (c *Coordinator) Reconcile() {
	c.opts.BeforeReconcile()
	o, err := c.opts.Replica()
	if err != nil {
		c.leader.abort(&command.UnknownOutcomeError{Cause: replica.ErrClosed}, replica.ErrClosed)
		return
	}
	s := o.Replica.Status()
	if s.State != raft.StateLeader {
		c.leader.abort(&command.UnknownOutcomeError{Cause: notLeader(s)}, notLeader(s))
		return
	}
	c.leader.reconcile(o, s)
}

// confirmed returns v after asking the members in contact whether they follow this leader and can take writes. Members
// without recent contact are not asked: they count as down, and asking them would only take time. also is as in View.InContact.
func (c *Coordinator) confirmed(v membership.View, also ...ident.MemberID) membership.View {
	follow := map[ident.MemberID]bool{}
	impaired := map[ident.MemberID]bool{v.Self: c.opts.DiskFull()}
	for id, reply := range c.opts.Probe(c.removals.life, v.Roster.AsSaid(v.Seen), v.InContact(also...)) {
		follow[id] = reply.Leader == v.Self
		impaired[id] = reply.DiskFull || reply.Quarantined || reply.Reseeds
	}

	// A question needs a new connection and a few round trips. If the link is known not to give these, the word of Raft has to do.
	judged := c.opts.Monitor.Judge()
	for _, id := range v.InContact(also...) {
		if _, replied := follow[id]; !replied && judged.Unaskable(id) {
			follow[id] = true
		}
	}

	v = v.Confirmed(follow, also...)
	for id, seen := range v.Seen {
		seen.Impaired = impaired[id] || judged.Late(id)
		seen.Late = seen.Impaired && !impaired[id]
		v.Seen[id] = seen
	}
	return v
}

// Gates returns every rule for the next change of a member: the promotion of a learner or a non-voter, or the removal of
// a voter. nil if this member does not lead, or if there is no such member.
func (c *Coordinator) Gates(name string) []membership.Check {
	v, ok := c.observer.view()
	if !ok {
		return nil
	}
	who, ok := v.Roster.Named(name)
	switch {
	case !ok:
		return nil
	case who.Role == membership.RoleLearner, who.Role == membership.RoleNonVoter:
		return c.confirmed(v, who.ID).Promotion(who) // It is asked like the voters, even if it is a non-voter.
	}
	return c.confirmed(v).Removal(who.ID)
}

// MembershipStatus is what only the leader knows about the membership.
type MembershipStatus struct {
	// Settling is the change that waits to be settled; nil: none does.
	Settling *membership.Settling
	// Pending says of every learner why it is not promoted; absent: it is about to be.
	Pending map[ident.MemberID]membership.Pending
	Waiting int // requests that wait for their turn
}

// Membership returns what this member, as the leader, knows about the membership; false if it does not lead.
func (c *Coordinator) Membership() (MembershipStatus, bool) {
	v, ok := c.observer.view()
	if !ok {
		// A leader of this moment has not looked yet. It must not say that nothing settles because of that.
		o, err := c.opts.Replica()
		if err != nil {
			return MembershipStatus{}, false
		}
		s := o.Replica.Status()
		if s.State != raft.StateLeader {
			return MembershipStatus{}, false
		}
		v = c.reported(s)
	}
	s := MembershipStatus{Pending: map[ident.MemberID]membership.Pending{}, Waiting: c.requests.length()}
	if settling, busy := v.Settling(); busy {
		s.Settling = &settling
	}
	for _, x := range v.Roster.Members {
		if x.Role != membership.RoleLearner {
			continue
		}
		if p, pending := v.Pending(x); pending {
			s.Pending[x.ID] = p
		}
	}
	return s, true
}

// notLeader returns the error that names the leader.
func notLeader(s replica.Status) error {
	if s.State == raft.StateLeader {
		return fmt.Errorf("the leader, member %s in term %d, has not applied an entry of this term yet: %w", s.Leader, s.Term, &command.NotLeaderError{Term: s.Term})
	}
	return &command.NotLeaderError{Term: s.Term, Leader: s.Leader}
}

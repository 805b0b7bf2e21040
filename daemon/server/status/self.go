// Package status says what a member knows of itself, and what the members of a cluster report together. It changes
// nothing.
//
// Self answers for this member alone and never blocks. Cluster asks the other members, all at once and within a time
// limit: its status has a row for every member of the roster, whether or not it responds, and one pure function (aggregate)
// merges the reports, so that all observers come to the same result.
//
// Callers: data, ops, httpd, daemon (wiring), tidald inspect. Tests get a member from ops/opstest.
package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/server/status/failures"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/datadir/history"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/server/status/vitals"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Member is this member. *member.Member implements it.
type Member interface {
	Status() member.Status         // never blocks
	Roster() membership.Roster     // zero until the cluster is initialized
	Declared() []membership.Member // the topology file: names and addresses, no ids
	Others() []membership.Member   // the other members, as far as they are known; also while the state is closed
	Outbox() (*outbox.Box, error)
}

// Replica is the open replica of this member. *replica.Replica implements it.
type Replica interface {
	Status() replica.Status // never blocks
}

// Changes says what the leader knows of the next changes of the membership. *reconfig.Coordinator implements it.
type Changes interface {
	// Membership returns what the leader knows of the changes that are not finished; false on other members.
	Membership() (reconfig.MembershipStatus, bool)
	Gates(name string) []membership.Check // before what is next for a member
	Promote(ctx context.Context, name string, p reconfig.Plan) (reconfig.Change, error)
	Remove(ctx context.Context, name string, o reconfig.RemoveOptions) (reconfig.Change, error)
}

// Options configures NewSelf.
type Options struct {
	Member  Member                   // required
	Replica func() (Replica, error)  // required; the error says why none is open
	Changes Changes                  // required
	Peers   func() []peer.PeerStatus // the connections to the other members; nil: there are none
	Copies  *copies.Manager          // of shards; nil: there are no sharded collections
	// Progress judges the members; nil: all are well.
	Progress *progress.Monitor
	// UnnamedKeys returns the lines of the file of API keys that have a key without a name. May be nil.
	UnnamedKeys func() []int
	// Upkeep returns the measurements for the checks of `tidalctl doctor`, without blocking. May be nil.
	Upkeep func() *api.Upkeep
	// Upgrade returns which capabilities the log uses. May be nil.
	Upgrade func() *api.Upgrade
	// Placement returns the placement of shards in the replicated state, which Copies follows with a delay. May be nil.
	Placement func() (shard.Placement, error)
	// ShardCopies is the setting shards.copies.
	ShardCopies int
	Faults      *peer.Faults          // that this member applies; nil: there are no drills
	Journal     *journal.Journal      // what this member has recorded; nil: nothing ever
	History     *history.Store        // the stored events; may be nil
	Now         func() time.Time      // wall time; nil: time.Now
	Metrics     prometheus.Registerer // nil: none are exported
}

// Self answers for this member. No method blocks. It is safe for concurrent use.
type Self struct {
	opts Options
	name string // constant

	vitals   *vitals.Recorder
	failures *failures.Counter
	changes  changes
	pursuit  pursuit
	oneWay   oneWayPeers

	upgrade   lastKnown[*api.Upgrade]
	placement lastKnown[shard.Placement]

	// cluster is nil until the cluster is initialized.
	cluster atomic.Pointer[ident.ClusterID]
}

// NewSelf makes what answers for a member.
func NewSelf(o Options) *Self {
	if o.Journal == nil {
		o.Journal = journal.New(journal.Options{})
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Self{opts: o, name: o.Member.Status().Name, vitals: vitals.NewRecorder(o.Now())}
	s.failures = failures.NewCounter(o.Journal, o.Now)
	s.export()
	return s
}

// Name returns the name of this member.
func (s *Self) Name() string { return s.name }

// Position is the identity of this member, and what its state reflects.
type Position struct {
	Member  string
	Term    uint64 // 0 without a cluster or with a closed replica
	Applied uint64
}

// Position returns the present position of this member.
func (s *Self) Position() Position {
	p := Position{Member: s.name}
	if r, err := s.opts.Replica(); err == nil {
		rs := r.Status()
		p.Term, p.Applied = rs.Term, rs.Applied
	}
	return p
}

// Leader returns the leader, or why this member cannot know it: its cluster is not initialized, or its
// replica is closed.
func (s *Self) Leader() (proxy.Leader, error) {
	r, err := s.opts.Replica()
	if err != nil {
		return proxy.Leader{}, err
	}
	rs := r.Status()
	l := proxy.Leader{ID: rs.Leader, Term: rs.Term, Self: rs.State == raft.StateLeader}
	if l.ID == 0 || l.Self {
		return l, nil
	}
	if m, ok := s.opts.Member.Roster().Member(l.ID); ok {
		l.Name, l.Addr = m.Name, m.GRPCAddr
	}
	return l, nil
}

// Find returns where its peers reach the member called name, and whether it is this one. It fails like Named.
func (s *Self) Find(name string) (addr string, self bool, err error) {
	m, err := s.Named(name)
	return m.GRPCAddr, m.Name == s.name, err
}

// Named returns the member called name. A member that started with corrupt data has no roster, but has to take part in
// its own repair, so it falls back on the members that it knew before. The error is a *api.NotFoundError,
// or a *api.Problem if this member cannot know yet.
func (s *Self) Named(name string) (membership.Member, error) {
	roster := s.opts.Member.Roster()
	if roster.Version == 0 {
		own := s.opts.Member.Status()
		if own.ID != 0 {
			// Roster.Named prefers later entries, and Others lists the most likely address first.
			roster.Members = slices.Clone(s.opts.Member.Others())
			slices.Reverse(roster.Members)
			roster.Members = append(roster.Members, membership.Member{ID: own.ID, Name: own.Name, GRPCAddr: own.GRPCAddr, HTTPAddr: own.HTTPAddr})
		}
	}

	if m, found := roster.Named(name); found {
		return m, nil
	}

	// A member with an empty disk has only its topology file, so the client has to ask another one.
	if _, isDeclared := (membership.Roster{Members: s.Known()}).Named(name); isDeclared {
		return membership.Member{}, api.NewProblem(api.CodeNotReady, "this member has not joined the cluster yet, so it cannot handle a request for "+name)
	}
	return membership.Member{}, &api.NotFoundError{What: "member", Name: name}
}

// Known returns the members of the roster or, before the bootstrap, of the topology file.
func (s *Self) Known() []membership.Member {
	if r := s.opts.Member.Roster(); r.Version != 0 {
		return r.Members
	}
	return s.opts.Member.Declared()
}

// Removed returns nil for a member of the cluster. For a member that was removed it returns an error
// that names the other members, as far as this one knows them: its roster is no longer the cluster's.
func (s *Self) Removed() error {
	if s.opts.Member.Status().Removed == nil {
		return nil
	}
	var others []string
	for _, m := range s.Known() {
		if m.Name != s.name {
			others = append(others, fmt.Sprintf("%s at %s", m.Name, m.HTTPAddr))
		}
	}
	if len(others) == 0 {
		return member.ErrRemoved
	}

	p := api.NewProblem(api.CodeNotReady, fmt.Sprintf("%s; ask another member: %s", member.ErrRemoved, strings.Join(others, ", ")))
	p.Try = "tidalctl explain removed"
	return p
}

// Cluster returns the id of the cluster this member belongs to; zero if there is none yet.
func (s *Self) Cluster() ident.ClusterID {
	if c := s.cluster.Load(); c != nil {
		return *c
	}
	c := s.opts.Member.Status().Cluster
	if !c.IsZero() { // it never changes
		s.cluster.Store(&c)
	}
	return c
}

// Members returns the membership as applied here; until the cluster is initialized, the members in the topology file,
// without ids.
func (s *Self) Members() api.Members {
	m := s.opts.Member.Status()
	out := api.Members{Roster: RosterOf(m.Roster), ClusterID: ClusterText(m.Cluster)}
	if m.Roster.Version == 0 {
		out.Roster.NextID, out.Roster.Members = "", declared(s.opts.Member.Declared())
	}
	if r, err := s.opts.Replica(); err == nil {
		rs := r.Status()
		out.Term = rs.Term
		if leader, ok := m.Roster.Member(rs.Leader); ok {
			out.Leader = &leader.Name
		}
	}
	return out
}

// Ready says whether this member should get traffic. Losing the leader is a warning, not a reason:
// reads and status must stay reachable when the quorum is gone.
func (s *Self) Ready() api.Ready { return s.ready(s.opts.Member.Status()) }

// ReadyForWrites is Ready, except that a leader does not wait for its caches of reads. Otherwise no member would get writes
// while a cluster that has restarted as a whole is warming.
func (s *Self) ReadyForWrites() api.Ready {
	m := s.opts.Member.Status()
	if m.Warming && m.Data.Replica.State == raft.StateLeader {
		m.Ready = true
	}
	return s.ready(m)
}

func (s *Self) ready(m member.Status) api.Ready {
	now := s.opts.Now()
	out := api.Ready{Ready: m.Ready, Checks: readyChecks(m), Warnings: []api.ReadyCheck{}}
	if m.Data == nil || m.Data.Quarantine != nil {
		return out
	}
	warn := func(detail string) {
		out.Warnings = append(out.Warnings, api.ReadyCheck{Name: "leader_contact", Detail: detail})
	}
	switch _, age := LastContact(m.Data.Replica, now); {
	case age == nil && now.Sub(m.StartedAt) > contactLost:
		warn("no contact with a leader since startup")
	case age != nil && *age > contactLost.Milliseconds():
		warn("the last contact with the leader was " + (time.Duration(*age) * time.Millisecond).String() + " ago")
	}
	return out
}

// readyChecks has one line for every reason not to be ready, or one that says there is none.
func readyChecks(m member.Status) []api.ReadyCheck {
	if m.Ready {
		return []api.ReadyCheck{{Name: "serving", OK: true}}
	}
	checks := make([]api.ReadyCheck, 0, len(m.NotReady))
	for _, why := range m.NotReady {
		checks = append(checks, api.ReadyCheck{Name: "serving", Detail: why})
	}
	return checks
}

// Faults returns the faults that this member applies, by their end.
func (s *Self) Faults() []api.Fault { return s.FaultsOf(s.opts.Faults.Leases()) }

// FaultsOf describes faults of this member.
func (s *Self) FaultsOf(leases []peer.Lease) []api.Fault {
	out := []api.Fault{}
	for _, l := range leases {
		left := time.Until(l.Until)
		for _, f := range l.Faults {
			x := api.Fault{
				ID: l.ID, Member: s.name, Peer: f.Target.Name, Direction: f.Direction.String(), Effect: api.FaultDrop,
				LeftMS: max(left.Milliseconds(), 0), ExpiresAt: l.Ends,
			}
			if f.Delay > 0 {
				x.Effect, x.DelayMS = api.FaultDelay, f.Delay.Milliseconds()
			}
			out = append(out, x)
		}
	}
	return out
}

package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// defaultReseedWindow is how long a permit to close a replica lasts.
const defaultReseedWindow = 30 * time.Second

// permission is what a leader looks at before it lets a voter close its replica.
type permission struct {
	self, asker ident.MemberID
	conf        *pb.ConfState
	// acked are the members that follow the leader: they were asked for this decision. A drained member does not count,
	// and neither does a drained leader.
	acked         map[ident.MemberID]bool
	isSelfDrained bool
	drains        []api.Drain // of the other members, to explain a refusal
	// holder is the member that has closed its replica for an install; 0: none.
	holder ident.MemberID
	// starved: the asker cannot acknowledge anything before it is installed, for the log does not reach back
	// to where it is.
	starved bool
}

// refused returns why the asker must not close its replica now; empty: it may. Its log is sound and stays, so closing
// it has the same effect as a restart. A majority must remain without it, unless there is none without it anyway: of
// two voters both are always needed. A starved one always gets the permit: if its acknowledgement is needed, there is
// no other way to get it.
func (p permission) refused() string {
	switch {
	case p.holder != 0 && p.holder != p.asker:
		return fmt.Sprintf("member %s is being reseeded, and only one member can be at a time", p.holder)
	case p.starved:
		return ""
	case len(p.conf.GetVoters()) <= 2 && len(p.conf.GetVotersOutgoing()) == 0:
		return ""
	}
	q := membership.QuorumOf(p.conf, func(id ident.MemberID) bool {
		return id != p.asker && (id == p.self && !p.isSelfDrained || p.acked[id])
	})
	switch {
	case q.Reached():
		return ""
	case len(p.drains) > 0:
		return fmt.Sprintf("%s, and without both, %d of %d voters are left, and %d are needed", p.drains[0].Text(), q.Up, q.Voters, q.Needed)
	}
	return fmt.Sprintf("without it, %d of %d voters acknowledge writes, and %d are needed", q.Up, q.Voters, q.Needed)
}

// permits records, on a leader, which member may close its replica.
type permits struct {
	mu struct {
		sync.Mutex
		holder ident.MemberID
		term   uint64 // in which it was given: it ends with it
		until  time.Time
	}
}

// give gives a permit of term for window, unless refused returns a reason against it. refused gets the present holder
// of a permit, or 0. No other permit is given between that check and the decision.
func (p *permits) give(to ident.MemberID, term uint64, now time.Time, window time.Duration, refused func(holder ident.MemberID) string) (why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	holder := p.mu.holder
	if p.mu.term != term || !now.Before(p.mu.until) {
		holder = 0
	}
	if why = refused(holder); why == "" {
		p.mu.holder, p.mu.term, p.mu.until = to, term, now.Add(window)
	}
	return why
}

// opened ends the permit of a member whose replica is open again.
func (p *permits) opened(id ident.MemberID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.holder == id {
		p.mu.holder = 0
	}
}

// Permit says whether a member may close its replica to have its data replaced, as the leader sees it.
func (s *supplier) Permit(ctx context.Context, r peer.PermitRequest) (peer.PermitReply, error) {
	o := s.current.Participating()
	if o == nil {
		return peer.PermitReply{}, fmt.Errorf("the replica is not open on %s", s.opts.Name)
	}
	now := o.Replica.Status()
	if now.State != raft.StateLeader {
		return peer.PermitReply{}, &command.NotLeaderError{Term: now.Term, Leader: now.Leader}
	}
	p := permission{self: s.opts.Self, asker: r.Hello.Member, conf: now.Conf}
	if r.GiveUp && !s.dispensable(ctx, now, p.asker) {
		return peer.PermitReply{Refused: "without its state, no majority would have all data, or a shard would have no copy", Term: now.Term}, nil
	}
	roster := s.opts.Cluster.Roster()
	var others []ident.MemberID
	for _, x := range now.Progress {
		if x.Active && x.ID != p.asker && !roster.IsNonVoter(x.ID) && !roster.IsDrained(x.ID, s.opts.Now()) {
			others = append(others, x.ID)
		}
		p.starved = p.starved || x.ID == p.asker && x.State == tracker.StateSnapshot
	}
	p.acked = s.opts.Cluster.Followers(ctx, others)
	p.isSelfDrained = roster.IsDrained(p.self, s.opts.Now())
	p.drains = slices.DeleteFunc(roster.ActiveDrains(s.opts.Now()), func(d api.Drain) bool { return d.MemberID == p.asker.String() })
	why := s.permits.give(p.asker, now.Term, s.opts.Now(), s.opts.ReseedWindow, func(holder ident.MemberID) string {
		p.holder = holder
		return p.refused()
	})
	if why != "" {
		return peer.PermitReply{Refused: why, Term: now.Term}, nil
	}
	return peer.PermitReply{Granted: true, Term: now.Term, Window: s.opts.ReseedWindow}, nil
}

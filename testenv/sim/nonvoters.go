package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// nonVoters simulates an operator who manages non-voters, if Options.NonVoters is set. It adds machines in
// that role, and demotes and promotes members. Non-voters are subject to the same faults as any other member.
type nonVoters struct {
	c   *cluster
	rng *rand.Rand // separate, so that runs without non-voters are unaffected

	first uint64 // the first machine that joins as a non-voter, or 0 if none does
	// mayVote is the set of members that have ever had another role or been proposed for promotion.
	// promotions is the set of names proposed for promotion since they last became non-voters.
	mayVote    map[ident.MemberID]bool
	promotions map[string]bool
}

// newNonVoters adds spare machines to c's plan, so it must be called before the machines are created.
func newNonVoters(c *cluster) *nonVoters {
	n := &nonVoters{c: c, rng: rand.New(rand.NewPCG(c.number, 13)), mayVote: map[ident.MemberID]bool{}, promotions: map[string]bool{}}
	if c.opts.NonVoters {
		n.first = uint64(c.plan.members+c.plan.spares) + 1
		c.plan.spares += 1 + n.rng.IntN(3)
		c.plan.mustHalt = false // That mode assumes that the voters never change.
		c.after(c.plan.election(), n.think)
	}
	return n
}

// flags returns the role flags for a process starting on m. They are randomly omitted once m is in the
// roster, because it must keep its role without them.
func (n *nonVoters) flags(m *member) (nonVoter, holdShards bool) {
	if n.first == 0 || m.id < n.first {
		return false, false
	}
	if _, known := n.c.oracle.newest().roster.Member(m.as); known && n.rng.IntN(2) == 0 {
		return false, false
	}
	return true, m.id%3 == 0
}

// think performs one operator action.
func (n *nonVoters) think() {
	c := n.c
	if c.healed {
		return
	}
	c.after(time.Duration(1+n.rng.IntN(8))*c.plan.election(), n.think)
	m, leader := c.members[n.rng.IntN(len(c.members))], c.leader()
	if leader == nil || c.now < leader.pausedUntil {
		return
	}
	if i := slices.IndexFunc(c.members, func(o *member) bool { return o.spare && o.id >= n.first }); i >= 0 {
		m = c.members[i]
		m.spare, m.joins = false, true
		m.boot()
		return
	}
	x, ok := c.oracle.newest().roster.Member(m.as)
	ask := &requested{at: leader, life: leader.life}
	var err error
	switch {
	case !ok || m.gone:
		return
	case x.Role == membership.RoleNonVoter && n.rng.IntN(4) > 0:
		n.promoting(x.Name)
		ask.what = "promotion of a non-voter"
		ask.v, err = leader.process.Changes().BeginPromote(x.Name, reconfig.Plan{})
	case c.mayLose(m, true):
		ask.what, ask.removes = "demotion", m.as
		ask.v, err = leader.process.Changes().BeginDemote(x.Name, reconfig.DemoteOptions{HoldShards: n.rng.IntN(3) == 0})
	default:
		return
	}
	if err == nil {
		c.note(leader.id, "asked for the "+ask.what, uint64(m.as))
		c.changes = append(c.changes, ask)
		leader.reconcile()
	}
}

// promoting records a request to promote the named member.
func (n *nonVoters) promoting(name string) {
	n.promotions[name] = true
	for _, x := range n.c.oracle.newest().roster.AllNamed(name) {
		n.mayVote[x.ID] = true
	}
}

// checkChange validates the entry now against the previous roster, was. A non-voter must not be in any voter
// set or expire, must keep its role after a disk replacement, and may only be promoted on request.
func (n *nonVoters) checkChange(was *membership.Roster, now *choice) error {
	for _, x := range was.Members {
		if x.Role != membership.RoleNonVoter {
			n.mayVote[x.ID] = true
			continue
		}
		next, named := now.roster.Named(x.Name)
		switch t, _ := now.roster.Tombstone(x.ID); {
		case t.Expired:
			return fmt.Errorf("the non-voter %s has expired", x.ID)
		case !named:
		case next.ID != x.ID && (next.Role != x.Role || next.HoldShards != x.HoldShards):
			return fmt.Errorf("the non-voter %+v is replaced by %+v", x, next)
		case next.ID != x.ID:
			n.c.sometimes("non-voter replaced")
		case next.Role != x.Role && !n.promotions[x.Name]:
			return fmt.Errorf("the non-voter %s has become a %s without a request", x.ID, next.Role)
		}
	}
	for _, x := range now.roster.Members {
		if x.Role != membership.RoleNonVoter {
			n.mayVote[x.ID] = true
			continue
		}
		id := uint64(x.ID)
		if slices.Contains(now.conf.GetVoters(), id) || slices.Contains(now.conf.GetVotersOutgoing(), id) || !slices.Contains(now.conf.GetLearners(), id) {
			return fmt.Errorf("member %s is a non-voter, but the configuration is %v", x.ID, now.conf)
		}
		if _, known := was.Member(x.ID); !known {
			n.c.sometimes("non-voter admitted")
		} else if !was.IsNonVoter(x.ID) && !n.c.awaits("promotion") {
			delete(n.promotions, x.Name)
		}
	}
	return nil
}

// neverVoted reports whether m joined as a non-voter and has never been proposed for promotion.
func (n *nonVoters) neverVoted(m *member) bool {
	return n.first != 0 && len(n.c.oracle.chosen) > 0 && n.c.oracle.newest().roster.IsNonVoter(m.as) && !n.mayVote[m.as] && !n.promotions[m.name]
}

// checkMessage checks that a member that was never a voter takes no part in elections. A demoted member may
// still respond to a candidate with an older configuration.
func (n *nonVoters) checkMessage(m *member, msg *pb.Message) {
	switch t := msg.GetType(); {
	case !n.neverVoted(m):
	case t == pb.MsgVote, t == pb.MsgPreVote, (t == pb.MsgVoteResp || t == pb.MsgPreVoteResp) && !msg.GetReject():
		n.c.violated("member %d, a non-voter, sends %s", m.id, t)
	}
}

// checkRole checks that a non-voter never campaigns or leads. A demoted member may do so until its replica
// has the new configuration.
func (n *nonVoters) checkRole(m *member, role consensus.Role) {
	if n.first == 0 || len(n.c.oracle.chosen) == 0 || !n.c.oracle.newest().roster.IsNonVoter(m.as) {
		return
	}
	if role.State == raft.StateFollower {
		if role.Leader == 0 {
			n.c.sometimes("non-voter without a leader")
		}
		return
	}
	knows := m.replica != nil && slices.Contains(m.replica.Status().Conf.GetLearners(), uint64(m.as)) && !n.promotions[m.name]
	if knows || n.neverVoted(m) {
		n.c.violated("member %d, a non-voter, is %s in term %d", m.id, role.State, role.Term)
	}
}

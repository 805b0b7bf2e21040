package sim

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// slowTimeouts is how many election timeouts a large entry takes to cross a slow link.
	slowTimeouts = electLimit + 2
	// slowRate is the rate in bytes per second at which followers see that entry arrive.
	slowRate = 64_000
)

// slowLinks are a leader's outgoing links while they are slow. The first entries that it sends count as a large write.
// All later messages wait behind them, but copies of its heartbeats take the bypass of package peer.
type slowLinks struct {
	leader *member
	only   *member // the one follower whose link is slow; nil: all are

	busyUntil time.Duration // zero until the large write is sent
}

// planSlowLeaders replaces all faults with slow leaders, if Options.SlowLeaders is set. The other voters are then always
// a healthy majority.
func (c *cluster) planSlowLeaders() {
	if !c.opts.SlowLeaders {
		return
	}

	c.plan.members = max(c.plan.members, 3)
	c.plan.kinds = nil
	c.plan.spares = 0
	c.plan.mustHalt = false
	c.after(electLimit*c.plan.election(), c.slowDownLeader)
}

// slowDownLeader makes one or all of the leader's links slow, if there is enough time left before the faults end.
func (c *cluster) slowDownLeader() {
	if c.now+2*slowTimeouts*c.plan.election() > c.plan.phase {
		return
	}
	leader := c.leader()
	if leader == nil {
		c.after(c.plan.election(), c.slowDownLeader)
		return
	}

	c.net.slow = &slowLinks{leader: leader}
	if follower := c.members[c.rng.IntN(len(c.members))]; follower != leader && c.chance(0.5) {
		c.net.slow.only = follower
	}
}

// slowDelay returns how long msg waits behind a large write. b is the encoding of msg.
func (n *network) slowDelay(from sender, to *member, msg *pb.Message, b []byte) time.Duration {
	c, slow := n.c, n.slow
	if slow == nil || from.m != slow.leader || slow.only != nil && to != slow.only {
		return 0
	}

	if slow.busyUntil == 0 {
		if len(msg.GetEntries()) == 0 {
			return 0
		}
		c.beginLargeWrite(slow)
	}

	if msg.GetType() == pb.MsgHeartbeat {
		bypass := peer.Bypass{Leader: from.as, CommitStalled: from.m.replica.CommitStalled(), BytesPerSecond: slowRate}
		c.after(c.plan.tick/200+c.upTo(n.delayMax), func() {
			if to.serving() && to.process.Leadership().AcceptsBypass(bypass) {
				c.sometimes("heartbeat took the bypass")
				n.deliver(from, to, b)
			}
		})
	}
	return slow.busyUntil - c.now
}

// beginLargeWrite occupies the slow links, and checks that the cluster commits without waiting for them.
func (c *cluster) beginLargeWrite(slow *slowLinks) {
	span := slowTimeouts * c.plan.election()
	slow.busyUntil = c.now + span
	c.note(slow.leader.id, "large write on slow links", uint64(span))

	before := slow.leader.replica.Status()
	c.after(electLimit*c.plan.election(), func() {
		leader := c.leader()
		switch {
		case leader == nil || leader.replica.Status().Commit <= before.Commit:
			c.violated("nothing was committed for %d election timeouts after member %d sent a large write on slow links", electLimit, slow.leader.id)
		case leader != slow.leader:
			c.sometimes("slow leader replaced")
		}
	})

	c.after(span, func() {
		c.net.slow = nil
		c.after(c.around(4*c.plan.election()), c.slowDownLeader)
	})
}

package replica_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// probeCounter counts the appends that one follower is sent after it has rejected one.
type probeCounter struct {
	*network
	follower           atomic.Uint64
	dropsProbes        atomic.Bool
	rejected           atomic.Bool
	withEntries, empty atomic.Int64
}

func (c *probeCounter) Send(g ident.GroupID, msgs []*pb.Message) {
	for _, m := range msgs {
		if m.GetType() == pb.MsgAppResp && m.GetReject() && m.GetFrom() == c.follower.Load() {
			c.rejected.Store(true)
		}

		isProbe := m.GetType() == pb.MsgApp && m.GetTo() == c.follower.Load() && c.rejected.Load()
		if isProbe && len(m.GetEntries()) > 0 {
			c.withEntries.Add(1)
		} else if isProbe {
			c.empty.Add(1)
		}

		if !isProbe || !c.dropsProbes.Load() {
			c.network.Send(g, []*pb.Message{m})
		}
	}
}

// lagging returns a leader, and an isolated follower that has missed two writes.
func lagging(t *testing.T) (c *probeCounter, leader, follower *replica.Replica) {
	c = &probeCounter{network: newNetwork(t)}
	var all []*replica.Replica
	for id := ident.MemberID(1); id <= 3; id++ {
		o := options(id, newDisk(1, 2, 3), c.network)
		o.Net = c
		all = append(all, start(t, c.network, o))
	}

	leader = leads(t, all...)
	id := leader.Status().Leader%3 + 1
	follower = all[id-1]
	eventually(t, "follower in step", func() bool { return follower.Status().Applied == leader.Status().Last })

	synctest.Wait()
	c.follower.Store(uint64(id))
	c.isolate(id, true)
	for range 2 {
		if _, err := leader.Write(deadline(t), signal("a")); err != nil {
			t.Fatal(err)
		}
	}
	return c, leader, follower
}

func TestReplica_OnlyTheFirstProbeCarriesEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := lagging(t)
		c.dropsProbes.Store(true)
		c.isolate(ident.MemberID(c.follower.Load()), false)

		eventually(t, "repeated probes", func() bool { return c.withEntries.Load()+c.empty.Load() >= 20 })
		if n := c.withEntries.Load(); n != 1 {
			t.Errorf("%d probes carried entries, want 1", n)
		}

		// Even though that probe was lost, the empty ones get replication going again.
		c.dropsProbes.Store(false)
		eventually(t, "follower that caught up", func() bool { return follower.Status().Applied == leader.Status().Last })
	})
}

func TestReplica_AFollowerWithoutSpaceGetsNoEmptyProbes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, follower := lagging(t)
		follower.SetRoom(exhausted)
		c.isolate(ident.MemberID(c.follower.Load()), false)

		eventually(t, "a probe", func() bool { return c.withEntries.Load() > 0 })
		c.empty.Store(0)
		eventually(t, "repeated probes", func() bool { return c.withEntries.Load() >= 20 })
		if n := c.empty.Load(); n != 0 {
			t.Errorf("the follower was sent %d empty probes, each of which releases a whole window of entries", n)
		}
	})
}

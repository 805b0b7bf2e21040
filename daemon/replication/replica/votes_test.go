package replica_test

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// votesSent is a network that keeps the votes which leave.
type votesSent struct {
	*network
	votes []datadir.Vote
}

func (n *votesSent) Send(g ident.GroupID, msgs []*pb.Message) {
	for _, m := range msgs {
		if m.GetType() == pb.MsgVoteResp && !m.GetReject() {
			n.votes = append(n.votes, datadir.Vote{Term: m.GetTerm(), Vote: m.GetTo()})
		}
	}
	n.network.Send(g, msgs)
}

// Candidates of two terms ask while the disk is busy: one sync makes both votes durable, and the disk holds
// only the newer one. Both leave. After a crash the member gives no other vote in the earlier term.
func TestReplica_VotesOfTwoTermsInOneSync(t *testing.T) {
	d, n := newDisk(1, 2, 3), &votesSent{network: newNetwork(t)}
	n.disks[1] = d
	open := func() *hand {
		o := options(1, d, n.network)
		o.Net, o.Recovered.HardState = n, d.hs
		r, err := replica.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		return &hand{t: t, r: r, d: r.Drive()}
	}
	ask := func(h *hand, from ident.MemberID, term uint64) {
		h.r.Receive([]*pb.Message{{
			Type: pb.MsgVote.Enum(), From: new(uint64(from)), To: new(uint64(1)), Term: &term,
			LogTerm: new(genesis.Term), Index: new(genesis.Index),
		}})
		h.d.Turn()
	}
	h := open()
	ask(h, 2, 2)
	ask(h, 3, 3)
	if len(n.votes) > 0 {
		t.Errorf("votes %v left before any was durable", n.votes)
	}
	h.rest()
	if want := (datadir.Vote{Term: 3, Vote: 3}); len(n.votes) != 2 || n.votes[1] != want || d.votes != want {
		t.Errorf("votes %v left, durable is %v, want two and %v", n.votes, d.votes, want)
	}
	if err := h.r.Close(); err != nil {
		t.Fatal(err)
	}
	n.votes = nil
	h = open()
	defer h.r.Close()
	ask(h, 3, 2)
	ask(h, 2, 3)
	if h.rest(); len(n.votes) > 0 {
		t.Errorf("after a restart, votes %v contradict the earlier ones", n.votes)
	}
}

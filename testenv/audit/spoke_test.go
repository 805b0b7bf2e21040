//go:build full || soak

package audit_test

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/testenv/audit"
)

func TestDurable_Leaves(t *testing.T) {
	t.Parallel()
	vote := func(to, term uint64) *pb.Message {
		return &pb.Message{Type: pb.MsgVoteResp.Enum(), To: new(to), Term: new(term)}
	}
	ack := func(index, term uint64) *pb.Message {
		return &pb.Message{Type: pb.MsgAppResp.Enum(), To: new(uint64(1)), Term: new(term), Index: new(index)}
	}
	no := vote(1, 4)
	no.Reject = new(true)
	d := audit.Durable{Vote: datadir.Vote{Term: 3, Vote: 2}, Term: 3, Last: 7}
	for _, tc := range []struct {
		name string
		msg  *pb.Message
		want bool
	}{
		{"the durable vote", vote(2, 3), true},
		{"another vote of its term", vote(1, 3), false},
		{"a vote of an earlier term", vote(1, 2), true},
		{"a vote of a later term", vote(2, 4), false},
		{"a refusal depends on nothing", no, true},
		{"a durable entry", ack(7, 3), true},
		{"an entry that is not durable", ack(8, 3), false},
		{"an entry of an earlier term, replaced since", ack(8, 2), true},
		{"a durable entry, in a term that is not", ack(7, 4), false},
	} {
		if err := d.Leaves(tc.msg); (err == nil) != tc.want {
			t.Errorf("%s: %v, want that it may leave: %t", tc.name, err, tc.want)
		}
	}
}

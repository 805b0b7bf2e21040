package rollback

import (
	"encoding/hex"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Messages that were sent before the handshake was accepted are kept: the newest, within the bounds.
func TestGate(t *testing.T) {
	t.Parallel()
	var g Gate
	msg := func(i uint64, bytes int) *pb.Message {
		return &pb.Message{Index: proto.Uint64(i), Entries: []*pb.Entry{{Data: make([]byte, bytes)}}}
	}
	open := func(id ident.MemberID) (indexes []uint64) {
		for _, m := range g.Open(id) {
			indexes = append(indexes, m.GetIndex())
		}
		return indexes
	}
	for i := range uint64(2 * keptMessages) {
		if g.Pass(2, []*pb.Message{msg(i, 0)}) {
			t.Fatal("a message passed before the handshake was accepted")
		}
	}
	if got := open(2); len(got) != keptMessages || got[0] != keptMessages || got[keptMessages-1] != 2*keptMessages-1 {
		t.Errorf("%d messages were kept, %v, want the newest %d in order", len(got), got, keptMessages)
	}
	if !g.Pass(2, []*pb.Message{msg(1, 0)}) || g.Pass(3, []*pb.Message{msg(1, 0)}) {
		t.Error("want messages of peer 2 to pass, and no others")
	}
	g.Pass(3, []*pb.Message{msg(2, keptBytes/2), msg(3, keptBytes/2), msg(4, keptBytes/4)})
	if got := open(3); !slices.Equal(got, []uint64{3, 4}) {
		t.Errorf("messages %v were kept, want 3 and 4: at most %d bytes", got, keptBytes)
	}
	g.Pass(4, []*pb.Message{msg(1, 2*keptBytes)})
	if got := open(4); got != nil {
		t.Errorf("messages %v were kept, want none of that size", got)
	}
	if g.Close(); g.Pass(2, nil) {
		t.Error("a message passed after Close")
	}
}

// The messages that count are those that a member sends only after its term is durable.
func TestEvidence_Received(t *testing.T) {
	t.Parallel()
	msg := func(typ pb.MessageType, term, index uint64, reject bool) *pb.Message {
		return &pb.Message{Type: typ.Enum(), Term: proto.Uint64(term), Index: proto.Uint64(index), Reject: proto.Bool(reject)}
	}
	for _, tc := range []struct {
		msg  *pb.Message
		want Evidence
	}{
		{msg(pb.MsgAppResp, 5, 30, false), Evidence{Term: 5, AckTerm: 5, AckIndex: 30}},
		{msg(pb.MsgAppResp, 5, 30, true), Evidence{Term: 5}},
		{msg(pb.MsgApp, 5, 30, false), Evidence{Term: 5}},
		{msg(pb.MsgVote, 5, 30, false), Evidence{Term: 5}},
		{msg(pb.MsgVoteResp, 5, 0, false), Evidence{Term: 5}},
		{msg(pb.MsgHeartbeatResp, 5, 0, false), Evidence{Term: 5}},
		{msg(pb.MsgPreVote, 5, 30, false), Evidence{}},
		{msg(pb.MsgPreVoteResp, 5, 0, false), Evidence{}},
		{msg(pb.MsgReadIndex, 0, 0, false), Evidence{}},
	} {
		if got := (Evidence{}).received(tc.msg); got != tc.want {
			t.Errorf("after %s: %+v, want %+v", tc.msg.GetType(), got, tc.want)
		}
	}
}

// fixture is a file as every release can read it.
const fixture = "746964616c5749540100000080000000f2840bff" +
	"02000000020000000000000002000000000000000000000000000000030000000000000021000000000000000100000000000000" +
	"050000000000000005000000000000001f0000000000000005000000000000000" +
	"3000000000000000300000000000000000000000000000001000000000000000b0000000000000000000000"

// A file has one encoding, and a damaged one is refused.
func TestRecords_Encode(t *testing.T) {
	t.Parallel()
	r := Records{members: map[ident.MemberID]*record{
		2: {incarnation: ident.Incarnation{2}, epoch: 3, process: 33, evidence: Evidence{5, 5, 31, 5}},
		3: {incarnation: ident.Incarnation{3}, epoch: 1, process: 11},
	}}
	content := r.Encode()
	if got := hex.EncodeToString(content); got != fixture {
		t.Errorf("the file is\n%s\nwant\n%s", got, fixture)
	}
	again, err := Decode("witness", content)
	if err != nil || !slices.Equal(again.Encode(), content) || *again.members[2] != *r.members[2] || *again.members[3] != *r.members[3] {
		t.Errorf("Decode(Encode) = %+v, %v", again.members, err)
	}
	for i := range content {
		if _, err := Decode("witness", content[:i]); err == nil {
			t.Errorf("the first %d bytes are accepted", i)
		}
	}
}

package peer

import (
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/peer/peerpb"
)

// replyCounter is the sending half of a stream.
type replyCounter struct{ frames int }

func (r *replyCounter) Send(*peerpb.Frame) error {
	r.frames++
	return nil
}

// newLiveness returns member 2's view of a stream from member 1, whose last message had the given type.
func newLiveness(t *testing.T, last pb.MessageType) (*liveness, chan delivery, *replyCounter) {
	m := &member{id: 2, delivered: make(chan delivery, 1000)}
	network := New(Options{Self: m.self, Handler: handler{m}})
	t.Cleanup(network.Stop)

	replies := &replyCounter{}
	l := &liveness{
		net:       network,
		session:   &session{hello: Hello{Member: 1}, stream: replies},
		self:      m.id,
		inflow:    &inflow{progress: make(chan struct{}, 1)},
		repliedAt: time.Now(),
	}
	for _, kind := range []pb.MessageType{pb.MsgHeartbeat, last} {
		sent := &pb.Message{Type: &kind, Term: new(uint64(7)), Commit: new(uint64(9)), Context: []byte("a read")}
		l.received(&peerpb.Frame{Batches: []*peerpb.Batch{{Messages: []*pb.Message{sent}}}})
	}
	return l, m.delivered, replies
}

func TestLiveness_StandsInForQueuedHeartbeats(t *testing.T) {
	for name, tc := range map[string]struct {
		last                pb.MessageType
		bytesPerRead        int
		wholeFrames, fenced bool
		heartbeats, replies int
	}{
		"a large frame":               {last: pb.MsgApp, bytesPerRead: 16 << 10, heartbeats: 15, replies: 1},
		"a trickle":                   {last: pb.MsgApp, bytesPerRead: 1 << 10},
		"a backlog of small frames":   {last: pb.MsgApp, bytesPerRead: 16 << 10, wholeFrames: true, replies: 1},
		"a leader that stepped down":  {last: pb.MsgPreVote, bytesPerRead: 16 << 10, replies: 1},
		"a process that was replaced": {last: pb.MsgApp, bytesPerRead: 16 << 10, fenced: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, delivered, replies := newLiveness(t, tc.last)
				l.session.fenced.Store(tc.fenced)

				for range 30 {
					time.Sleep(100 * time.Millisecond)
					l.inflow.add(tc.bytesPerRead)
					if tc.wholeFrames {
						l.received(&peerpb.Frame{})
					}
					if len(l.inflow.progress) > 0 {
						<-l.inflow.progress
						l.progressed()
					}
				}

				if len(delivered) != tc.heartbeats || replies.frames != tc.replies {
					t.Errorf("%d heartbeats and %d replies, want %d and %d", len(delivered), replies.frames, tc.heartbeats, tc.replies)
				}

				// With a commit index or a context, the heartbeat would claim something that the leader has not said.
				want := &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(7))}
				for range len(delivered) {
					if got := (<-delivered).msgs[0]; !proto.Equal(got, want) {
						t.Fatalf("delivered %v, want %v", got, want)
					}
				}
			})
		})
	}
}

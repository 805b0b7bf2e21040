package peer

import (
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// fixedBypasses gives every bypassing heartbeat the same verdict, and keeps the last one's description.
type fixedBypasses struct {
	stalled time.Duration
	accepts bool
	last    Bypass
}

func (f *fixedBypasses) CommitStalled() time.Duration { return f.stalled }

func (f *fixedBypasses) AcceptsBypass(b Bypass) bool {
	f.last = b
	return f.accepts
}

func frameOf(kind pb.MessageType, from, to uint64) *peerpb.Frame {
	m := &pb.Message{Type: &kind, From: &from, To: &to, Term: new(uint64(7))}
	return &peerpb.Frame{Batches: []*peerpb.Batch{{Messages: []*pb.Message{m}}}}
}

func heartbeatFrame(from, to uint64) *peerpb.Frame { return frameOf(pb.MsgHeartbeat, from, to) }

func TestBypass_CarriesOnlyUnansweredHeartbeats(t *testing.T) {
	for name, tc := range map[string]struct {
		interval time.Duration
		reply    *peerpb.Frame // to each heartbeat
		want     int           // of ten heartbeats
	}{
		"a follower that responds":   {interval: 100 * time.Millisecond, reply: frameOf(pb.MsgHeartbeatResp, 1, 2)},
		"a silent follower":          {interval: 100 * time.Millisecond, want: 9},
		"a follower that only reads": {interval: 100 * time.Millisecond, reply: frameOf(pb.MsgReadIndex, 1, 2), want: 9},
		"a burst of read rounds":     {interval: 10 * time.Millisecond, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newInboundStream(t, Options{Bypasses: &fixedBypasses{stalled: 300 * time.Millisecond}})

				sent := 0
				for range 10 {
					s.link.enqueue(0, heartbeatFrame(2, 1).GetBatches()[0].GetMessages()[0])
					if len(s.bypasses) > 0 {
						sent++
						if f := <-s.bypasses; f.GetCommitStalledMs() != 300 {
							t.Errorf("sent %v, want a stall of 300 ms", f)
						}
					}

					s.link.noteResponses(tc.reply)
					time.Sleep(tc.interval)
				}

				if sent != tc.want {
					t.Errorf("%d heartbeats took the bypass, want %d", sent, tc.want)
				}
			})
		})
	}
}

func TestBypass_CountsOnlyWhileAFrameIsArriving(t *testing.T) {
	for name, tc := range map[string]struct {
		bytesPerRead     int
		rejected, fenced bool
		from             uint64
		want             int // of thirty heartbeats
	}{
		"a large frame":               {bytesPerRead: 8 << 10, from: 1, want: 15},
		"a trickle":                   {bytesPerRead: 256, from: 1},
		"a black hole":                {from: 1},
		"a leader that should go":     {bytesPerRead: 8 << 10, from: 1, rejected: true},
		"a process that was replaced": {bytesPerRead: 8 << 10, from: 1, fenced: true},
		"another member's heartbeat":  {bytesPerRead: 8 << 10, from: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				verdicts := &fixedBypasses{accepts: !tc.rejected}
				s := newInboundStream(t, Options{Bypasses: verdicts})
				s.session.fenced.Store(tc.fenced)

				for range 30 {
					s.arrive(tc.bytesPerRead)
					f := heartbeatFrame(tc.from, 2)
					f.CommitStalledMs = 300
					s.link.receiveBypass(f)
				}

				if len(s.delivered) != tc.want {
					t.Errorf("%d heartbeats were delivered, want %d", len(s.delivered), tc.want)
				}

				// The first read starts the clock.
				want := Bypass{Leader: 1, CommitStalled: 300 * time.Millisecond, BytesPerSecond: float64(30*tc.bytesPerRead) / 2.9}
				if !tc.fenced && verdicts.last != want {
					t.Errorf("the last heartbeat was described as %+v, want %+v", verdicts.last, want)
				}
			})
		})
	}
}

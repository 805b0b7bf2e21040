package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// replyCounter is the sending half of a stream.
type replyCounter struct{ frames int }

func (r *replyCounter) Send(*peerpb.Frame) error {
	r.frames++
	return nil
}

// inboundStream is member 2's end of a stream from member 1, without a network or goroutines.
type inboundStream struct {
	*liveness
	link      *link // from member 2 to member 1
	delivered chan delivery
	replies   *replyCounter
}

func newInboundStream(t *testing.T, opts Options) inboundStream {
	m := &member{id: 2, delivered: make(chan delivery, 1000)}
	opts.Self = m.self
	opts.Handler = handler{m}
	network := New(opts)
	t.Cleanup(network.Stop)

	replies := &replyCounter{}
	session, _ := network.sessions.open(Hello{Member: 1}, replies)
	l := &liveness{
		net:       network,
		session:   session,
		inflow:    &inflow{progress: make(chan struct{}, 1)},
		bypasses:  make(chan *peerpb.Frame, 1),
		repliedAt: time.Now(),
	}
	session.liveness.Store(l)
	return inboundStream{liveness: l, link: newLink(network, Peer{ID: 1}), delivered: m.delivered, replies: replies}
}

// arrive lets a tenth of a second pass, in which part of a frame is read.
func (s inboundStream) arrive(bytes int) {
	time.Sleep(100 * time.Millisecond)
	s.inflow.add(bytes)
	if len(s.inflow.progress) > 0 {
		<-s.inflow.progress
		s.progressed()
	}
}

func TestLiveness_RepliesToBulkDataButDeliversNothing(t *testing.T) {
	for name, tc := range map[string]struct {
		bytesPerRead        int
		wholeFrames, fenced bool
		replies             int
	}{
		"a large frame":               {bytesPerRead: 16 << 10, replies: 1},
		"a trickle":                   {bytesPerRead: 256},
		"a backlog of small frames":   {bytesPerRead: 16 << 10, wholeFrames: true, replies: 1},
		"a process that was replaced": {bytesPerRead: 16 << 10, fenced: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newInboundStream(t, Options{})
				s.received(heartbeatFrame(1, 2))
				s.session.fenced.Store(tc.fenced)

				for range 30 {
					s.arrive(tc.bytesPerRead)
					if tc.wholeFrames {
						s.received(&peerpb.Frame{})
					}
				}

				// The sender may have stepped down or frozen since it wrote these bytes.
				if len(s.delivered) != 0 || s.replies.frames != tc.replies {
					t.Errorf("%d messages and %d replies, want 0 and %d", len(s.delivered), s.replies.frames, tc.replies)
				}
			})
		})
	}
}

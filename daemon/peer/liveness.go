package peer

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/peer/peerpb"
)

// On a slow link, heartbeats and pings wait behind bulk data (head-of-line blocking): one full frame takes 3.5 s at
// 300 kB/s. The receiver therefore treats the arriving bytes themselves as evidence that the sender is alive.
const (
	// An incomplete frame counts as progress each time both this many bytes have arrived and this much time has passed.
	// A link that carries less than progressBytes per election timeout is treated as down.
	progressBytes    = 32 << 10
	progressInterval = 50 * time.Millisecond

	// replyEvery is how often the receiver of bulk data sends something back. gRPC's keepalive closes a connection on
	// which nothing arrives, and its own ping waits behind the data too.
	replyEvery = keepaliveTime / 4
)

// meteredListener accepts meteredConns.
type meteredListener struct{ net.Listener }

func (l meteredListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &meteredConn{Conn: conn, inflow: inflow{Addr: conn.LocalAddr(), progress: make(chan struct{}, 1)}}, nil
}

// meteredConn is an inbound connection that counts the bytes read from it.
type meteredConn struct {
	net.Conn
	inflow inflow
}

func (c *meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.inflow.add(n)
	return n, err
}

// LocalAddr returns the inflow, because addresses are the only part of a connection that gRPC exposes to handlers.
func (c *meteredConn) LocalAddr() net.Addr { return &c.inflow }

// inflow detects that a frame is arriving slowly but steadily.
type inflow struct {
	net.Addr
	progress chan struct{} // capacity 1

	bytes atomic.Int64 // read since the last complete frame or progress signal
	since time.Time    // when the first of those bytes was read; owned by the connection's reader
}

func (f *inflow) add(n int) {
	bytes := f.bytes.Add(int64(n))
	if bytes == int64(n) {
		f.since = time.Now()
	}
	if bytes >= progressBytes && time.Since(f.since) >= progressInterval {
		f.bytes.Store(0)
		beat.Wake(f.progress)
	}
}

// liveness stands in for the heartbeats and pings that are queued behind the frames of one inbound stream.
type liveness struct {
	net     *Network
	session *session
	self    ident.MemberID
	inflow  *inflow

	mu        sync.Mutex
	group     ident.GroupID
	term      uint64 // in which the sender led, according to its last message; 0 if it did not
	repliedAt time.Time
}

// watchLiveness starts watching the stream whose context is ctx. The caller must call stop.
func (n *Network) watchLiveness(ctx context.Context, s *session, self ident.MemberID) (l *liveness, stop func()) {
	l = &liveness{net: n, session: s, self: self, inflow: &inflow{}, repliedAt: time.Now()}
	if p, ok := grpcpeer.FromContext(ctx); ok {
		if metered, ok := p.LocalAddr.(*inflow); ok {
			l.inflow = metered
		}
	}

	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-l.inflow.progress:
				l.progressed()
			}
		}
	})

	return l, func() {
		cancel()
		running.Wait()
	}
}

// received records a complete frame, before its messages are delivered.
func (l *liveness) received(f *peerpb.Frame) {
	l.inflow.bytes.Store(0)

	l.mu.Lock()
	for _, batch := range f.GetBatches() {
		for _, m := range batch.GetMessages() {
			l.group = ident.GroupID(batch.GetGroup())
			l.term = leaderTerm(m)
		}
	}
	if f.GetPing() != 0 {
		l.repliedAt = time.Now() // The pong is a reply.
	}
	l.mu.Unlock()

	l.replyIfDue()
}

// leaderTerm returns the term of a message that only a leader sends, and 0 for any other message.
func leaderTerm(m *pb.Message) uint64 {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap, pb.MsgReadIndexResp:
		return m.GetTerm()
	}
	return 0
}

// progressed handles the arrival of another part of a frame.
func (l *liveness) progressed() {
	if l.session.fenced.Load() || l.isCut(In) {
		return
	}

	sender := l.session.hello.Member
	if link := l.net.link(sender); link != nil {
		link.noteReceived()
	}

	l.mu.Lock()
	group, term := l.group, l.term
	l.mu.Unlock()

	// The heartbeat resets the follower's election timer, and the response satisfies the leader's quorum check. It
	// commits nothing and confirms no read, so to Raft it is a delayed copy of the term's first heartbeat.
	if term != 0 {
		heartbeat := &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(sender)), To: new(uint64(l.self)), Term: &term}
		l.net.opts.Handler.Deliver(sender, group, []*pb.Message{heartbeat})
	}
	l.replyIfDue()
}

// replyIfDue sends an empty frame if the sender has had no reply for replyEvery.
func (l *liveness) replyIfDue() {
	l.mu.Lock()
	due := time.Since(l.repliedAt) >= replyEvery
	if due {
		l.repliedAt = time.Now()
	}
	l.mu.Unlock()

	if due && !l.isCut(Out) {
		_ = l.session.send(&peerpb.Frame{}) // If the stream has broken, the next receive reports it.
	}
}

// isCut reports whether a drill's fault drops the traffic with the sender in one direction.
func (l *liveness) isCut(direction Direction) bool {
	sender := Party{ID: l.session.hello.Member, Name: l.session.hello.Name}
	return l.net.opts.Faults.Judge(sender, direction).Drop
}

// keepAlive sends a small request every replyEvery until stop is called, so that the server does not close c in the
// middle of a long download.
func (c *Conn) keepAlive(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for beat.Sleep(ctx, replyEvery) {
			// Only the request matters. The response waits behind the download.
			probe, cancel := context.WithTimeout(c.dialer.Outgoing(ctx), replyEvery)
			_, _ = peerpb.NewPeerClient(c).Probe(probe, encodeProbeRequest(ProbeRequest{}))
			cancel()
		}
	})

	return func() {
		cancel()
		running.Wait()
	}
}

package peer

import (
	"context"
	"net"
	"sync"
	"time"

	grpcpeer "google.golang.org/grpc/peer"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// On a slow link, pings wait behind bulk data (head-of-line blocking): one full frame takes 3.5 s at 300 kB/s. The
// receiver therefore treats the arriving bytes as evidence that the link works. They say nothing about the sender,
// which may have stepped down or frozen since it wrote them.
const (
	// An incomplete frame counts as progress each time both this many bytes have arrived and this much time has passed.
	progressBytes    = 16 << 10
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

// inflow measures the frame that is arriving on a connection.
type inflow struct {
	net.Addr
	progress chan struct{} // capacity 1

	mu          sync.Mutex
	frame       arrival // since the last complete frame
	step        arrival // since the last complete frame or progress signal
	hasProgress bool    // the frame has made progress since takeProgress was last called
}

// arrival counts the bytes that were read since a point in time.
type arrival struct {
	bytes int
	since time.Time // when the first of them was read
}

func (a *arrival) add(bytes int) {
	if a.bytes == 0 {
		a.since = time.Now()
	}
	a.bytes += bytes
}

func (f *inflow) add(bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.frame.add(bytes)
	f.step.add(bytes)

	if f.step.bytes >= progressBytes && time.Since(f.step.since) >= progressInterval {
		f.step = arrival{}
		f.hasProgress = true
		beat.Wake(f.progress)
	}
}

// completeFrame starts the measurement of the next frame.
func (f *inflow) completeFrame() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.frame = arrival{}
	f.step = arrival{}
	f.hasProgress = false
}

// bytesPerSecond returns the average rate at which the incomplete frame has been arriving, or 0 if there is none.
func (f *inflow) bytesPerSecond() float64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return float64(f.frame.bytes) / max(time.Since(f.frame.since), progressInterval).Seconds()
}

// takeProgress reports whether the incomplete frame has made progress since the last call.
func (f *inflow) takeProgress() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	hadProgress := f.hasProgress
	f.hasProgress = false
	return hadProgress
}

// liveness keeps one inbound stream, and the link that it belongs to, from timing out while large frames arrive. Its
// goroutine also sends the bypassing heartbeats that travel in the stream's other direction.
type liveness struct {
	net      *Network
	session  *session
	inflow   *inflow
	bypasses chan *peerpb.Frame // capacity 1

	mu        sync.Mutex
	repliedAt time.Time
}

// watchLiveness starts watching the stream whose context is ctx. The caller must call stop.
func (n *Network) watchLiveness(ctx context.Context, s *session) (l *liveness, stop func()) {
	l = &liveness{net: n, session: s, inflow: &inflow{}, bypasses: make(chan *peerpb.Frame, 1), repliedAt: time.Now()}
	if p, ok := grpcpeer.FromContext(ctx); ok {
		if metered, ok := p.LocalAddr.(*inflow); ok {
			l.inflow = metered
		}
	}
	s.liveness.Store(l)

	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-l.inflow.progress:
				l.progressed()
			case f := <-l.bypasses:
				_ = s.send(f) // If the stream has broken, the next receive reports it.
			}
		}
	})

	return l, func() {
		cancel()
		running.Wait()
	}
}

// received records a complete frame.
func (l *liveness) received(f *peerpb.Frame) {
	l.inflow.completeFrame()

	if f.GetPing() != 0 {
		l.mu.Lock()
		l.repliedAt = time.Now() // The pong is a reply.
		l.mu.Unlock()
	}
	l.replyIfDue()
}

// progressed handles the arrival of another part of a frame.
func (l *liveness) progressed() {
	if l.session.fenced.Load() || l.isCut(In) {
		return
	}

	if link := l.net.link(l.session.hello.Member); link != nil {
		link.noteReceived()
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

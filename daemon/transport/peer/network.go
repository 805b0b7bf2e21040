package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/accept"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// Handler receives the messages of peers. Its methods are called from many goroutines and must not block.
type Handler interface {
	// Probe returns the identity of this member.
	Probe(ProbeRequest) ProbeReply

	// Hello answers a peer that opens a stream: with this member's hello, or with a refusal.
	Hello(Hello) (Hello, *Refusal)

	// Deliver takes messages of one group, in the order in which from sent them. The messages are
	// the handler's from then on; the slice is not.
	Deliver(from ident.MemberID, g ident.GroupID, msgs []*pb.Message)
}

// Options configures New. Self and Handler are required.
type Options struct {
	// Self returns this member's hello, at every handshake that it begins.
	Self    func() Hello
	Handler Handler

	// Keys authenticate members to each other. nil: without TLS the server takes callers from
	// loopback only; with TLS it takes those whose certificate it verified.
	Keys *auth.PeerKeys
	// TLS serves and, unless DialTLS is set, dials; a dial takes the server name from the address.
	// nil: plain text.
	TLS *tls.Config
	// DialTLS is asked at every dial, so that authorities and certificates may change.
	DialTLS func() *tls.Config

	// QueueBytes bounds what waits for one connected peer. 0 means 64 MiB.
	QueueBytes int64
	// MaxConnections bounds the connections to this member. 0: a quarter of the files that the process may open.
	MaxConnections int
	// PingEvery is the longest time between two messages to a connected peer. 0 means 1 s.
	PingEvery time.Duration
	// Beat is what pings keep to; zero: one of the network's own.
	Beat beat.Beat

	// OnStatus is called after a peer was connected, was lost, or could not be reached.
	// OnRefusedConnection is called once when a peer's stream broke and its port then refused the
	// connection: its process is gone. Both may be nil, are called from that peer's goroutine, and
	// must neither block nor call SetPeers or Stop.
	OnStatus            func(PeerStatus)
	OnRefusedConnection func(ident.MemberID)
	// OnDuplicate is called when two processes with the identity of one member were found alive, with
	// the hello of the second. It may be nil and must not block.
	OnDuplicate func(Hello)
	// Introduce completes the handshake with which a peer is called. OnOtherCluster gets the identity of a member of
	// another cluster that responds at the address of a peer. Both may be nil and must not block.
	Introduce      func(ident.MemberID, *Hello)
	OnOtherCluster func(ident.MemberID, ProbeReply)
	// OnMoved gets the IP address at which the peer with a host name has responded after that name had failed, and an empty one when
	// that session ends. It may be nil and must not block.
	OnMoved func(host, ip string)
	// OnClock gets the clock of a peer after each ping. It may be nil and must not block.
	OnClock func(ident.MemberID, Clock)

	// Snapshots serves artifacts to peers. Pins returns what this member keeps its logs for, for the
	// groups that it leads; it is asked with every ping and must not block. Both may be nil.
	Snapshots Snapshots
	Pins      func() []Pin
	// Digests returns what this member's states added up to after their last checks. Asked likewise, and
	// may be nil.
	Digests func() []DigestReport
	// Copies returns how far this member's copies of shards are. Asked likewise; nil: it has none.
	Copies func() []CopyReport
	// Progress exchanges the measurements of the members with every ping. May be nil.
	Progress Progress

	// Bypasses decides about heartbeats that overtake a congested stream. nil: none are sent or accepted.
	Bypasses Bypasses

	// Faults is the fault table. nil: there are no drills.
	Faults *Faults

	// Members has the membership, and the positions of the replicas. May be nil.
	Members Members

	// Outboxes accepts deliveries from the outboxes of peers; nil: they are refused.
	Outboxes Outboxes

	// Services are what else members ask of each other. It adds them to the server; nil: there are none.
	Services func(grpc.ServiceRegistrar)

	// Paths is shared with the other dialers of this member. May be nil.
	Paths *Paths

	// The seams; nil means the real thing.
	Resolve func(ctx context.Context, host string) ([]string, error) // to IP addresses, at every dial
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	Now     func() time.Time      // wall time, which peers receive
	Logger  *slog.Logger          // nil: none
	Metrics prometheus.Registerer // nil: kept but not exported
}

func (o Options) withDefaults() Options {
	if o.QueueBytes == 0 {
		o.QueueBytes = 64 << 20
	}
	if o.MaxConnections == 0 {
		o.MaxConnections = accept.HalfOfFiles() / 2 // clients may use the other half
	}
	if o.PingEvery == 0 {
		o.PingEvery = time.Second
	}
	if o.Beat == (beat.Beat{}) {
		o.Beat = beat.New()
	}
	if o.OnStatus == nil {
		o.OnStatus = func(PeerStatus) {}
	}
	if o.OnRefusedConnection == nil {
		o.OnRefusedConnection = func(ident.MemberID) {}
	}
	if o.OnDuplicate == nil {
		o.OnDuplicate = func(Hello) {}
	}
	if o.OnMoved == nil {
		o.OnMoved = func(string, string) {}
	}
	if o.OnClock == nil {
		o.OnClock = func(ident.MemberID, Clock) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// Peer is one row of the dial table.
type Peer struct {
	ID   ident.MemberID
	Addr string // host:port, resolved at every dial
	// Also is tried in turn with Addr where that is not reached; empty: there is no other.
	Also string
}

// PeerStatus says how one peer is reached.
type PeerStatus struct {
	Peer
	// Connected: the stream to the peer is open and past its handshake.
	Connected bool
	// Hello is what the peer said in the last handshake that succeeded; nil before the first.
	Hello *Hello
	// Failure says why the last attempt failed or the stream broke; empty while connected.
	// Detail is its text.
	Failure Failure
	Detail  string
	// Answered is what another member of the cluster said that answers at the peer's address; nil unless that is
	// why the last attempt failed.
	Answered *Hello
	// Refusal is the peer's last refusal. It stays until a handshake succeeds, also while the peer
	// cannot be reached.
	Refusal *Refusal
	// LastContact is when any message of the peer last arrived, on either stream; for a connected peer that is at
	// most Options.PingEvery ago. Zero: never.
	LastContact time.Time
	RTT         time.Duration // of the last ping; 0: none yet
	// LastReceived is when a message last arrived on the stream that the peer has dialled. Zero: never.
	LastReceived time.Time
	// Breaks counts the streams of the peer that the network or the end of its process has ended.
	Breaks uint64
	// QueueBytes is roughly what waits to be sent.
	QueueBytes int64
}

// Clock is a peer's clock, as the answer to a ping found it.
type Clock struct {
	// Skew is how far it is ahead of this member's, give or take Error.
	Skew, Error time.Duration
	// Time is what it shows now, give or take Error.
	Time time.Time
}

// clockOf judges a clock that a peer read, in Unix milliseconds, within the round trip that ended now.
func clockOf(read int64, now time.Time, rtt time.Duration) Clock {
	shows := time.UnixMilli(read).Add(rtt / 2)
	return Clock{Skew: shows.Sub(now), Error: rtt/2 + time.Millisecond, Time: shows}
}

// Network is one member's end of all links. All methods may be called from any goroutine.
type Network struct {
	opts    Options
	dialer  *Dialer
	metrics *metrics
	server  *grpc.Server
	start   time.Time // what monotonic offsets count from

	// links is the dial table. A map that was published is never changed.
	links atomic.Pointer[map[ident.MemberID]*link]

	refusals limiter // of the log lines about sessions that we refuse
	sessions sessions

	// mu serialises SetPeers and Stop. Senders do not need it.
	mu struct {
		sync.Mutex
		stopped bool
	}
}

// New returns a network that has no peers and does not serve yet.
func New(opts Options) *Network {
	n := &Network{opts: opts.withDefaults(), metrics: newMetrics(opts.Metrics), start: time.Now()}
	dial := DialOptions{Name: func() string { return n.opts.Self().Name }, Keys: opts.Keys, TLS: opts.DialTLS, Faults: opts.Faults, Resolve: opts.Resolve, Dial: opts.Dial}
	dial.Paths = opts.Paths
	if opts.DialTLS == nil && opts.TLS != nil {
		dial.TLS = func() *tls.Config { return opts.TLS }
	}
	n.dialer = NewDialer(dial)
	n.links.Store(&map[ident.MemberID]*link{})
	n.server = newServer(n)
	return n
}

// Serve answers peers on l until Stop, and closes l. It returns nil after Stop.
func (n *Network) Serve(l net.Listener) error {
	limited := accept.Limit(l, n.opts.MaxConnections, n.metrics.connections)
	if err := n.server.Serve(meteredListener{limited}); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// Stop ends every stream and waits for all goroutines of the network. Later calls of Send drop, later
// calls of SetPeers do nothing.
func (n *Network) Stop() {
	n.mu.Lock()
	n.mu.stopped = true
	n.switchLocked(nil)
	n.mu.Unlock()
	n.server.Stop()
}

// SetPeers switches the dial table. A peer with the same id and address keeps its stream and queue;
// the goroutines of all others have ended when SetPeers returns. Rows without an id are skipped.
func (n *Network) SetPeers(peers []Peer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mu.stopped {
		n.switchLocked(peers)
	}
}

// switchLocked publishes the new table before it waits for what left it. REQUIRES: n.mu held.
func (n *Network) switchLocked(peers []Peer) {
	old := *n.links.Load()
	next := make(map[ident.MemberID]*link, len(peers))
	for _, p := range peers {
		if p.ID == 0 || next[p.ID] != nil {
			continue
		}
		if l := old[p.ID]; l != nil && l.peer == p {
			next[p.ID] = l
		} else {
			next[p.ID] = newLink(n, p)
		}
	}
	n.links.Store(&next)
	var gone []*link
	for id, l := range old {
		if next[id] != l {
			l.cancel()
			gone = append(gone, l)
		}
	}
	for _, l := range gone {
		<-l.done
		if next[l.peer.ID] == nil {
			n.metrics.forget(l.peer.ID)
		}
	}
	for id, l := range next {
		if old[id] != l {
			l.start()
		}
	}
}

// Send queues each message for the peer in its To. It never blocks: messages that do not fit, or whose receiver is
// not in the peer table, are dropped and counted. The messages and their entries may be shared, but must not be
// changed afterwards.
func (n *Network) Send(g ident.GroupID, msgs []*pb.Message) {
	links := *n.links.Load()
	for _, m := range msgs {
		if l := links[ident.MemberID(m.GetTo())]; l != nil {
			l.enqueue(g, m)
		} else {
			n.metrics.dropped("none", dropUnknownPeer, 1)
		}
	}
}

// Probe asks the process that listens at addr for its identity. An error is a *ConnectError.
func (n *Network) Probe(ctx context.Context, addr string, r ProbeRequest) (ProbeReply, error) {
	p, err := call(ctx, n.dialer, addr, openTimeout, peerpb.PeerClient.Probe, encodeProbeRequest(r))
	if err != nil {
		return ProbeReply{}, err
	}
	reply, err := decodeProbeReply(p)
	if err != nil {
		return ProbeReply{}, &ConnectError{Addr: addr, Failure: FailureError, Err: err}
	}
	return reply, nil
}

// Peers returns the status of every peer in the dial table, by id.
func (n *Network) Peers() []PeerStatus {
	links := *n.links.Load()
	all := make([]PeerStatus, 0, len(links))
	for _, id := range slices.Sorted(maps.Keys(links)) {
		all = append(all, links[id].snapshot())
	}
	return all
}

// Peer returns the status of one peer; zero if the dial table lacks it.
func (n *Network) Peer(id ident.MemberID) PeerStatus {
	if l := n.link(id); l != nil {
		return l.snapshot()
	}
	return PeerStatus{}
}

// link returns the row of id, or nil.
func (n *Network) link(id ident.MemberID) *link { return (*n.links.Load())[id] }

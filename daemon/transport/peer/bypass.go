package peer

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// On a slow link, a leader's heartbeats wait behind its log entries, and the follower's election timer expires although
// the leader is working. The stream that the follower has dialled uses another TCP connection, whose return direction
// carries only pongs. A leader therefore sends a copy of an unanswered heartbeat that way.
//
// These are Raft's own heartbeats, so they stop as soon as the leader steps down or freezes. Raft tolerates duplicated
// and reordered messages: a heartbeat never commits more than the follower has acknowledged.

// bypassAfter is how long a heartbeat must have been unanswered before the next one takes the bypass. It is also the
// shortest interval between two bypassing heartbeats.
const bypassAfter = 50 * time.Millisecond

// Bypass describes the circumstances in which a heartbeat has overtaken a large frame from the same leader.
type Bypass struct {
	Leader ident.MemberID
	// CommitStalled is the result of the leader's [Bypasses.CommitStalled].
	CommitStalled time.Duration
	// BytesPerSecond is the rate at which the large frame is arriving.
	BytesPerSecond float64
	// RoundTrip is the latency to the leader on the uncongested connection, or 0 if unknown.
	RoundTrip time.Duration
}

// Bypasses connects bypassing heartbeats to the member's Raft replica. Its methods must not block.
type Bypasses interface {
	// CommitStalled returns how long this member has had uncommitted entries without committing any.
	CommitStalled() time.Duration
	// AcceptsBypass reports whether a bypassing heartbeat should reach Raft, where it postpones the next election.
	AcceptsBypass(Bypass) bool
}

// noteResponses records whether the peer has responded to this leader in f.
func (l *link) noteResponses(f *peerpb.Frame) {
	for _, batch := range f.GetBatches() {
		for _, m := range batch.GetMessages() {
			if m.GetType() == pb.MsgHeartbeatResp || m.GetType() == pb.MsgAppResp {
				l.unansweredAt.Store(0)
				return
			}
		}
	}
}

// bypassIfUnanswered sends a copy of heartbeat over the peer's own stream if the peer has not responded to the
// previous one. It never blocks.
func (l *link) bypassIfUnanswered(g ident.GroupID, heartbeat *pb.Message) {
	now := int64(l.net.elapsed())
	if l.net.opts.Bypasses == nil || l.unansweredAt.CompareAndSwap(0, now) {
		return
	}
	if time.Duration(now-l.unansweredAt.Load()) < bypassAfter {
		return
	}
	l.unansweredAt.Store(now)

	// A drill's fault applies to both connections.
	fault := l.net.opts.Faults.Judge(l.party(), Out)
	inbound := l.net.sessions.livenessOf(l.peer.ID)
	if inbound == nil || fault.Drop || fault.Delay > 0 {
		return
	}

	frame := &peerpb.Frame{
		Batches:         []*peerpb.Batch{{Group: uint32(g), Messages: []*pb.Message{heartbeat}}},
		CommitStalledMs: uint64(l.net.opts.Bypasses.CommitStalled().Milliseconds()),
	}
	select {
	case inbound.bypasses <- frame:
	default: // The previous one has not left yet.
	}
}

// receiveBypass delivers the heartbeat in f, which the peer has sent over this member's own stream, if it is accepted.
func (l *link) receiveBypass(f *peerpb.Frame) {
	inbound := l.net.sessions.livenessOf(l.peer.ID)
	if l.net.opts.Bypasses == nil || inbound == nil || inbound.session.fenced.Load() {
		return
	}

	bypass := Bypass{
		Leader:         l.peer.ID,
		CommitStalled:  time.Duration(f.GetCommitStalledMs()) * time.Millisecond,
		BytesPerSecond: inbound.inflow.bytesPerSecond(),
		RoundTrip:      l.snapshot().RTT,
	}

	// Without progress, the leader's stream is broken rather than slow, as in an MTU black hole. A response would make
	// the leader count a follower that it cannot replicate to.
	if !l.net.opts.Bypasses.AcceptsBypass(bypass) || !inbound.inflow.takeProgress() {
		return
	}

	deliver := func(g ident.GroupID, msgs []*pb.Message) { l.net.opts.Handler.Deliver(l.peer.ID, g, msgs) }
	if n := deliverBatches(f.GetBatches(), l.peer.ID, l.net.opts.Self().Member, deliver); n > 0 {
		l.net.metrics.receiveDropped.WithLabelValues(dropMisaddressed).Add(float64(n))
	}
}

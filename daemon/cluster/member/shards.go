package member

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// newCopies creates the manager for this member's shard replicas.
func (m *Member) newCopies() *copies.Manager {
	o := m.opts
	return copies.New(copies.Options{
		FS: o.FS, Dir: o.Dir.ShardsDir(), Self: func() ident.MemberID { return o.Dir.Member().ID },
		Cluster: func() ident.ClusterID { return o.Dir.Member().Cluster },
		Replica: func() (copies.Replica, error) { return m.Replica() },
		Fetch:   m.fetchCopy, Members: m.inContact, ReadLog: m.readLog,
		Reserve: m.space.FollowingRoom, Rate: o.Retention.Rate, Load: m.writeLoad(), Now: o.Now,
		Scrub: o.Scrub, Scrubbed: o.Dir.Group(0).CopiesScrubbed(),
		OnOpen: m.warmer.add, Cold: m.warmer.isCold,
		Budget: m.budget, Reads: o.Reads, Beat: o.Beat, Foreground: o.Foreground, Logger: m.log,
	})
}

// inContact returns this member's id, followed by the ids of its connected peers.
func (m *Member) inContact() []ident.MemberID {
	peers := m.handler.connected.all()
	slices.Sort(peers)
	return append([]ident.MemberID{m.opts.Dir.Member().ID}, peers...)
}

// readLog reads log entries from the given member, which may be the local one.
func (m *Member) readLog(ctx context.Context, from ident.MemberID, r peer.LogRequest) (peer.LogReply, error) {
	if from == m.opts.Dir.Member().ID {
		k := m.maintainer()
		if k == nil {
			return peer.LogReply{}, lifecycle.ErrNoData
		}
		return k.ReadLog(r)
	}
	addr, err := m.addrOf(from)
	if err != nil {
		return peer.LogReply{}, err
	}
	r.Hello = m.handler.SelfHello()
	return m.net.ReadLog(ctx, addr, r)
}

// fetchCopy asks another member for its copy of a shard.
func (m *Member) fetchCopy(ctx context.Context, from ident.MemberID, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
	addr, err := m.addrOf(from)
	if err != nil {
		return peer.SnapshotHeader{}, nil, err
	}
	r.Hello = m.handler.SelfHello()
	return m.net.FetchSnapshot(ctx, addr, r)
}

// addrOf returns the address of a member's peer port.
func (m *Member) addrOf(id ident.MemberID) (string, error) {
	x, ok := m.Roster().Member(id)
	if !ok {
		return "", &membership.UnknownMemberError{Name: id.String()}
	}
	return x.GRPCAddr, nil
}

// copiesNotReady returns the shard-related reasons why the member is not ready. s.Ready is whether it was
// ready before.
func (m *Member) copiesNotReady(s Status) []string {
	if s.Phase != PhaseServing || s.Data == nil {
		return nil
	}
	return m.copies.NotReady(shard.Wanted(m.opts.Policy.ShardCopies, m.Roster().ShardHolders(s.Data.Replica.Conf)), s.Ready)
}

// ReadLog handles a peer's request for entries from this member's log.
func (s *Handler) ReadLog(_ context.Context, r peer.LogRequest) (peer.LogReply, error) {
	k, err := s.from(r.Hello)
	if err != nil {
		return peer.LogReply{}, err
	}
	return k.ReadLog(r)
}

// writeLoad returns a function that measures the client write load, which shard transfers yield to. It
// returns nil under a simulated clock.
func (m *Member) writeLoad() func() snapshot.Load {
	if m.opts.Foreground {
		return nil
	}
	return func() (l snapshot.Load) {
		if r, err := m.Replica(); err == nil {
			l.Writes, l.Took, l.Waiting = r.Load()
		}
		return l
	}
}

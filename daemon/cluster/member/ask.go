package member

import (
	"context"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// probeTimeout bounds a question to a member nearby, where other work waits for the response.
const probeTimeout = time.Second

// prober asks other members what they are.
type prober struct {
	// unaskable reports whether the link with a member is known to carry Raft, and no questions. The word of Raft then has to do.
	unaskable func(ident.MemberID) bool
	// distance is Options.Distance.
	distance func(addr string) peer.Distance

	dir  *datadir.Dir
	book *AddressBook

	topology [32]byte

	// New sets this before any question.
	net Network
}

// probeFunc asks the member at addr what it is.
type probeFunc func(ctx context.Context, addr string) (peer.ProbeReply, error)

// probePatiently is a probeFunc with all the patience of the dialer.
func (p *prober) probePatiently(ctx context.Context, addr string) (peer.ProbeReply, error) {
	return p.net.Probe(ctx, addr, p.request())
}

// askErasures is probePatiently for a restorer, which wants the user deletions in the member's old data from offset on.
func (p *prober) askErasures(ctx context.Context, addr string, offset uint64) (peer.ProbeReply, error) {
	r := p.request()
	r.Restoring = true
	r.ErasuresOffset = offset
	return p.net.Probe(ctx, addr, r)
}

func (p *prober) request() peer.ProbeRequest {
	self := p.dir.Member()
	return peer.ProbeRequest{Name: self.Name, Incarnation: self.Incarnation, TopologyDigest: p.topology}
}

// Probe is a probeFunc that waits for probeTimeout, or as long as the distance of the member needs.
func (p *prober) Probe(ctx context.Context, addr string) (peer.ProbeReply, error) {
	ctx, cancel := reach.WithLimit(ctx, probeTimeout, func() time.Duration { return p.distance(addr).Patience() })
	defer cancel()
	return p.probePatiently(ctx, addr)
}

// members asks members of roster with Probe.
func (p *prober) members(ctx context.Context, roster membership.Roster, ids []ident.MemberID) map[ident.MemberID]peer.ProbeReply {
	return p.probeAll(ctx, roster, ids, p.Probe)
}

// membersPatiently is members for a caller that takes silence as proof that a member is gone.
func (p *prober) membersPatiently(ctx context.Context, roster membership.Roster, ids []ident.MemberID) map[ident.MemberID]peer.ProbeReply {
	return p.probeAll(ctx, roster, ids, p.probePatiently)
}

// probeAll asks members of roster what they are, all at once. A member that does not respond is absent, as is one at whose address
// another member responds.
func (p *prober) probeAll(ctx context.Context, roster membership.Roster, ids []ident.MemberID, probe probeFunc) map[ident.MemberID]peer.ProbeReply {
	var (
		cluster = p.dir.Member().Cluster
		mu      sync.Mutex
		replies = make(map[ident.MemberID]peer.ProbeReply, len(ids))
		asked   sync.WaitGroup
	)
	for _, id := range ids {
		x, ok := roster.Member(id)
		if !ok {
			continue
		}
		asked.Go(func() {
			reply, err := probe(ctx, x.GRPCAddr)
			if err != nil || reply.Cluster != cluster || reply.ID != id {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			replies[id] = reply
		})
	}
	asked.Wait()
	return replies
}

// Followers asks members whether they follow this one, the leader, and returns those that do. Every check that
// counts live members asks here, when it runs: a member that failed a moment ago still has recent contact.
//
// What is guaranteed: each member that is returned was alive, with an open replica that followed this leader,
// after the call began. It may fail right after. A change that a check allowed then costs the quorum only if
// that failure, a new one, leaves too few of the voters that responded.
func (p *prober) Followers(ctx context.Context, ids []ident.MemberID) map[ident.MemberID]bool {
	self := p.dir.Member().ID
	follow := make(map[ident.MemberID]bool, len(ids))
	for id, reply := range p.members(ctx, p.book.Roster(), ids) {
		follow[id] = reply.Leader == self
	}

	for _, id := range ids {
		if _, replied := follow[id]; !replied && p.unaskable(id) {
			follow[id] = true
		}
	}
	return follow
}

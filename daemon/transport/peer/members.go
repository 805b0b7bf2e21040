package peer

import (
	"cmp"
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// Members has the membership of the cluster. Its methods are called from many goroutines; only NotifyRemoval may block.
type Members interface {
	// Standing returns why the stream of a peer has to end; nil: it may continue. It is called for every frame.
	Standing(Hello) *Refusal

	// Reports returns how far the replicas of this member are. Reported gets the same from a peer.
	Reports() []Report
	Reported(from ident.MemberID, reports []Report)

	// NotifyRemoval stores that this member was removed from its cluster, and returns nil once that is durable. An error
	// says that it was not removed, or that it could not be stored.
	NotifyRemoval(RemovalNotice) error
}

// Report sends the result of Members.Reports to every connected peer at once.
func (n *Network) Report() {
	for _, l := range *n.links.Load() {
		l.mu.Lock()
		l.mu.report = true
		l.mu.Unlock()
		beat.Wake(l.wake)
	}
}

// takeReport reports whether reports are due, once.
func (l *link) takeReport() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	due := l.mu.report
	l.mu.report = false
	return due
}

func (n *Network) reports() []*peerpb.Report {
	if n.opts.Members == nil {
		return nil
	}
	var all []*peerpb.Report
	for _, r := range n.opts.Members.Reports() {
		all = append(all, &peerpb.Report{Group: uint32(r.Group), Applied: r.Applied, AppliedTerm: r.AppliedTerm, Committed: r.Committed})
	}
	return all
}

// NotifyRemoval notifies the member at addr of its removal, and returns nil once that member has stored it. Errors are
// *ConnectError.
func (n *Network) NotifyRemoval(ctx context.Context, addr string, r RemovalNotice) error {
	request := &peerpb.FarewellRequest{
		Cluster: r.Cluster[:], Member: uint64(r.Member), Incarnation: r.Incarnation[:], Expired: r.Expired, RosterVersion: r.RosterVersion,
	}
	_, err := call(ctx, n.dialer, addr, openTimeout, peerpb.PeerClient.Farewell, request)
	return err
}

// Farewell hands on that this member is removed.
func (s *server) Farewell(ctx context.Context, p *peerpb.FarewellRequest) (*peerpb.FarewellReply, error) {
	r := RemovalNotice{Member: ident.MemberID(p.GetMember()), Expired: p.GetExpired(), RosterVersion: p.GetRosterVersion()}
	if err := cmp.Or(
		fill(r.Cluster[:], "farewell: cluster", p.GetCluster()),
		fill(r.Incarnation[:], "farewell: incarnation", p.GetIncarnation()),
	); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if s.net.opts.Members == nil {
		return nil, status.Error(codes.Unimplemented, "this member accepts no notices")
	}
	if err := s.net.opts.Members.NotifyRemoval(r); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return &peerpb.FarewellReply{}, nil
}

// standing returns an error if the stream of a peer has to end.
func (s *server) standing(h Hello) *Refusal {
	if s.net.opts.Members == nil {
		return nil
	}
	return s.net.opts.Members.Standing(h)
}

// reported hands on how far the replicas of a peer are.
func (s *server) reported(from ident.MemberID, f *peerpb.Frame) {
	if len(f.GetReports()) == 0 || s.net.opts.Members == nil {
		return
	}
	all := make([]Report, 0, len(f.GetReports()))
	for _, r := range f.GetReports() {
		all = append(all, Report{Group: ident.GroupID(r.GetGroup()), Applied: r.GetApplied(), AppliedTerm: r.GetAppliedTerm(), Committed: r.GetCommitted()})
	}
	s.net.opts.Members.Reported(from, all)
}

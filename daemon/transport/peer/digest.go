package peer

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// permitTimeout lets the leader ask the other voters before it responds, one after the other and each over a new connection.
const permitTimeout = 5 * openTimeout

const (
	// digestBytes is the size of a digest.
	digestBytes = 32
	// maxDigests bounds what is taken of one ping.
	maxDigests = 4096
)

// DigestReport is what a member's state of a group added up to right after a check.
type DigestReport struct {
	Group   ident.GroupID
	Index   uint64 // of the check
	Version uint16 // of the digest
	Sum     [digestBytes]byte
}

// digests is what this member reports, for a ping.
func (n *Network) digests() []*peerpb.DigestReport {
	if n.opts.Digests == nil {
		return nil
	}
	var all []*peerpb.DigestReport
	for _, d := range n.opts.Digests() {
		all = append(all, &peerpb.DigestReport{Group: uint32(d.Group), Index: d.Index, Version: uint32(d.Version), Sum: d.Sum[:]})
	}
	return all
}

// decodeDigests leaves out what is no report.
func decodeDigests(p []*peerpb.DigestReport) []DigestReport {
	all := make([]DigestReport, 0, min(len(p), maxDigests))
	for _, d := range p[:min(len(p), maxDigests)] {
		if len(d.GetSum()) != digestBytes || d.GetVersion() == 0 || d.GetVersion() > 1<<16-1 {
			continue
		}
		all = append(all, DigestReport{
			Group: ident.GroupID(d.GetGroup()), Index: d.GetIndex(), Version: uint16(d.GetVersion()), Sum: [digestBytes]byte(d.GetSum()),
		})
	}
	return all
}

// Permit asks the member at addr for a permit. Errors are *ConnectError; a refused permit is not an error.
func (n *Network) Permit(ctx context.Context, addr string, r PermitRequest) (PermitReply, error) {
	request := &peerpb.PermitRequest{Hello: encodeHello(r.Hello), Group: uint32(r.Group), GiveUp: r.GiveUp}
	p, err := call(ctx, n.dialer, addr, permitTimeout, peerpb.PeerClient.Permit, request)
	if err != nil {
		return PermitReply{}, err
	}
	return PermitReply{Granted: p.GetGranted(), Refused: p.GetRefused(), Term: p.GetTerm(), Window: time.Duration(p.GetWindowMs()) * time.Millisecond}, nil
}

// Permit passes a request of a peer to the leader's lifecycle.
func (s *server) Permit(ctx context.Context, p *peerpb.PermitRequest) (*peerpb.PermitReply, error) {
	hello, err := caller(ctx, p.GetHello())
	if err != nil {
		return nil, err
	}
	if s.net.opts.Snapshots == nil {
		return nil, status.Error(codes.Unimplemented, "this member gives no permits")
	}
	reply, err := s.net.opts.Snapshots.Permit(ctx, PermitRequest{Hello: hello, Group: ident.GroupID(p.GetGroup()), GiveUp: p.GetGiveUp()})
	if err != nil {
		return nil, unaryError(ctx, err)
	}
	return &peerpb.PermitReply{Granted: reply.Granted, Refused: reply.Refused, Term: reply.Term, WindowMs: uint64(reply.Window.Milliseconds())}, nil
}

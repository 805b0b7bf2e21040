package peer

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// OutboxRequest passes a delivery of an outbox to the leader. An accepted request only means that the leader will
// propose it; the state shows which operations the log has.
type OutboxRequest struct {
	Hello Hello
	Group ident.GroupID
	Write []byte // of command.EncodeWrite: one delivery
}

// Outboxes takes what peers deliver. It is called from many goroutines.
type Outboxes interface {
	// TakeOutbox handles r. A *Refusal is sent to the caller; after any other error the caller may try again.
	TakeOutbox(ctx context.Context, r OutboxRequest) error
}

// SendOutbox hands a delivery to the member at addr. Errors are *ConnectError.
func (n *Network) SendOutbox(ctx context.Context, addr string, r OutboxRequest) error {
	request := &peerpb.OutboxRequest{Hello: encodeHello(r.Hello), Group: uint32(r.Group), Write: r.Write}

	// A new connection needs several round trips until it carries a large delivery.
	timeout := openTimeout + n.Distance(addr).Patience()
	_, err := call(ctx, n.dialer, addr, timeout, peerpb.PeerClient.TakeOutbox, request)
	return err
}

// TakeOutbox hands a delivery of a peer on.
func (s *server) TakeOutbox(ctx context.Context, p *peerpb.OutboxRequest) (*peerpb.OutboxReply, error) {
	hello, err := caller(ctx, p.GetHello())
	if err != nil {
		return nil, err
	}
	if s.net.opts.Outboxes == nil {
		return nil, status.Error(codes.Unimplemented, "this member accepts no outboxes")
	}
	err = s.net.opts.Outboxes.TakeOutbox(ctx, OutboxRequest{Hello: hello, Group: ident.GroupID(p.GetGroup()), Write: p.GetWrite()})
	if err != nil {
		return nil, unaryError(ctx, err)
	}
	return &peerpb.OutboxReply{}, nil
}

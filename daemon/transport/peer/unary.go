package peer

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// unaryMethod is a unary RPC method of peerpb.PeerClient.
type unaryMethod[Request, Reply any] func(peerpb.PeerClient, context.Context, *Request, ...grpc.CallOption) (*Reply, error)

// call invokes method on the member at addr, over a dedicated connection. The timeout starts once TCP has
// connected. Errors are of type *ConnectError.
func call[Request, Reply any](ctx context.Context, d *Dialer, addr string, timeout time.Duration, method unaryMethod[Request, Reply], request *Request) (*Reply, error) {
	c, failed := d.connect(ctx, addr)
	if failed != nil {
		return nil, failed
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if timeout > keepaliveTime {
		defer c.keepAlive(ctx)()
	}

	var trailer metadata.MD
	reply, err := method(peerpb.NewPeerClient(c), d.Outgoing(ctx), request, grpc.Trailer(&trailer))
	if err != nil {
		return nil, c.Explain(ctx, err, trailer)
	}
	return reply, nil
}

// caller decodes a request's Hello and verifies it against the caller's certificate. It returns gRPC status
// errors.
func caller(ctx context.Context, p *peerpb.Hello) (Hello, error) {
	hello, err := decodeHello(p)
	if err != nil {
		return Hello{}, status.Error(codes.InvalidArgument, err.Error())
	}
	return hello, identify(ctx, hello)
}

// unaryError converts a handler's error to a gRPC status. For a *Refusal, it sends the reason in the trailer.
func unaryError(ctx context.Context, err error) error {
	return explainAnswer(err, func(refusal *Refusal) error {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(refusalTrailer, refusal.Reason)) // Without it, the caller still gets the detail.
		return status.Error(codes.FailedPrecondition, refusal.Detail)
	})
}

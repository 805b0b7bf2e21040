package proxy

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"

	"google.golang.org/grpc"

	"github.com/tidaldb/tidal/daemon/proxy/proxypb"
)

// headerClient marks a relayed request, and has the network address of its client. It is a header instead of a field of
// the message, so that members that do not know it ignore it.
const headerClient = "X-Tidal-Client"

// Relay has the member at addr run r as a request of the client at the network address client. That member checks the
// client's key again, and may forward the request as it would any other. The faults of a drill do not apply: they cut
// members off from each other, not from their clients.
//
// Relay returns the status and the header of the response, and a reader of its body, which has no size limit and ends
// with ctx. The caller closes it. Errors, also those of a read, are as of Do.
func (c *Client) Relay(ctx context.Context, addr, client string, r *Request) (*Response, io.ReadCloser, error) {
	relayed := *r
	relayed.First, relayed.Header = true, http.Header{}
	maps.Copy(relayed.Header, r.Header)
	relayed.Header.Set(headerClient, client)
	out, body, err := c.forward(ctx, addr, &relayed)
	if err != nil {
		return nil, nil, err
	}
	body.rest, out.Body = out.Body, nil
	return out, body, nil
}

// forward sends r, and returns the first part of the response and the parts that follow, which the caller closes.
func (c *Client) forward(ctx context.Context, addr string, r *Request) (*Response, *responseParts, error) {
	ctx, cancel := context.WithCancel(ctx)
	in := encodeRequest(ctx, r)
	call, used, err := begin(ctx, c, addr, func(ctx context.Context, to proxypb.RequestsClient) (grpc.ServerStreamingClient[proxypb.Response], error) {
		return to.Forward(ctx, in)
	})
	if err != nil {
		cancel()
		return nil, nil, err
	}
	parts := &responseParts{ctx: ctx, cancel: cancel, client: c, used: used, addr: addr, call: call}
	first, err := call.Recv()
	if err != nil {
		err = failed(ctx, addr, used.conn, call, err)
		_ = parts.Close()
		return nil, nil, err
	}
	return &Response{Status: int(first.GetStatus()), Header: decodeHeader(first.GetHeader()), Body: first.GetBody()}, parts, nil
}

// responseParts is the body of a response, as it arrives.
type responseParts struct {
	ctx    context.Context
	cancel context.CancelFunc
	client *Client
	used   *shared // nil: closed
	addr   string
	call   grpc.ServerStreamingClient[proxypb.Response]
	rest   []byte // of the last part, not read yet
}

// next returns the next part. Errors: io.EOF, *LostError.
func (p *responseParts) next() ([]byte, error) {
	part, err := p.call.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		err = &LostError{Addr: p.addr, Err: why(p.ctx, p.used.conn, p.call, err)}
	}
	return part.GetBody(), err
}

// Read implements io.Reader.
func (p *responseParts) Read(b []byte) (n int, err error) {
	for len(p.rest) == 0 {
		p.rest, err = p.next()
		if err != nil {
			return 0, err
		}
	}
	n = copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

// Close ends the call, whether or not its response was read to the end.
func (p *responseParts) Close() error {
	p.cancel()
	if p.used != nil {
		p.client.end(p.used)
		p.used = nil
	}
	return nil
}

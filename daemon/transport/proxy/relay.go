package proxy

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"

	"google.golang.org/grpc"

	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

// headerClient marks a relayed request, and carries its client's network address.
const headerClient = "X-Tidal-Client"

// Relay asks the member at addr to handle r as if it came directly from the network address client. That
// member checks the API key again, and may forward the request like any other. Injected faults do not apply,
// because they separate members from each other, not from clients.
//
// Relay returns the response's status and headers, and a reader for its body, which has no size limit and is
// cancelled with ctx. The caller must close it. Relay and the reader return the same error types as Do.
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

// forward sends r to addr. It returns the first part of the response and a stream of the remaining parts,
// which the caller must close.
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

// responseParts is a streaming response body.
type responseParts struct {
	ctx    context.Context
	cancel context.CancelFunc
	client *Client
	used   *shared // nil after Close
	addr   string
	call   grpc.ServerStreamingClient[proxypb.Response]
	rest   []byte // unread remainder of the last part
}

// next returns the next part, io.EOF at the end of the response, or a *LostError if the response was
// interrupted.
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

// Close cancels the RPC and releases the connection, discarding any unread data.
func (p *responseParts) Close() error {
	p.cancel()
	if p.used != nil {
		p.client.end(p.used)
		p.used = nil
	}
	return nil
}

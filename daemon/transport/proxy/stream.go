package proxy

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

// Stream is a request whose body and response travel at the same time. One goroutine may write while another reads.
type Stream struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	client *Client
	addr   string
	conn   *peer.Conn
	call   grpc.BidiStreamingClient[proxypb.Request, proxypb.Response]
	rest   []byte // of the response, not read yet
}

// Open sends r to the member at addr. Its body follows with Write and CloseWrite. The stream ends with ctx; close it.
// An error is an *UnreachedError.
func (c *Client) Open(ctx context.Context, addr string, r *Request) (*Stream, error) {
	if err := c.pass(ctx, addr, r); err != nil {
		return nil, err
	}
	s := &Stream{client: c, addr: addr}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	in := encodeRequest(context.WithoutCancel(ctx), r) // a stream has no deadline
	var used *shared
	var err error
	s.call, used, err = begin(s.ctx, c, addr, func(ctx context.Context, to proxypb.RequestsClient) (grpc.BidiStreamingClient[proxypb.Request, proxypb.Response], error) {
		return to.Stream(ctx)
	})
	if err == nil {
		s.conn = used.conn
		context.AfterFunc(s.ctx, func() { c.end(used) })
		err = s.send(in)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// send sends a part. If the call has ended, Response and Read have the reason.
func (s *Stream) send(part *proxypb.Request) error {
	if err := s.call.Send(part); err != nil && !errors.Is(err, io.EOF) {
		return &LostError{Addr: s.addr, Err: why(s.ctx, s.conn, s.call, err)}
	}
	return nil
}

// Write sends a part of the request's body, in messages of at most partBytes.
func (s *Stream) Write(p []byte) (n int, err error) {
	for part := range slices.Chunk(p, partBytes) {
		if err := s.send(&proxypb.Request{Body: part}); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// CloseWrite ends the request's body.
func (s *Stream) CloseWrite() error { return s.call.CloseSend() }

// Response returns the beginning of the response: Read returns its body, but for a problem, which is complete. It
// waits for as long as within says; 0: for as long as the stream lasts. Errors as of Do.
func (s *Stream) Response(within time.Duration) (*Response, error) {
	if within > 0 {
		late := time.AfterFunc(within, func() { s.cancel(context.DeadlineExceeded) })
		defer late.Stop()
	}
	part, err := s.call.Recv()
	if err != nil {
		return nil, failed(s.ctx, s.addr, s.conn, s.call, err)
	}
	out := &Response{Status: int(part.GetStatus()), Header: decodeHeader(part.GetHeader())}
	if s.rest = part.GetBody(); out.Status/100 == 2 {
		return out, nil
	}
	out.Body, err = io.ReadAll(io.LimitReader(s, maxResponseBytes+1))
	if err == nil && len(out.Body) > maxResponseBytes {
		err = tooLarge(s.addr)
	}
	return out, err
}

// Read reads the response's body. Errors: io.EOF, *LostError.
func (s *Stream) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		part, err := s.call.Recv()
		if errors.Is(err, io.EOF) {
			return 0, io.EOF
		}
		if err != nil {
			err = why(s.ctx, s.conn, s.call, err)
		} else {
			err = s.client.opts.Dialer.Cut(peer.Party{Addr: s.addr})
		}
		if err != nil {
			return 0, &LostError{Addr: s.addr, Err: err}
		}
		s.rest = part.GetBody()
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// Close ends the stream, whether or not it is complete.
func (s *Stream) Close() { s.cancel(nil) }

// Stream runs a request whose body comes in parts.
func (s *Server) Stream(call grpc.BidiStreamingServer[proxypb.Request, proxypb.Response]) error {
	first, err := call.Recv()
	if err != nil {
		return err
	}
	body := &streamedBody{parts: make(chan []byte, partsAhead), moved: make(chan struct{}, 1), done: make(chan struct{})}
	defer close(body.done)
	s.receiving.Go(func() {
		body.end = s.receive(call, body)
		close(body.parts)
	})
	return s.run(first, call, body, -1)
}

// receive passes the parts of a body on, and returns why it ended; io.EOF: it is complete. It ends with the call.
func (s *Server) receive(call grpc.BidiStreamingServer[proxypb.Request, proxypb.Response], to *streamedBody) error {
	from := peer.Party{Name: peer.CallerName(call.Context())}
	for {
		part, err := call.Recv()
		if err == nil {
			err = s.opts.Faults.Cut(from)
		}
		if err != nil {
			return err
		}
		select {
		case to.parts <- part.GetBody():
		case <-to.done:
			return io.ErrClosedPipe
		}
	}
}

// Wait returns once nothing is received any longer. The gRPC server must have stopped.
func (s *Server) Wait() { s.receiving.Wait() }

// partsAhead is how many parts are received before the handler reads them.
const partsAhead = 8

// streamedBody is the body of a request that comes in parts.
type streamedBody struct {
	parts chan []byte
	end   error         // why it ended; set before parts is closed
	done  chan struct{} // closed: the handler has returned
	rest  []byte        // of the last part

	until atomic.Int64  // Unix nanoseconds: when a read ends that waits; 0: never
	moved chan struct{} // capacity 1: until is in the past
}

// SetReadDeadline sets the time of the next reads. One in the past also ends a read that waits.
func (b *streamedBody) SetReadDeadline(t time.Time) error {
	if t.IsZero() {
		b.until.Store(0)
		return nil
	}
	if b.until.Store(t.UnixNano()); !t.After(time.Now()) {
		beat.Wake(b.moved)
	}
	return nil
}

// Read returns what has come, as much as p holds, and waits only if that is nothing.
func (b *streamedBody) Read(p []byte) (n int, err error) {
	for len(b.rest) == 0 {
		if b.rest, err = b.next(); err != nil {
			return 0, err
		}
	}
	for {
		m := copy(p[n:], b.rest)
		n, b.rest = n+m, b.rest[m:]
		if n == len(p) {
			return n, nil
		}
		select {
		case b.rest = <-b.parts:
			if b.rest == nil { // the end, which the next read returns
				return n, nil
			}
		default:
			return n, nil
		}
	}
}

// next waits for a part.
func (b *streamedBody) next() ([]byte, error) {
	for {
		until := b.until.Load()
		left := time.Duration(math.MaxInt64)
		if until != 0 {
			left = time.Until(time.Unix(0, until))
		}
		if left <= 0 {
			return nil, os.ErrDeadlineExceeded
		}
		timer := time.NewTimer(left)
		select {
		case part, ok := <-b.parts:
			timer.Stop()
			if !ok {
				return nil, b.end
			}
			return part, nil
		case <-b.moved:
			timer.Stop()
		case <-timer.C:
		}
	}
}

// Close implements io.Closer.
func (b *streamedBody) Close() error { return nil }

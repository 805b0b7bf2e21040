package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

// partBytes is the size of the parts in which a response is sent, unless it is flushed earlier.
const partBytes = 256 << 10

// Caller is the member that sent a request.
type Caller struct {
	Name    string // as it calls itself
	KeyName string // name of the client's API key; empty: none
	First   bool   // this member may forward the request
	Client  string // network address of the client whose request the caller relays; empty: it is not relayed
}

type callerKey struct{}

// CallerOf returns the member that sent the request of ctx. ok is false for a request of a client.
func CallerOf(ctx context.Context) (c Caller, ok bool) {
	c, ok = ctx.Value(callerKey{}).(Caller)
	return c, ok
}

// ServerOptions configures NewServer.
type ServerOptions struct {
	// Handler runs a request, whose context CallerOf knows. An error says that it did not run. Required.
	Handler func(http.ResponseWriter, *http.Request) error
	// Write puts writes into the log, which this member must lead, in their order. Each Err is an *api.Problem. An
	// error says that none was put there. Required.
	Write  func(ctx context.Context, cluster string, writes []Write) ([]Result, error)
	Faults *peer.Faults // nil: there are no drills
}

// Server runs the requests of other members.
type Server struct {
	proxypb.UnimplementedRequestsServer
	opts      ServerOptions
	receiving sync.WaitGroup // the bodies of streams
}

// NewServer returns a server. Register it with package peer, which checks the credentials of every call.
func NewServer(opts ServerOptions) *Server { return &Server{opts: opts} }

// Register adds the server to the services of a gRPC server.
func (s *Server) Register(r grpc.ServiceRegistrar) { proxypb.RegisterRequestsServer(r, s) }

// Forward runs one request.
func (s *Server) Forward(in *proxypb.Request, call grpc.ServerStreamingServer[proxypb.Response]) error {
	return s.run(in, call, io.NopCloser(bytes.NewReader(in.GetBody())), int64(len(in.GetBody())))
}

// sender sends a response.
type sender interface {
	grpc.ServerStream
	Send(*proxypb.Response) error
}

// run runs a request; length is that of its body, -1: unknown.
func (s *Server) run(in *proxypb.Request, call sender, body io.ReadCloser, length int64) (err error) {
	ctx := call.Context()
	at, err := url.ParseRequestURI(in.GetUri())
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	header := decodeHeader(in.GetHeader())
	caller := Caller{Name: peer.CallerName(ctx), KeyName: in.GetKeyName(), First: in.GetFirst(), Client: header.Get(headerClient)}
	if caller.Client == "" && !PassesFaults(in.GetMethod(), at.Path) {
		if err := peer.Silence(ctx, s.opts.Faults, caller.Name); err != nil {
			return err
		}
	}
	r := (&http.Request{
		Method: in.GetMethod(), URL: at, RequestURI: in.GetUri(), Proto: "HTTP/2.0", ProtoMajor: 2,
		Header: header, TLS: TLSOf(ctx), Body: body, ContentLength: length,
	}).WithContext(context.WithValue(ctx, callerKey{}, caller))
	w := &responseWriter{call: call, header: http.Header{}, body: body}
	defer abort(&err)
	if err := s.opts.Handler(w, r); err != nil {
		return peer.Refuse(call, peer.ReasonNotServing, err.Error())
	}
	if w.status == 0 && ctx.Err() != nil { // the handler has given up, which must not look like 200 OK
		return status.FromContextError(ctx.Err()).Err()
	}
	return w.end()
}

// abort ends a call with an error if its handler has panicked with http.ErrAbortHandler, as in net/http.
func abort(err *error) {
	if v := recover(); v == http.ErrAbortHandler { //nolint:errorlint // a panic's value
		*err = status.Error(codes.Aborted, "the response broke off")
	} else if v != nil {
		panic(v)
	}
}

// TLSOf returns the TLS connection of the call that ctx belongs to; nil: it has none.
func TLSOf(ctx context.Context) *tls.ConnectionState {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			return &info.State
		}
	}
	return nil
}

// responseWriter sends a response in parts. The member that forwards has the deadlines of its client; when it gives up,
// the context of the request ends, and with it every wait here.
type responseWriter struct {
	call   sender
	body   io.Reader // of the request
	header http.Header
	status int    // 0: not known yet
	begun  bool   // the first part was sent
	part   []byte // of the body, not sent yet
}

// Header implements http.ResponseWriter.
func (w *responseWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *responseWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
	}
}

// Write implements io.Writer.
func (w *responseWriter) Write(p []byte) (n int, err error) {
	w.WriteHeader(http.StatusOK)
	for n < len(p) {
		more := p[n:min(len(p), n+partBytes-len(w.part))]
		w.part = append(w.part, more...)
		n += len(more)
		if len(w.part) == partBytes {
			if err := w.FlushError(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// FlushError sends what was written. With the other methods below it is for http.ResponseController.
func (w *responseWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	part := &proxypb.Response{Body: w.part}
	if !w.begun {
		w.begun = true
		part.Status, part.Header = uint32(w.status), encodeHeader(w.header)
	}
	err := w.call.Send(part)
	w.part = w.part[:0]
	return err
}

// SetReadDeadline ends the reading of a body that comes in parts; any other is here.
func (w *responseWriter) SetReadDeadline(t time.Time) error {
	if body, ok := w.body.(*streamedBody); ok {
		return body.SetReadDeadline(t)
	}
	return nil
}

// SetWriteDeadline does nothing: the caller has the deadline.
func (w *responseWriter) SetWriteDeadline(time.Time) error { return nil }

// EnableFullDuplex does nothing: a call always is.
func (w *responseWriter) EnableFullDuplex() error { return nil }

// end sends what is left.
func (w *responseWriter) end() error {
	if w.begun && len(w.part) == 0 {
		return nil
	}
	if err := w.FlushError(); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

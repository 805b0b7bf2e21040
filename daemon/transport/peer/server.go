package peer

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// Headers of every call.
const (
	authorization = "authorization" // the peer key, after bearer
	bearer        = "Bearer "
	callerName    = "tidal-from" // the name of the caller, which the faults of a drill use
)

// streamWorkers are goroutines that are kept for calls, with the stacks that calls need: to grow one took a tenth of the time
// of a short call. When all are busy, a call gets one of its own.
const streamWorkers = 16

const (
	// maxHeaderBytes bounds the headers of a call, which arrive before the caller is known.
	maxHeaderBytes = 32 << 10
	// maxIdle is how long a connection may be open without a call; package proxy keeps one for half of that.
	maxIdle = 2 * time.Minute
)

// server answers the calls of peers.
type server struct {
	peerpb.UnimplementedPeerServer
	net     *Network
	buffers frameBuffers
}

func newServer(n *Network) *grpc.Server {
	opts := []grpc.ServerOption{
		grpc.WaitForHandlers(true), // Stop joins them
		grpc.NumStreamWorkers(streamWorkers),
		grpc.ForceServerCodecV2(newCodec()),
		grpc.MaxRecvMsgSize(MaxMessageBytes),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.ConnectionTimeout(openTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: maxIdle, Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.InitialWindowSize(windowBytes),
		grpc.InitialConnWindowSize(windowBytes),
		grpc.ReadBufferSize(bufferBytes),
		grpc.WriteBufferSize(bufferBytes),
		// An interceptor would be too late: gRPC stores the whole request of a unary call first.
		grpc.InTapHandle(func(ctx context.Context, _ *tap.Info) (context.Context, error) { return ctx, n.authorise(ctx) }),
		grpc.UnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if err := n.silence(ctx, info.FullMethod); err != nil {
				return nil, err
			}
			return handle(ctx, req)
		}),
		grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			if err := n.silence(stream.Context(), info.FullMethod); err != nil {
				return err
			}
			if n.opts.Keys != nil {
				stream = &keyedStream{stream, n}
			}
			return handle(srv, stream)
		}),
	}
	if n.opts.TLS != nil {
		opts = append(opts, grpc.Creds(credentials.NewTLS(n.opts.TLS)))
	}
	s := grpc.NewServer(opts...)
	peerpb.RegisterPeerServer(s, &server{net: n, buffers: frameBuffers{&sync.Pool{}}})
	if n.opts.Services != nil {
		n.opts.Services(s)
	}
	return s
}

// Probe answers a caller that has the key.
func (s *server) Probe(ctx context.Context, p *peerpb.ProbeRequest) (*peerpb.ProbeReply, error) {
	r, err := decodeProbeRequest(p)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	return encodeProbeReply(s.net.opts.Handler.Probe(r)), nil
}

// Stream answers the handshake, then delivers what arrives until the stream ends.
func (s *server) Stream(stream grpc.BidiStreamingServer[peerpb.Frame, peerpb.Frame]) error {
	first, err := s.receive(stream)
	if err != nil {
		return err
	}
	hello, err := decodeHello(first.GetHello())
	if err != nil {
		s.net.metrics.receiveDropped.WithLabelValues(dropMalformed).Inc()
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if err := identify(stream.Context(), hello); err != nil {
		return err
	}
	from := Party{ID: hello.Member, Name: hello.Name}
	if refusal := s.contend(hello); refusal != nil {
		return s.refuse(stream, hello, refusal)
	}
	reply, refusal := s.net.opts.Handler.Hello(hello)
	if refusal != nil {
		return s.refuse(stream, hello, refusal)
	}
	if isForAnother(stream.Context(), reply.Member) {
		// The reply tells the caller whom it has reached. A session would replace the one that it has with this member.
		return stream.Send(&peerpb.Frame{Hello: encodeHello(reply)})
	}

	here, ok := s.net.sessions.open(hello, stream)
	if !ok {
		return status.Error(codes.Unavailable, "another process of this identity connected first: try again")
	}
	defer s.net.sessions.end(here)
	if err := stream.SetHeader(s.net.reachedPeers()); err != nil {
		return err
	}
	if err := here.send(&peerpb.Frame{Hello: encodeHello(reply)}); err != nil {
		return err
	}
	source := callerIP(stream.Context())
	if l := s.net.link(hello.Member); l != nil {
		l.offerLead(source)
		beat.Wake(l.hint) // it is up: our own stream to it need not wait for its pause to end
	}
	live, stopWatching := s.net.watchLiveness(stream.Context(), here)
	defer stopWatching()
	deliver := func(g ident.GroupID, msgs []*pb.Message) { s.net.opts.Handler.Deliver(hello.Member, g, msgs) }
	missed := false // a fault dropped what is said only once
	for {
		f, err := s.receive(stream)
		if err != nil {
			// The rotation of a key also ends a stream, and that is no fault of the link. A stream that the peer has replaced may
			// time out long after the interruption, which must not count twice.
			broken := status.Code(err) != codes.Unauthenticated && s.net.sessions.isNewest(here)
			if l := s.net.link(hello.Member); l != nil && broken {
				l.breaks.Add(1)
			}
			return err
		}
		if s.net.opts.Faults.Judge(from, In).Drop {
			for _, b := range f.GetBatches() {
				s.net.metrics.receiveDropped.WithLabelValues(dropFault).Add(float64(len(b.GetMessages())))
			}
			missed = missed || len(f.GetOpened()) > 0
			continue
		}
		if missed { // a new stream begins with all of it
			return status.Error(codes.Unavailable, "a fault of a drill dropped a notice that is sent only once")
		}
		if refusal := here.takes(f); refusal != nil {
			return s.refuse(stream, hello, refusal)
		}
		if l := s.net.link(hello.Member); l != nil {
			l.noteReceived()
			l.noteResponses(f)
			if f.GetPing() != 0 { // A lead lasts for one attempt, and this one is still good.
				l.offerLead(source)
			}
		}
		if refusal := s.standing(hello); refusal != nil {
			return s.refuse(stream, hello, refusal)
		}
		live.received(f)
		if n := deliverBatches(f.GetBatches(), hello.Member, reply.Member, deliver); n > 0 {
			s.net.metrics.receiveDropped.WithLabelValues(dropMisaddressed).Add(float64(n))
		}
		s.notices(hello.Member, f)
		if ping := f.GetPing(); ping != 0 && !s.net.opts.Faults.Judge(from, Out).Drop {
			if err := here.send(&peerpb.Frame{Pong: ping, Clock: s.net.opts.Now().UnixMilli()}); err != nil {
				return err
			}
		}
	}
}

// receive takes the next frame and counts it.
func (s *server) receive(stream grpc.BidiStreamingServer[peerpb.Frame, peerpb.Frame]) (*peerpb.Frame, error) {
	f, err := stream.Recv()
	switch status.Code(err) {
	case codes.OK:
		s.net.metrics.receivedFrames.Inc()
		for _, b := range f.GetBatches() {
			s.net.metrics.receivedMessages.Add(float64(len(b.GetMessages())))
		}
	case codes.Internal, codes.ResourceExhausted: // gRPC could not decode it, or it is too large
		s.net.metrics.receiveDropped.WithLabelValues(dropMalformed).Inc()
	}
	return f, err
}

// refusalLevel returns the level at which a failed connection is logged; r may be nil. Every join and every first start has a
// moment in which the others call a member that belongs to no cluster yet.
func refusalLevel(r *Refusal) slog.Level {
	if r != nil && r.Reason == ReasonNotInitialized {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

func (s *server) refuse(stream grpc.ServerStream, hello Hello, r *Refusal) error {
	s.net.metrics.refusals.WithLabelValues("given", reasonLabel(r.Reason)).Inc()
	if held, ok := s.net.refusals.allow(time.Now()); ok {
		s.net.opts.Logger.Log(stream.Context(), refusalLevel(r), "peer session refused", slog.Any("peer", hello.Member), slog.String("name", hello.Name),
			slog.String("reason", r.Reason), slog.String("detail", r.Detail), slog.Int("held_back", held))
	}
	return Refuse(stream, r.Reason, r.Detail)
}

// Refuse returns the error of a call that was not carried out, for a reason of this package.
func Refuse(stream grpc.ServerStream, reason, detail string) error {
	stream.SetTrailer(metadata.Pairs(refusalTrailer, reason))
	return status.Error(codes.FailedPrecondition, detail)
}

// silence gives a call of this package that a fault drops no response for as long as the fault lasts. Other services do
// the same with Silence, as they know what may pass.
func (n *Network) silence(ctx context.Context, method string) error {
	if !strings.HasPrefix(method, "/"+peerpb.Peer_ServiceDesc.ServiceName+"/") {
		return nil
	}
	return Silence(ctx, n.opts.Faults, CallerName(ctx))
}

// CallerName returns the name that the caller of ctx gives itself; empty: none.
func CallerName(ctx context.Context) string {
	if names := metadata.ValueFromIncomingContext(ctx, callerName); len(names) > 0 {
		return names[0]
	}
	return ""
}

// Silence returns at once unless a fault cuts the connection to the member called name. In that case it returns the
// error of its call once the fault is over or the caller has given up.
func Silence(ctx context.Context, faults *Faults, name string) error {
	if name == "" {
		return nil
	}
	if err := faults.Silence(ctx, Party{Name: name}); err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	return nil
}

// authorise checks every call before its request arrives: it asks for the peer key; without one it asks for a verified
// certificate or a caller on this host. The comparison takes the same time wherever the keys differ.
func (n *Network) authorise(ctx context.Context) error {
	if n.opts.Keys == nil {
		if p, ok := grpcpeer.FromContext(ctx); ok && (verified(p.AuthInfo) || onLoopback(p.Addr)) {
			return nil
		}
		return status.Error(codes.Unauthenticated, "without a peer key, only connections from this host are accepted")
	}
	for _, v := range metadata.ValueFromIncomingContext(ctx, authorization) {
		if key, ok := strings.CutPrefix(v, bearer); ok && n.opts.Keys.Accepts(key) {
			return nil
		}
	}
	return status.Error(codes.Unauthenticated, "the peer key is missing or wrong")
}

// keyedStream is a stream that ends when the key of its caller is no longer accepted: a stream may last for months.
type keyedStream struct {
	grpc.ServerStream
	net *Network
}

// RecvMsg implements grpc.ServerStream.
func (s *keyedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	return s.net.authorise(s.Context())
}

// SendMsg implements grpc.ServerStream.
func (s *keyedStream) SendMsg(m any) error {
	if err := s.net.authorise(s.Context()); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// identify checks that the certificate of a caller, if it has shown one, is for the host at which it says that
// peers reach it. So a member that others could not verify when they connect to it cannot connect to them.
func identify(ctx context.Context, h Hello) error {
	p, ok := grpcpeer.FromContext(ctx)
	if !ok || !verified(p.AuthInfo) {
		return nil
	}
	host, _, err := net.SplitHostPort(h.GRPCAddr)
	if err == nil {
		err = p.AuthInfo.(credentials.TLSInfo).State.PeerCertificates[0].VerifyHostname(host)
	}
	if err != nil {
		return status.Errorf(codes.Unauthenticated, "the certificate does not fit the address that member %s (%s) advertises, %q: %v", h.Member, h.Name, h.GRPCAddr, err)
	}
	return nil
}

func verified(info credentials.AuthInfo) bool {
	t, ok := info.(credentials.TLSInfo)
	return ok && len(t.State.VerifiedChains) > 0
}

func onLoopback(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

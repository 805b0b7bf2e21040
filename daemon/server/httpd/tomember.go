package httpd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// maxRelayed limits the requests that a member relays concurrently. Each can buffer a full gRPC flow control
// window.
const maxRelayed = 256

type targetKey struct{}

// withoutRelayPrefix rewrites a request for /relay/NAME/PATH to /PATH, and stores NAME for targetOf. It
// strips only one prefix, and none from a peer's request. A remaining prefix matches no route, so a request
// is relayed at most once.
func withoutRelayPrefix(r *http.Request) *http.Request {
	rest, ok := strings.CutPrefix(r.URL.EscapedPath(), api.PathRelay)
	if !ok {
		return r
	}
	escaped, rest, ok := strings.Cut(rest, "/")
	name, badName := url.PathUnescape(escaped)
	path, badPath := url.PathUnescape(rest)
	if _, ofMember := proxy.CallerOf(r.Context()); ofMember || !ok || badName != nil || badPath != nil {
		return r
	}
	r = r.Clone(context.WithValue(r.Context(), targetKey{}, name))
	r.URL.Path, r.URL.RawPath = "/"+path, "/"+rest
	return r
}

// targetOf returns the name of the member that r should be relayed to, or "" if there is none.
func targetOf(r *http.Request) string {
	name, _ := r.Context().Value(targetKey{}).(string)
	return name
}

// memberRelay proxies requests to the member given in their path, for clients that cannot reach it directly.
type memberRelay struct {
	*forwarder
	client    *proxy.Client
	followers *followers
	running   atomic.Int64
}

// to relays r to the named peer, and streams the response back. The caller must have authorized the client
// for rt. If follow is set, the response is an unbounded stream.
func (s *memberRelay) to(w http.ResponseWriter, r *request, rt route, name string, follow bool) error {
	switch {
	case r.marked:
		return api.NewProblem(api.CodeNotLeader, "this request is for "+quoted(name))
	case rt.maxBody == aStream || rt.forMembers():
		return api.BadField("", "%s %s cannot be relayed; send it without %sNAME", rt.method, rt.path, api.PathRelay)
	}
	if err := s.self.Removed(); err != nil { // its roster is no longer the cluster's
		return err
	}
	addr, _, err := s.self.Find(name)
	if err != nil {
		return err
	}
	defer s.running.Add(-1)
	if n := s.running.Add(1); n > maxRelayed {
		return api.NewProblem(api.CodeOverloaded, fmt.Sprintf("this member is already relaying %d requests, which is the limit", maxRelayed)).Exceeds(float64(n), maxRelayed, "requests")
	}
	// The other member limits how long the route takes, and writePieces how long the client takes to read.
	control := http.NewResponseController(w)
	if err := errors.Join(control.SetReadDeadline(time.Time{}), control.SetWriteDeadline(time.Time{})); err != nil {
		return fmt.Errorf("remove the deadlines of a request: %w", err)
	}
	ctx := r.Context()
	if follow {
		var stop context.CancelCauseFunc
		ctx, stop = s.followers.until(ctx)
		defer stop(nil)
	}
	a, body, err := s.client.Relay(ctx, addr, r.RemoteAddr, s.forwarded(r))
	if err != nil {
		return withoutResponse(name, err, r.reads())
	}
	defer func() { _ = body.Close() }()
	maps.Copy(w.Header(), a.Header)
	w.Header().Set(api.HeaderRelay, s.self.Position().Member)
	w.WriteHeader(a.Status)
	for piece, n := make([]byte, pieceBytes), 0; ; {
		if writePieces(w, piece[:n]) != nil || follow && control.Flush() != nil || errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			panic(http.ErrAbortHandler) // the response has begun, and must not look complete
		}
		n, err = body.Read(piece)
	}
}

package httpd

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// forwarder runs a request where it has to run.
type forwarder struct {
	self    *status.Self
	cluster *status.Cluster
	router  *proxy.Router
}

// onLeader runs a request on the leader: here, or by forwarding it whole.
func (s *forwarder) onLeader(w http.ResponseWriter, r *request, h handler) error {
	return s.router.OnLeader(r.Context(), r.marked, func() error { return h(w, r) }, func(l proxy.Leader) error {
		a, err := s.router.ToLeader(r.forwarding(), l, s.forwarded(r), r.patience())
		if err != nil {
			return err
		}
		relay(w, a)
		return nil
	})
}

// onMember runs a request on the member called name: here, or by forwarding it once.
func (s *forwarder) onMember(w http.ResponseWriter, r *request, name string, h handler) error {
	addr, self, err := s.self.Find(name)
	if err != nil {
		return err
	}
	if self {
		return h(w, r)
	}
	if r.marked {
		return api.NewProblem(api.CodeNotLeader, fmt.Sprintf("this request is for %s", name))
	}
	if !r.reads() { // without a response, the outcome would be unknown
		if err := s.cluster.Awake(r.Context(), name, addr); err != nil {
			return err
		}
	}
	a, err := s.router.To(r.forwarding(), addr, s.forwarded(r), r.patience())
	if err != nil {
		return withoutResponse(name, err, r.reads())
	}
	if err := hold(w, len(a.Body)); err != nil {
		return err
	}
	relay(w, a)
	return nil
}

// withoutResponse is the error of a request to the member called name, with that name. A request that only reads has no
// outcome that could be unknown.
func withoutResponse(name string, err error, reads bool) error {
	if unreached, ok := errors.AsType[*proxy.UnreachedError](err); ok {
		return api.NewProblem(api.CodeMemberUnreached, fmt.Sprintf("%s could not be reached at %s: %s", name, unreached.Addr, unreached.Reason()))
	}
	if lost, ok := errors.AsType[*proxy.LostError](err); ok && reads {
		return api.NewProblem(api.CodeMemberUnreached, fmt.Sprintf("%s at %s did not respond: %s", name, lost.Addr, lost.Reason()))
	}
	return err
}

// forwarded returns r as another member gets it.
func (s *forwarder) forwarded(r *request) *proxy.Request {
	h := http.Header{api.HeaderCluster: {s.self.Cluster().String()}} // another member may use an outdated address
	h.Set(api.HeaderRequestID, r.seen.ID)
	for _, name := range []string{"Authorization", "Content-Type", "Accept", "Last-Event-ID", "Idempotency-Key", "If-Match", "If-None-Match", api.HeaderBackupReports} {
		if v := r.Header.Values(name); len(v) > 0 {
			h[name] = v
		}
	}
	return &proxy.Request{Method: r.Method, URI: withGrants(r.URL.RequestURI(), r.key), Header: h, Body: r.body}
}

// relay writes the response of another member as it came.
func relay(w http.ResponseWriter, a *proxy.Response) {
	relayHeader(w.Header(), a.Header)
	w.WriteHeader(a.Status)
	_, _ = w.Write(a.Body) // an error means that the caller is gone
}

func relayHeader(to, from http.Header) {
	for name, v := range from {
		if name == "Content-Type" || name == "Retry-After" || name == "Etag" || strings.HasPrefix(name, "Tidal-") {
			to[name] = v
		}
	}
}

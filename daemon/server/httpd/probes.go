package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

// AddProbes serves /healthz, /readyz and /readyz/writes on the mux of another listener. The kubelet and most load balancers
// have no client certificate, so they cannot probe the API's own listener if that requires one.
func (s *Server) AddProbes(mux *http.ServeMux) {
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		_ = s.reports.healthz(w, nil) // It returns no errors, and neither do the others.
	})
	mux.HandleFunc("GET /readyz", s.unlessStopping(s.reports.readyz))
	mux.HandleFunc("GET /readyz/writes", s.unlessStopping(s.reports.readyzWrites))
}

func (s *Server) unlessStopping(ready handler) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		s.mu.Lock()
		draining := s.mu.draining
		s.mu.Unlock()
		if !draining {
			_ = ready(w, nil)
			return
		}
		// The other listener stays open while the API already refuses connections.
		_ = writeStopping(w)
	}
}

func writeStopping(w http.ResponseWriter) error {
	return writeReady(w, api.Ready{
		Checks:   []api.ReadyCheck{{Name: "serving", Detail: "the member is stopping"}},
		Warnings: []api.ReadyCheck{},
	})
}

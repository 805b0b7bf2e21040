package httpd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// Counter returns a function that does for one write what endpoint does to name it and to count it.
func (s *Server) Counter() func() {
	rt := route{method: "POST", path: "/signals", class: writeOnLeader, role: auth.Write}
	w, header, start := &recorder{}, http.Header{}, time.Now()
	r := &w.request
	r.Request, r.seen.Route, r.seen.Collection = httptest.NewRequest("POST", "/signals", nil), "POST /signals", "films"
	return func() {
		r.seen.ID = requestID(r.Header)
		header.Set(api.HeaderRequestID, r.seen.ID)
		s.count(&rt, w, start, time.Millisecond)
	}
}

func FuzzRequestID(f *testing.F) {
	f.Add("order-17", "")
	f.Add("a\nb", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	f.Add("a\n", "00-")
	f.Fuzz(func(t *testing.T, given, parent string) {
		id := requestID(http.Header{api.HeaderRequestID: {given}, "Traceparent": {parent}})
		if id == "" || len(id) > 128 || strings.ContainsFunc(id, func(c rune) bool { return c <= ' ' || c > '~' || c == '"' }) {
			t.Errorf("id %q", id)
		}
	})
}

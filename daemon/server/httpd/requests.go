package httpd

import (
	"cmp"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// mostLogged limits how many requests of one kind are logged in ten seconds, so that a client cannot flood
// the log. Further requests are logged at debug level.
const mostLogged = 10

var (
	validRequestID = regexp.MustCompile(`^[\w.:/+=@-]{1,128}$`)
	traceparent    = regexp.MustCompile(`^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}`)
)

// requestID returns the id of a request with the header h: see api.HeaderRequestID. An invalid id is ignored, because a proxy
// may have added it.
func requestID(h http.Header) string {
	if id := h.Get(api.HeaderRequestID); validRequestID.MatchString(id) {
		return id
	}
	if parent := h.Get("Traceparent"); traceparent.MatchString(parent) && strings.Trim(parent[3:35], "0") != "" {
		return strings.Clone(parent[3:35])
	}
	return strconv.FormatUint(rand.Uint64()|1<<63, 16)
}

// note records that r has failed with p, unless p is nil.
func (r *request) note(p *api.Problem) {
	if p != nil {
		r.seen.Status, r.seen.Code = p.Status, p.Code
	}
}

// collection returns the collection that r refers to. It is empty if there is none, or if r was rejected
// before its body was decoded.
func (r *request) collection(rt *route) string {
	name := cmp.Or(r.seen.Collection, r.params["collection"])
	switch {
	case strings.HasPrefix(rt.path, "/collections/"):
		name = r.PathValue("name")
	case r.search != nil:
		name = cmp.Or(r.search.Collection, name, api.DefaultCollection)
	case name == "" && rt.class != here && slices.Contains(rt.params, "collection"):
		name = cmp.Or(r.URL.Query().Get("collection"), api.DefaultCollection) // A refused request has no params.
	}
	if len(name) > api.MaxIDBytes {
		return api.Other
	}
	return strings.Clone(name) // It may share its memory with the whole query.
}

// count adds a finished request to the member's statistics, and logs it. Health probes are not counted, nor
// are forwarded requests, which the forwarding member has already counted.
func (s *Server) count(rt *route, w *recorder, start time.Time, took time.Duration) {
	r := &w.request
	q := r.seen
	q.Collection, q.At, q.Client = r.collection(rt), start.Add(took), hostOf(r.RemoteAddr)
	q.Tool = strings.HasPrefix(r.UserAgent(), "tidalctl/")
	if r.stream {
		took = 0
	}
	q.TookMS = float64(took.Microseconds()) / 1000
	level, message := slog.LevelDebug, "request"
	switch {
	case q.Status >= http.StatusInternalServerError:
		level, message = slog.LevelWarn, "request failed"
	case q.Status != 0:
		level, message = slog.LevelInfo, "request refused"
	case took >= cmp.Or(s.opts.Slow, time.Second) && rt.role != auth.Operate: // Commands wait for their outcome.
		level, message = slog.LevelWarn, "slow request"
	}
	probe := rt.method != "" && rt.role == ""
	if r.marked || probe || s.opts.Self.Vitals().Request(q, level > slog.LevelDebug, s.exists) > mostLogged {
		level = slog.LevelDebug
	}
	if s.log.Enabled(s.base, level) {
		s.log.Log(s.base, level, message, "request_id", q.ID, "route", q.Route, "collection", q.Collection, "key", q.Key,
			"status", w.status, "code", q.Code, "took_ms", q.TookMS, "client", q.Client)
	}
}

// exists reports whether this member's replica has a collection.
func (s *Server) exists(collection string) bool {
	_, _, err := s.opts.Data.Collection(s.base, collection, data.Read{})
	return err == nil
}

// getRequests returns the requests that clients sent to this member.
func (s *reports) getRequests(w http.ResponseWriter, r *request) error {
	seconds, err := r.params.seconds()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, s.self.Vitals().Requests(seconds))
}

// getLogs returns the last lines of this member's log.
func (s *Server) getLogs(w http.ResponseWriter, r *request) error {
	after, err := r.params.uint("after", 0, 0, math.MaxInt64)
	if err != nil {
		return err
	}
	var logs api.Logs
	if s.opts.Logs != nil {
		logs = s.opts.Logs(after)
	}
	return writeJSON(w, http.StatusOK, logs)
}

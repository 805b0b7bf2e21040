// Package effects records what a command's requests have changed, so that its error does not have to guess. A command
// may say "nothing changed" only if the record agrees.
package effects

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/api"
)

// maxInspected is the size limit for the bodies that are searched for a dry_run or an effect field.
const maxInspected = 1 << 20

var (
	// harmlessPost matches the routes that use POST without changing what the command is about. The list of backups only
	// reports on them, and a probe entry has no effect. A path may have a proxy's prefix.
	harmlessPost = regexp.MustCompile(`/search$|/multi$|/feeds/[^/]+/subscribe$|/cluster/(backups|probe)$`)
	// namedByUser matches the routes whose last segment can be any name, such as "search".
	namedByUser = regexp.MustCompile(`/sources/[^/]+$`)
	// previewable matches the routes whose body has a dry_run field. In other bodies, it could be a user's attribute.
	previewable = regexp.MustCompile(`/cluster/|/feeds/|/deletions$`)
)

// Record is the combined effect of a command's requests. It is safe for concurrent use, and a nil Record ignores them.
type Record struct {
	applied, unknown atomic.Bool
}

// Effect returns api.EffectApplied if a change was accepted, api.EffectUnknown if one may have been, and otherwise
// api.EffectNone.
func (r *Record) Effect() api.Effect {
	switch {
	case r == nil:
	case r.applied.Load():
		return api.EffectApplied
	case r.unknown.Load():
		return api.EffectUnknown
	}
	return api.EffectNone
}

// Transport returns a transport that records the effects of the requests that it sends through next.
func (r *Record) Transport(next http.RoundTripper) http.RoundTripper {
	if r == nil {
		return next
	}
	return transport{record: r, next: next}
}

type transport struct {
	record *Record
	next   http.RoundTripper
}

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.record.applied.Load() || !changes(req) {
		return t.next.RoundTrip(req)
	}

	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	resp, err := t.next.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))

	effect := api.EffectNone
	switch {
	case err == nil:
		effect = effectOf(resp)
	case connected.Load():
		effect = api.EffectUnknown
	}

	switch effect {
	case api.EffectNone:
	case api.EffectApplied:
		t.record.applied.Store(true)
	default:
		t.record.unknown.Store(true)
	}
	return resp, err
}

// CloseIdleConnections lets http.Client reach the method of the wrapped transport.
func (t transport) CloseIdleConnections() {
	if closer, ok := t.next.(interface{ CloseIdleConnections() }); ok {
		closer.CloseIdleConnections()
	}
}

// changes reports whether req asks for a change.
func changes(req *http.Request) bool {
	path := req.URL.EscapedPath()
	switch {
	case req.Method == http.MethodGet, req.Method == http.MethodHead:
		return false
	case req.Method == http.MethodPost && harmlessPost.MatchString(path) && !namedByUser.MatchString(path):
		return false
	}
	return !previewable.MatchString(path) || !isDryRun(req)
}

func isDryRun(req *http.Request) bool {
	if req.URL.Query().Get("dry_run") == "true" {
		return true
	}
	if req.GetBody == nil {
		return false
	}

	body, err := req.GetBody()
	if err != nil {
		return false
	}
	defer func() { _ = body.Close() }() // It is a copy in memory.

	var fields struct {
		DryRun bool `json:"dry_run"`
	}
	return json.NewDecoder(io.LimitReader(body, maxInspected)).Decode(&fields) == nil && fields.DryRun
}

// effectOf returns the effect of the changing request that resp responds to. The body can still be read afterwards.
func effectOf(resp *http.Response) api.Effect {
	if resp.StatusCode < http.StatusMultipleChoices {
		return api.EffectApplied
	}

	// An error while reading comes up again when the caller reads the rest.
	start, _ := io.ReadAll(io.LimitReader(resp.Body, maxInspected))
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), resp.Body), resp.Body}

	var problem struct {
		Effect api.Effect `json:"effect"`
	}
	switch {
	case json.Unmarshal(start, &problem) == nil && problem.Effect != "":
		return problem.Effect
	case resp.StatusCode >= http.StatusInternalServerError: // A proxy may have passed the request on before it failed.
		return api.EffectUnknown
	}
	return api.EffectNone
}

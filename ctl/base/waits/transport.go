package waits

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

const (
	// heartbeatEvery is the interval between a member's heartbeats on an idle stream.
	heartbeatEvery = 5 * time.Second
	// maxProblemBytes limits how much of an error response is read to find its reason.
	maxProblemBytes = 16 << 10
)

// Transport wraps next so that requests to members are tracked as waits. Three things count as a wait: a
// request without a response, a response that stalls, and a request that keeps failing while the command
// retries it.
func Transport(next http.RoundTripper) http.RoundTripper {
	return transport{next: next, describe: describeMemberRequest}
}

// TransportTo is like Transport for requests to another service. service names it in reports, as in "the
// backup store".
func TransportTo(service string, next http.RoundTripper) http.RoundTripper {
	return transport{next: next, describe: func(*http.Request) string { return service }}
}

// describeMemberRequest returns the text that follows "waiting for". It omits the query, which can be long
// and can contain user data.
func describeMemberRequest(req *http.Request) string {
	const snapshots, probe = "/cluster/snapshot", "/healthz"
	host, path := req.URL.Host, req.URL.Path
	relayed, isRelayed := strings.CutPrefix(path, api.PathRelay)
	switch {
	case strings.HasSuffix(path, probe) && isRelayed:
		return host + " to reach " + strings.TrimSuffix(relayed, probe)
	case strings.HasSuffix(path, probe):
		return host + " to respond"
	case strings.HasSuffix(path, snapshots) && !strings.HasPrefix(req.URL.Query().Get("of"), "log"):
		return host + " to take a snapshot"
	case strings.Contains(path, snapshots+"/"):
		return host + " to send a snapshot file"
	}
	return host + " to serve " + req.Method + " " + path
}

type transport struct {
	next     http.RoundTripper
	describe func(*http.Request) string
}

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	r := reporterOf(ctx)
	if r == nil {
		return t.next.RoundTrip(req)
	}

	what := t.describe(req)
	end := Begin(ctx, what)
	defer end()
	resp, err := t.next.RoundTrip(req)

	// A retry may go to another member, so the host is not part of the key.
	key := req.Method + " " + req.URL.Path
	switch {
	case errors.Is(ctx.Err(), context.Canceled): // A cancelled hedged request is not the member's failure.
	case err != nil:
		r.failed(key, newWait(ctx, what+": "+reach.Worded(err).Error()), 0)
	case resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= http.StatusInternalServerError:
		reason, retryAfter := peekRefusal(resp)
		r.failed(key, newWait(ctx, what+": "+reason), retryAfter)
	default:
		r.served(key)
	}
	if err != nil {
		return nil, err
	}

	body := reader{ctx: ctx, from: resp.Body, what: what}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), api.NDJSONType) {
		body.normal = heartbeatEvery
	}
	resp.Body = readCloser{body, resp.Body}
	return resp, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// peekRefusal returns an error response's reason and retry delay, without consuming its body.
func peekRefusal(resp *http.Response) (reason string, retryAfter time.Duration) {
	if !strings.HasPrefix(resp.Header.Get("Content-Type"), api.ProblemType) {
		return resp.Status, 0
	}

	start, err := io.ReadAll(io.LimitReader(resp.Body, maxProblemBytes))
	resp.Body = readCloser{io.MultiReader(bytes.NewReader(start), resp.Body), resp.Body}
	var problem api.Problem
	if err != nil || json.Unmarshal(start, &problem) != nil || problem.Detail == "" {
		return resp.Status, 0
	}
	return problem.Detail, time.Duration(problem.RetryAfterMS) * time.Millisecond
}

// retry is a request whose attempts have all failed. The transport cannot see whether the command tries again, so it assumes that
// until expires.
type retry struct {
	*wait   // starts at the first failure, and describes the latest one
	expires time.Time
}

// failed records the failure of a request. A single failure expires before it would be reported, unless the member has asked for a
// long pause.
func (r *Reporter) failed(key string, w *wait, retryAfter time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := w.since
	if earlier, ok := r.retries[key]; ok && now.Before(earlier.expires) {
		w.since = earlier.since
	}
	r.retries[key] = retry{wait: w, expires: now.Add(max(reportAfter, retryAfter+checkEvery))}
}

// served records that a request has not failed.
func (r *Reporter) served(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.retries, key)
}

package proxy

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

// Request is a request of the HTTP interface for another member.
type Request struct {
	Method string
	URI    string      // path and query, as in the first line of an HTTP request
	Header http.Header // nil: none
	Body   []byte
	First  bool // the other member may forward it: this one belongs to no cluster yet
}

// Response is the response of another member.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Problem returns the problem in a response, if that is what it is.
func (r *Response) Problem() (*api.Problem, bool) {
	p := &api.Problem{}
	ok := r.Header.Get("Content-Type") == api.ProblemType && json.Unmarshal(r.Body, p) == nil && p.Code != ""
	return p, ok
}

// PassesFaults reports whether a request between members passes every fault of a drill. Those that describe the
// cluster do, so that a drill can be watched, and those that end a fault.
func PassesFaults(method, path string) bool {
	switch method {
	case http.MethodGet:
		return strings.HasPrefix(path, "/cluster/")
	case http.MethodPost:
		return path == "/cluster/partition" || path == "/cluster/heal"
	}
	return false
}

func encodeRequest(ctx context.Context, r *Request) *proxypb.Request {
	return &proxypb.Request{
		Method: r.Method, Uri: r.URI, Header: encodeHeader(withTimeout(ctx, r.Header)), Body: r.Body,
		KeyName: auth.KeyName(ctx), First: r.First,
	}
}

// withTimeout returns h with the time that ctx leaves, unless h says how much the callee has.
func withTimeout(ctx context.Context, h http.Header) http.Header {
	until, ends := ctx.Deadline()
	if !ends || h.Get(api.HeaderTimeout) != "" {
		return h
	}
	return withGiven(h, time.Until(until))
}

// withGiven returns h with the time that the callee has.
func withGiven(h http.Header, d time.Duration) http.Header {
	with := maps.Clone(h)
	if with == nil {
		with = http.Header{}
	}
	with[api.HeaderTimeout] = []string{strconv.FormatInt(max(d.Milliseconds(), 1), 10)}
	return with
}

func encodeHeader(h http.Header) []*proxypb.Field {
	all := make([]*proxypb.Field, 0, len(h))
	for name, values := range h {
		for _, v := range values {
			all = append(all, &proxypb.Field{Name: name, Value: v})
		}
	}
	return all
}

func decodeHeader(all []*proxypb.Field) http.Header {
	h := make(http.Header, len(all))
	for _, f := range all {
		h.Add(f.GetName(), f.GetValue())
	}
	return h
}

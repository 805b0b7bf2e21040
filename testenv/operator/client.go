package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// requestLimit is how long a client waits for one member: longer than a member waits for a majority.
const requestLimit = 4 * time.Second

// response is what a client has received. Its status is 0 if it has received nothing.
type response struct {
	status int
	header http.Header
	body   []byte
	closes bool // the member closes the connection after it
}

func (r response) succeeded() bool { return r.status/100 == 2 }

// decode reports whether the request succeeded and its body was decoded into v.
func (r response) decode(v any) bool { return r.succeeded() && json.Unmarshal(r.body, v) == nil }

// code returns the error code in r, or "" if it has none.
func (r response) code() api.Code {
	var problem api.Problem
	_ = json.Unmarshal(r.body, &problem) // Any other body has no code.
	return problem.Code
}

// url returns the address of a member's API.
func (c *cluster) url(m *machine) string {
	if c.Secure {
		return "https://" + m.HTTP
	}
	return "http://" + m.HTTP
}

// transport returns a transport that trusts the members and keeps its connections.
func (c *cluster) transport(dial func(ctx context.Context, network, addr string) (net.Conn, error)) *http.Transport {
	return &http.Transport{DialContext: dial, TLSClientConfig: c.credentials.tls.Clone()}
}

// request sends one request from the operator's network, on a new connection.
func (c *cluster) request(method, url string, body any) response {
	return c.exchange(c.t.Context(), c.web, method, url, body)
}

// get is request for a path of a member's API.
func (c *cluster) get(m *machine, path string) response {
	return c.request(http.MethodGet, c.url(m)+path, nil)
}

// exchange sends one request. It is safe for concurrent use.
func (c *cluster) exchange(ctx context.Context, transport http.RoundTripper, method, url string, body any) response {
	key := ""
	if c.Keys || c.Secure && strings.HasPrefix(url, "https:") {
		key = apiKey
	}
	return c.exchangeAs(ctx, transport, key, method, url, body)
}

// exchangeAs is exchange with the given API key or token, which may be empty.
func (c *cluster) exchangeAs(ctx context.Context, transport http.RoundTripper, key, method, url string, body any) response {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()

	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			c.t.Error(err)
			return response{}
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, url, &text)
	if err != nil {
		c.t.Error(err)
		return response{}
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}

	resp, err := transport.RoundTrip(req)
	if err != nil {
		return response{}
	}
	defer func() { _ = resp.Body.Close() }()
	received, _ := io.ReadAll(resp.Body) // The status counts even if the body breaks off.
	return response{resp.StatusCode, resp.Header, received, resp.Close}
}

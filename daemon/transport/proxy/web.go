package proxy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// idleWeb is how long a connection for HTTP is kept unused: shorter than a member keeps it.
const idleWeb = 30 * time.Second

// WebOptions configures the HTTP requests that a member sends to a seed, of which it only has a URL.
type WebOptions struct {
	Keys *auth.PeerKeys     // nil: members have none
	TLS  func() *tls.Config // asked at every dial; nil: plain text
}

func (o WebOptions) scheme() string {
	if o.TLS != nil {
		return "https"
	}
	return "http"
}

func newTransport(opts Options) *http.Transport {
	// The transport goes on with a connection after the request that has needed it is over, so only the dialer limits its time.
	dial := opts.Dialer.DialTCP
	return &http.Transport{
		DialContext: dial,
		DialTLSContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			config := opts.Web.TLS()
			config.ServerName = host

			plain, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}

			ctx, cancel := context.WithTimeout(ctx, max(opts.ConnectTimeout, peer.OpenTimeout))
			defer cancel()
			conn := tls.Client(plain, config)
			if err := conn.HandshakeContext(ctx); err != nil {
				_ = plain.Close()
				return nil, err
			}
			return conn, nil
		},
		IdleConnTimeout:    idleWeb,
		DisableCompression: true,
	}
}

// Locate asks the member at seed, a URL or an HTTP address, about itself: this is how a member that joins finds the
// address for everything else. It has the patience of the dialer. An error says what is wrong with the seed.
func (c *Client) Locate(ctx context.Context, seed string) (s api.LocalStatus, err error) {
	if !strings.Contains(seed, "://") {
		seed = c.opts.Web.scheme() + "://" + seed
	}
	u, err := url.Parse(seed)
	if err != nil {
		return s, err
	}
	if u.Scheme == "https" && c.opts.Web.TLS == nil {
		return s, errors.New("its URL says https, and this member has no TLS configured (tls.cert_file)")
	}

	ctx, cancel := onceConnected(ctx, peer.OpenTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.JoinPath("/cluster/status/local").String(), nil)
	if err != nil {
		return s, err
	}
	if key := c.opts.Web.Keys.Shown(); key != "" {
		req.Header.Set(api.HeaderPeerKey, key)
	}
	a, err := c.roundTrip(req)
	if err != nil {
		return s, reach.Worded(err)
	}
	if p, ok := a.Problem(); ok {
		return s, p
	}
	if a.Status != http.StatusOK {
		return s, fmt.Errorf("HTTP %d from something that is not a member of a cluster that can be joined", a.Status)
	}
	if err := json.Unmarshal(a.Body, &s); err != nil || s.GRPCAddr == "" {
		return s, fmt.Errorf("the response is not that of a member: %s", api.Shortened(string(a.Body)))
	}
	return s, nil
}

// onceConnected returns a context that ends when an HTTP request has had a connection for timeout.
func onceConnected(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
	timer.Stop()

	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { timer.Reset(timeout) }}
	return httptrace.WithClientTrace(ctx, trace), func() {
		timer.Stop()
		cancel(nil)
	}
}

// roundTrip sends one HTTP request and reads the whole response.
func (c *Client) roundTrip(req *http.Request) (*Response, error) {
	c.mu.Lock()
	closed := c.mu.closed
	c.mu.Unlock()
	if closed {
		return nil, errClosed
	}
	resp, err := c.web.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	out := &Response{Status: resp.StatusCode, Header: resp.Header}
	out.Body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1))
	if err == nil && len(out.Body) > maxResponseBytes {
		err = fmt.Errorf("more than %d bytes", maxResponseBytes)
	}
	return out, err
}

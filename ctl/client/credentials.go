package client

import (
	"crypto/tls"
	"net/http"
	"sync"
	"time"
)

// Credentials authenticate a client and the members to each other.
type Credentials struct {
	// Token is sent as a bearer key. Empty means none.
	Token string

	// TLS is for https endpoints; nil means the system's authorities and no certificate. It must not be modified: a client
	// recognizes a change by a different pointer, and then opens new connections.
	TLS *tls.Config
}

// renewingTransport sends each request over a connection that was made with the current TLS configuration. Requests and
// streams that have begun keep their connections.
type renewingTransport struct {
	credentials   func() Credentials
	headerTimeout time.Duration // 0: none

	mu      sync.Mutex
	config  *tls.Config // from which current was made
	current *http.Transport
}

const (
	// idleConnections is how many concurrent callers keep their connections to a member.
	idleConnections = 1024
	// idleTimeout is below the default of the members, so that a request seldom meets a connection that is being closed.
	idleTimeout = 90 * time.Second
)

// RoundTrip implements http.RoundTripper.
func (t *renewingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.transport().RoundTrip(req)
}

func (t *renewingTransport) transport() *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()

	config := t.credentials().TLS
	if t.current != nil && config == t.config {
		return t.current
	}

	if t.current != nil {
		t.current.CloseIdleConnections()
	}
	t.config = config
	t.current = &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           systemDialer().dial,
		TLSHandshakeTimeout:   EndpointTimeout,
		TLSClientConfig:       config.Clone(), // The transport adds its protocols to it.
		ForceAttemptHTTP2:     true,
		MaxIdleConnsPerHost:   idleConnections,
		IdleConnTimeout:       idleTimeout,
		ResponseHeaderTimeout: t.headerTimeout,
	}
	return t.current
}

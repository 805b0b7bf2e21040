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

	// TLS configures https endpoints. If it is nil, the client uses the system's CAs and no client
	// certificate. Do not modify it in place: the client detects a change by comparing pointers, and then
	// opens new connections.
	TLS *tls.Config
}

// renewingTransport sends each request over a connection that was made with the current TLS configuration. Requests and
// streams that have begun keep their connections.
type renewingTransport struct {
	credentials   func() Credentials
	headerTimeout time.Duration // 0 means no timeout

	mu      sync.Mutex
	config  *tls.Config // the configuration that current was built with
	current *http.Transport
}

const (
	// idleConnections is the maximum number of idle connections kept per member.
	idleConnections = 1024
	// idleTimeout is shorter than the server's default, so that a request rarely races with the server
	// closing its connection.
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

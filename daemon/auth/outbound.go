package auth

import (
	"net/http"
	"sync"
)

// Outbound returns a transport for servers outside the cluster. It trusts the member's authority beside those of the system,
// and shows the member's certificate to a server that asks for one. When the files change, it makes new connections.
func (t *TLS) Outbound() http.RoundTripper { return &outbound{tls: t} }

type outbound struct {
	tls *TLS

	mu        sync.Mutex
	of        *material // that transport uses
	transport *http.Transport
}

// RoundTrip implements http.RoundTripper.
func (o *outbound) RoundTrip(req *http.Request) (*http.Response, error) {
	return o.current().RoundTrip(req)
}

func (o *outbound) current() *http.Transport {
	o.mu.Lock()
	defer o.mu.Unlock()
	if m := o.tls.now.Load(); m != o.of {
		if o.transport != nil {
			o.transport.CloseIdleConnections()
		}
		o.of, o.transport = m, http.DefaultTransport.(*http.Transport).Clone()
		o.transport.TLSClientConfig = m.base()
		o.transport.TLSClientConfig.RootCAs = m.outside
	}
	return o.transport
}

package auth

import (
	"net/http"
	"sync"
)

// Outbound returns a transport for servers outside the cluster. It trusts the member's CA in addition to the
// system's, and presents the member's certificate if the server requests one. It opens new connections when
// the files change.
func (t *TLS) Outbound() http.RoundTripper { return &outbound{tls: t} }

type outbound struct {
	tls *TLS

	mu        sync.Mutex
	of        *material // the TLS material that transport was built from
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

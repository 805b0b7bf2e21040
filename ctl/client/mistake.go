package client

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/url"
)

// errExpectsTLS reports that a plaintext request was sent to a TLS port.
var errExpectsTLS = errors.New("the port expects TLS")

// Corrected suggests an endpoint to try if a response revealed a wrong scheme or port, and returns ""
// otherwise. Parts that cannot be inferred are given as the placeholders HOST and PORT.
func (e *UnreachableError) Corrected() string { return e.corrected }

// Corrected is like [UnreachableError.Corrected], for a write that got a non-HTTP response, as happens on the
// peer port.
func (e *LostError) Corrected() string {
	if _, isHTTP := errors.AsType[*foreignError](e.Err); isHTTP || e.Err == nil {
		return ""
	}
	return correct(classify(e.Endpoint, e.Err, 0), e.Err)
}

// correct returns a's endpoint with the mistake that err reveals corrected, or "" if err reveals none.
func correct(a Attempt, err error) string {
	u, parseErr := url.Parse(a.Endpoint)
	if parseErr != nil || u.Host == "" {
		return ""
	}

	if inner, ok := errors.AsType[*UnreachableError](err); ok {
		return inner.corrected
	}

	_, neitherTLSNorHTTP := errors.AsType[tls.RecordHeaderError](err)
	other, _ := errors.AsType[*foreignError](err)
	_, otherCluster := errors.AsType[*otherClusterError](err)
	passing := other != nil && other.busy // A proxy whose members are down is at the right address.

	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		u.Scheme = "http"
		return u.String()
	case errors.Is(err, errExpectsTLS):
		u.Scheme = "https"
		return u.String()
	case neitherTLSNorHTTP: // This is how the peer port responds.
		return "http://HOST:PORT"
	case a.Code == "foreign" && !passing && !otherCluster:
		return u.Scheme + "://HOST:PORT"
	}
	return ""
}

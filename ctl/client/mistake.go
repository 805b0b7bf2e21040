package client

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/url"
)

// errExpectsTLS is the cause of a request in plain text that a port with TLS has refused.
var errExpectsTLS = errors.New("the port expects TLS")

// Corrected returns the endpoint to try next, if a response has shown that the scheme or the port of an endpoint is wrong. The words
// HOST and PORT stand for the parts that the response does not reveal. It is empty if no response has shown such a mistake.
func (e *UnreachableError) Corrected() string { return e.corrected }

// Corrected is UnreachableError.Corrected for a change whose response was not HTTP, as at the port for members.
func (e *LostError) Corrected() string {
	if _, isHTTP := errors.AsType[*foreignError](e.Err); isHTTP || e.Err == nil {
		return ""
	}
	return correct(classify(e.Endpoint, e.Err, 0), e.Err)
}

// correct returns an endpoint without the mistake that the failure of an attempt shows; empty: it shows none.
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
	case neitherTLSNorHTTP: // The port for members responds like that.
		return "http://HOST:PORT"
	case a.Code == "foreign" && !passing && !otherCluster:
		return u.Scheme + "://HOST:PORT"
	}
	return ""
}

package client

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// ProblemError is a member's answer that it could or would not. It unwraps to the *api.Problem.
type ProblemError struct {
	Endpoint string // host and port
	Member   string // empty: it did not say
	Problem  *api.Problem
}

func (e *ProblemError) Error() string {
	who := e.Endpoint
	if e.Member != "" {
		who = e.Member
	}
	return who + ": " + e.Problem.Error()
}

// Unwrap returns the problem.
func (e *ProblemError) Unwrap() error { return e.Problem }

// otherMayAnswer reports whether another member may do better: this one is at fault, not the request.
func (e *ProblemError) otherMayAnswer() bool { return busy(e.Problem.Status) }

// HasCode reports whether err is or wraps a problem with one of the codes.
func HasCode(err error, codes ...api.Code) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && slices.Contains(codes, p.Code)
}

// UnreachableError: no endpoint answered, or the member that a request must run on cannot be reached from here. That says
// nothing about the health of the member.
type UnreachableError struct {
	Tried  []Attempt // every endpoint, in the order given; of a member, its own addresses first
	Member string    // empty: any member would have done

	mayPass   bool // an attempt may succeed later although its code says otherwise, such as one through a busy proxy
	expired   bool // see Expired
	untrusted bool // see UnknownAuthority
	declined  bool // see Declined

	corrected string // see Corrected
}

// Expired reports whether an attempt has failed because the certificate of a member, or its authority, has expired.
func (e *UnreachableError) Expired() bool { return e.expired }

// UnknownAuthority reports whether an attempt has failed because no trusted authority has signed the certificate of a member.
func (e *UnreachableError) UnknownAuthority() bool { return e.untrusted }

// Declined reports whether a member has responded to an attempt, but could not serve the request.
func (e *UnreachableError) Declined() bool { return e.declined }

func (e *UnreachableError) Error() string {
	parts := make([]string, len(e.Tried))
	for i, a := range e.Tried {
		parts[i] = a.String()
	}
	if e.Member != "" {
		return "cannot reach " + e.Member + " from here: " + strings.Join(parts, "; ")
	}
	return "no endpoint responded: " + strings.Join(parts, "; ")
}

// At reports whether exactly these endpoints were tried.
func (e *UnreachableError) At(endpoints []string) bool {
	return slices.EqualFunc(e.Tried, endpoints, func(a Attempt, endpoint string) bool { return a.Endpoint == endpoint })
}

// Transient reports whether the cluster did not serve a request: no member responded, or one that is unable to serve now.
// A wrong key or a wrong request stays wrong. To decide whether to try again, use Retryable.
func Transient(err error) bool {
	if _, ok := errors.AsType[*UnreachableError](err); ok {
		return true
	}
	p, ok := errors.AsType[*ProblemError](err)
	return ok && p.otherMayAnswer()
}

// Attempt says why one endpoint was of no use. Codes: refused, timeout, unresolved, tls, lost,
// foreign (something answered that is no tidald, or not the one that was meant), relay (a member did not relay the
// request), error.
type Attempt struct {
	Endpoint string `json:"endpoint"`
	Code     string `json:"code"`
	Detail   string `json:"detail"`
}

func (a Attempt) String() string { return a.Endpoint + " " + a.Code + ": " + a.Detail }

// Proxy returns the host and port of the proxy that HTTPS_PROXY or HTTP_PROXY names for the endpoint. It is empty if there is none, or if
// the attempt is known to have passed it.
func (a Attempt) Proxy() string {
	u, err := url.Parse(a.Endpoint)
	if err != nil || a.Code == string(reach.TLS) || a.Code == "relay" {
		return ""
	}
	if proxy, err := http.ProxyFromEnvironment(&http.Request{URL: u}); err == nil && proxy != nil {
		return proxy.Host // Its credentials stay out of messages.
	}
	return ""
}

// foreignError: whatever listens at an endpoint is no member of ours.
type foreignError struct {
	detail string
	busy   bool // it is a proxy that cannot pass the request on now
}

func foreignErrorf(format string, args ...any) error {
	return &foreignError{detail: fmt.Sprintf(format, args...)}
}

func (e *foreignError) Error() string { return e.detail }

// failure is a request to one address that has failed.
type failure struct {
	address string
	err     error
	took    time.Duration
}

// verdict makes one error of failures: the first refusal of a member, or else an *UnreachableError.
func verdict(failed []failure) error {
	for _, f := range failed {
		if p, ok := errors.AsType[*ProblemError](f.err); ok {
			return p
		}
	}
	return unreachable("", failed...)
}

// unreachable returns the error for failed requests to a member; empty: to any. It skips the entries without an error.
func unreachable(member string, failed ...failure) *UnreachableError {
	e := &UnreachableError{Member: member}
	for _, f := range failed {
		if f.err == nil {
			continue
		}
		other, foreign := errors.AsType[*foreignError](f.err)
		e.mayPass = e.mayPass || foreign && other.busy || Retryable(f.err)
		invalid, _ := errors.AsType[x509.CertificateInvalidError](f.err)
		e.expired = e.expired || invalid.Cert != nil && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter)
		_, untrusted := errors.AsType[x509.UnknownAuthorityError](f.err)
		e.untrusted = e.untrusted || untrusted
		_, declined := errors.AsType[*ProblemError](f.err)
		e.declined = e.declined || declined

		a := classify(f.address, f.err, f.took)
		if e.corrected == "" {
			e.corrected = correct(a, f.err)
		}
		if proxy := a.Proxy(); proxy != "" {
			a.Detail = "through the proxy " + proxy + ": " + a.Detail
		}
		e.Tried = append(e.Tried, a)
	}
	return e
}

// classify turns the error of asking endpoint for took into the reason that is shown.
func classify(endpoint string, err error, took time.Duration) Attempt {
	attempt := func(code, detail string) Attempt { return Attempt{endpoint, code, detail} }

	if e, ok := errors.AsType[*foreignError](err); ok {
		return attempt("foreign", e.detail)
	}
	if e, ok := errors.AsType[*otherClusterError](err); ok {
		return attempt("foreign", e.Error())
	}
	if e, ok := errors.AsType[*relayError](err); ok {
		return attempt("relay", e.Error())
	}
	if e, ok := errors.AsType[*UnreachableError](err); ok && e.Member != "" {
		a := e.Tried[0]
		a.Detail = "cannot reach " + e.Member + " from here: " + a.Detail
		if len(e.Tried) > 1 { // the relays fail alike
			a.Detail += "; " + e.Tried[len(e.Tried)-1].String()
		}
		return a
	}
	code, words := reach.Why(err)
	if code == reach.Timeout || errors.Is(err, context.Canceled) {
		code, words = reach.Timeout, "no response in "+roughly(took)
	}
	if words == reach.NotHTTP {
		return attempt("foreign", words)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		words = "its certificate is signed by an unknown authority; set TIDALCTL_CA_FILE, or ca_file of the context, to the cluster's CA certificate, " +
			"or get the new one if the CA has been rotated"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" { // a TLS alert, usually about the client's certificate
		code = reach.TLS
	}
	if strings.HasSuffix(words, "tls: certificate required") { // the error of a remote alert has no type
		code, words = reach.TLS, "it requires a client certificate; set TIDALCTL_CERT_FILE and TIDALCTL_KEY_FILE, or cert_file and key_file of the context"
	}
	return attempt(string(code), words)
}

// roughly renders how long was waited: in hundredths of a second, but never as none.
func roughly(took time.Duration) string {
	const step = 10 * time.Millisecond
	if took < step {
		return "<" + step.String()
	}
	return took.Round(step).String()
}

// Package client is the Go client for Tidal's HTTP API.
//
// Applications work with a [Collection], which provides typed items, signals, embeddings, ranked feeds and search, with automatic
// retries that never apply a write twice.
//
// A [Client] accepts several endpoints and fails over between them. Reads are hedged: a read goes to the endpoint that responded last,
// and if that fails or takes more than a second, the client tries all the others in parallel and uses the first response. By default,
// each endpoint gets two seconds and the whole read gets five. A failed read returns a [*ProblemError] if a member responded with an
// error, or an [*UnreachableError] that lists why each endpoint failed.
//
// One reachable member is enough. A request that must run on a specific member goes to that member's advertised address or, if the
// member does not respond there, is relayed through one of the endpoints.
package client

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/go-retryablehttp"

	"github.com/tidaldb/tidal/daemon/api"
)

// The limits of a read.
const (
	EndpointTimeout = 2 * time.Second
	ReadTimeout     = 5 * time.Second

	// hedgeAfter is how long the first endpoint may be silent before the others are asked too. A
	// member gives another one 500 ms before it calls it unreachable, so a healthy answer is
	// earlier.
	hedgeAfter = time.Second

	// maxAbandonedWait is how long cancelled reads may wait for a silent endpoint, in total, before the client fails over.
	maxAbandonedWait = 250 * time.Millisecond

	// maxJitter spreads the requests of many clients that lost the same endpoint.
	maxJitter = 50 * time.Millisecond

	// maxAnswerBytes bounds what is read of one answer.
	maxAnswerBytes = 16 << 20
)

// Options configures New. The zero value of every field but Endpoints is usable.
type Options struct {
	Endpoints []string // URLs, at least one; required

	// Token is sent as a bearer key. Empty means none.
	Token string

	UserAgent string

	// Timeout bounds a whole read. 0 means ReadTimeout.
	Timeout time.Duration

	// TLS is for https endpoints; nil means the system's authorities and no certificate.
	TLS *tls.Config

	// Credentials, unless it is nil, replaces Token and TLS for a client that outlives them. It is called concurrently, for
	// each request. A change feed whose key is revoked continues with the new key. A write that may have been applied is repeated
	// with the key that it had, and ends with a *LostError if that key is revoked first.
	Credentials func() Credentials

	// Transport is the seam to the network, TLS included; nil means a fresh http.Transport.
	Transport http.RoundTripper

	// Wrap, unless it is nil, is put around the transport. It sees each request that is sent, including retries.
	Wrap func(http.RoundTripper) http.RoundTripper

	// DisableJoining gives each call of a Collection a request of its own, which carries the values of the call's context.
	DisableJoining bool

	// AnyRelease stops Status and LocalStatus from returning a *ReleaseError. It suits a program that only inspects or backs
	// up a cluster before an upgrade. Fields that the cluster's release does not have are zero.
	AnyRelease bool
}

// EndpointError refuses an endpoint before anything is sent.
type EndpointError struct {
	Endpoint string
	Detail   string
	Like     string // an endpoint as it should be
}

func (e *EndpointError) Error() string { return fmt.Sprintf("endpoint %q: %s", e.Endpoint, e.Detail) }

// Client asks a cluster. It is safe for concurrent use.
type Client struct {
	endpoints  []*url.URL
	agent      string
	timeout    time.Duration
	anyRelease bool
	http       *retryablehttp.Client
	patient    *http.Client // for what changes something: never again, and as long as the caller waits

	credentials func() Credentials
	advertised  *advertised
	joiner      *joiner              // nil: calls are not joined
	pools       []*renewingTransport // empty with Options.Transport

	mu struct {
		sync.Mutex
		// preferred is the index in endpoints of the one that answered last.
		preferred int
		// abandonedWait is how long cancelled reads have waited for that endpoint since its last response, counted up
		// to countedUntil.
		abandonedWait time.Duration
		countedUntil  time.Time
	}
}

// New checks the endpoints and returns a client; it does not dial. The error is an *EndpointError.
func New(o Options) (*Client, error) {
	if len(o.Endpoints) == 0 {
		return nil, &EndpointError{"", "at least one is needed", exampleEndpoint}
	}
	c := &Client{credentials: o.Credentials, agent: o.UserAgent, timeout: o.Timeout, anyRelease: o.AnyRelease}
	if c.credentials == nil {
		c.credentials = func() Credentials { return Credentials{Token: o.Token, TLS: o.TLS} }
	}
	for _, e := range o.Endpoints {
		u, err := parseEndpoint(e)
		if err != nil {
			return nil, err
		}
		c.endpoints = append(c.endpoints, u)
	}
	if c.timeout == 0 {
		c.timeout = ReadTimeout
	}
	if !o.DisableJoining {
		c.joiner = &joiner{queues: map[lane]*queue{}}
	}
	transport, patient := o.Transport, o.Transport
	if transport == nil {
		c.pools = []*renewingTransport{{credentials: c.credentials, headerTimeout: EndpointTimeout}, {credentials: c.credentials}}
		transport, patient = c.pools[0], c.pools[1]
	}
	if o.Wrap != nil {
		transport, patient = o.Wrap(transport), o.Wrap(patient)
	}
	c.advertised = &advertised{given: c.endpoints, clusters: map[string]string{}, verified: map[string]bool{}}
	transport, patient = memberTransport{transport, c.advertised}, memberTransport{patient, c.advertised}
	// Members never redirect. Another server that does so must not get the key.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.patient = &http.Client{Transport: patient, CheckRedirect: stay}
	c.http = &retryablehttp.Client{
		HTTPClient:   &http.Client{Transport: transport, CheckRedirect: stay},
		RetryMax:     1,
		RetryWaitMin: maxJitter / 2,
		RetryWaitMax: maxJitter,
		Backoff:      retryablehttp.LinearJitterBackoff,
		CheckRetry:   onlyLostConnections,
		ErrorHandler: retryablehttp.PassthroughErrorHandler,
	}
	return c, nil
}

// CloseIdleConnections closes the connections that no call is using. The client stays usable, and connects again when it has to. It
// leaves the connections of an Options.Transport alone.
func (c *Client) CloseIdleConnections() {
	for _, pool := range c.pools {
		pool.transport().CloseIdleConnections()
	}
}

// at returns c for other endpoints.
func (c *Client) at(endpoints ...*url.URL) *Client {
	return &Client{
		endpoints: endpoints, credentials: c.credentials, agent: c.agent, timeout: c.timeout, anyRelease: c.anyRelease,
		http: c.http, patient: c.patient, advertised: c.advertised,
	}
}

const exampleEndpoint = "http://127.0.0.1:9501"

func parseEndpoint(s string) (*url.URL, error) {
	u, err := url.Parse(s)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		like := exampleEndpoint
		if meant, err := url.Parse("http://" + s); err == nil && meant.Port() != "" && meant.User == nil {
			like = "http://" + meant.Host
		}
		return nil, &EndpointError{s, "expected a URL like " + like, like}
	case u.User != nil:
		return nil, &EndpointError{u.Redacted(), "credentials do not belong in a URL; put the API key in a file and set TIDALCTL_TOKEN_FILE", u.Scheme + "://" + u.Host}
	case u.RawQuery != "" || u.Fragment != "":
		return nil, &EndpointError{s, "a URL with a query or fragment is not allowed", u.Scheme + "://" + u.Host}
	}
	return u, nil
}

// Endpoints returns the endpoints in the order given.
func (c *Client) Endpoints() []string {
	list := make([]string, len(c.endpoints))
	for i, u := range c.endpoints {
		list[i] = u.String()
	}
	return list
}

// Source is the member that sent a response, from its Tidal-* headers.
type Source struct {
	Endpoint string
	Member   string
	// Term and Index are what the member was at; nil: it did not say.
	Term, Index *uint64
}

// get reads path from the endpoint that responds first. A response that is not a T in JSON counts as none: another program
// listens there.
func get[T any](ctx context.Context, c *Client, path string, query url.Values) (T, Source, error) {
	// A member without a quorum takes longer than EndpointTimeout to say so, and would appear to be unreachable.
	if query.Get("consistency") == api.ConsistencyLinearizable {
		return getPatiently[T](ctx, c, path, query)
	}

	return race(ctx, c, func(ctx context.Context, endpoint *url.URL) (T, Source, error) {
		return getAt[T](ctx, c, endpoint, path, query)
	})
}

// getPatiently is like get, but each endpoint may use the client's whole timeout.
func getPatiently[T any](ctx context.Context, c *Client, path string, query url.Values) (T, Source, error) {
	return raceWithin(ctx, c, c.timeout, func(ctx context.Context, endpoint *url.URL) (value T, _ Source, _ error) {
		r, err := c.roundTrip(ctx, http.MethodGet, resolve(endpoint, path, query), nil, nil)
		if err != nil {
			return value, Source{}, err
		}
		if err := json.Unmarshal(r.body, &value); err != nil {
			return value, Source{}, foreignErrorf("invalid response from %s: %v", path, err)
		}
		return value, sourceOf(endpoint, r.header), nil
	})
}

// getAt reads path from one endpoint.
func getAt[T any](ctx context.Context, c *Client, endpoint *url.URL, path string, query url.Values) (value T, _ Source, _ error) {
	header, body, err := c.fetch(ctx, resolve(endpoint, path, query))
	if err != nil {
		return value, Source{}, err
	}
	if err := json.Unmarshal(body, &value); err != nil {
		return value, Source{}, foreignErrorf("invalid response from %s: %v", path, err)
	}
	return value, sourceOf(endpoint, header), nil
}

// getAll reads path from every member that can be found, and returns the responses.
func getAll[T any](ctx context.Context, c *Client, path string) []outcome[T] {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	places := c.everyMember(ctx)
	answers := make([]outcome[T], len(places))
	var asking sync.WaitGroup
	for i, p := range places {
		asking.Go(func() {
			a := &answers[i]
			routes, err := c.routes(ctx, p)
			if err != nil {
				a.failure = failure{address: p.endpoints[0].String(), err: err}
				return
			}
			ctx, cancel := forMember(ctx, EndpointTimeout)
			defer cancel()
			for _, endpoint := range routes {
				start := time.Now()
				header, body, err := c.fetchFrom(ctx, p.Member, endpoint.JoinPath(path))
				if a.err = err; err == nil {
					a.err, a.source = json.Unmarshal(body, &a.value), sourceOf(endpoint, header)
				}
				a.address, a.took = addressOf(endpoint), time.Since(start)
				if _, refused := errors.AsType[*ProblemError](err); err == nil || refused || ctx.Err() != nil {
					return
				}
			}
		})
	}
	asking.Wait()
	return answers
}

// everyMember returns where each member can be asked; if the members cannot be listed, the configured endpoints, without names.
func (c *Client) everyMember(ctx context.Context) []Place {
	places, err := c.Places(ctx)
	if err != nil {
		for _, endpoint := range c.endpoints {
			places = append(places, Place{endpoints: []*url.URL{endpoint}})
		}
	}
	return places
}

func sourceOf(endpoint *url.URL, header http.Header) Source {
	return Source{
		Endpoint: addressOf(endpoint),
		Member:   header.Get(api.HeaderMember),
		Term:     number(header.Get(api.HeaderTerm)),
		Index:    number(header.Get(api.HeaderIndex)),
	}
}

// number reads a header that holds one; nil when it does not.
func number(s string) *uint64 {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return nil
	}
	return &n
}

package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// relayError reports that the member at an address did not relay a request. The request had no effect.
type relayError struct {
	by      string
	problem *api.Problem
}

func (e *relayError) Error() string {
	return e.by + " could not relay the request: " + e.problem.Detail
}

// otherClusterError reports that a member of another cluster listens at an advertised address. It has refused the request.
type otherClusterError struct{ detail string }

func (e *otherClusterError) Error() string { return "another cluster responds there: " + e.detail }

// advertised tracks the addresses that came from a roster rather than from the user. On the client's network
// they could belong to anything, such as a local cluster with the same member names.
type advertised struct {
	given []*url.URL // the user's endpoints, which are trusted even if a roster has them, too

	mu       sync.Mutex
	clusters map[string]string // the id of the cluster that advertises an address, by host and port
	verified map[string]bool   // a member of that cluster has responded, and no request has failed since
}

// add records that cluster advertises host. It ignores uninitialized clusters, which have no id to verify.
func (a *advertised) add(host, cluster string) {
	if cluster == "" || slices.ContainsFunc(a.given, func(u *url.URL) bool { return u.Host == host }) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.clusters[host] != cluster {
		a.clusters[host], a.verified[host] = cluster, false
	}
}

// at returns the id of the cluster that advertises host, or "" if none does.
func (a *advertised) at(host string) (cluster string, verified bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clusters[host], a.verified[host]
}

func (a *advertised) setVerified(host string, verified bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.verified[host] = verified
}

// memberTransport makes sure that a response comes from where the request was meant to go. It turns the responses of
// another cluster, and of a member that did not relay, into errors, so that no caller takes them for refusals.
type memberTransport struct {
	next       http.RoundTripper
	advertised *advertised
}

// RoundTrip implements http.RoundTripper.
func (t memberTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.toCluster(req)
	if err != nil || !isRelayed(req.URL) || resp.Header.Get(api.HeaderRelay) != "" {
		return resp, err
	}

	p := peekProblem(resp)
	if p == nil || p.Effect == api.EffectUnknown || refusesCaller(p) {
		return resp, nil
	}
	_ = resp.Body.Close()
	return nil, &relayError{by: resp.Header.Get(api.HeaderMember), problem: p}
}

// toCluster sends req. For an advertised address, it includes the cluster id, and withholds the API key until
// an unauthenticated probe has confirmed that the address belongs to that cluster.
func (t memberTransport) toCluster(req *http.Request) (*http.Response, error) {
	host := req.URL.Host
	cluster, verified := t.advertised.at(host)
	if cluster == "" {
		return t.next.RoundTrip(req)
	}
	if !verified {
		if err := t.verify(req, cluster); err != nil {
			if req.Body != nil {
				_ = req.Body.Close()
			}
			return nil, err
		}
	}
	resp, err := t.send(req.Clone(req.Context()), cluster)
	t.advertised.setVerified(host, err == nil)
	return resp, err
}

// verify returns an error unless req's host is a member of cluster.
func (t memberTransport) verify(req *http.Request, cluster string) error {
	target := &url.URL{Scheme: req.URL.Scheme, Host: req.URL.Host, Path: "/healthz"}
	probe, err := http.NewRequestWithContext(req.Context(), http.MethodGet, target.String(), nil)
	if err != nil {
		return err
	}
	resp, err := t.send(probe, cluster)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if err := checkAnswer(resp, target); err != nil {
		if refused, ok := errors.AsType[*ProblemError](err); ok {
			return foreignErrorf("%v", refused)
		}
		return err
	}
	_, err = readAnswer(resp)
	return err
}

// send sets req's cluster header in place, and sends it.
func (t memberTransport) send(req *http.Request, cluster string) (*http.Response, error) {
	req.Header.Set(api.HeaderCluster, cluster)
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if p := peekProblem(resp); p != nil && p.Code == api.CodeWrongCluster {
		_ = resp.Body.Close()
		return nil, &otherClusterError{p.Detail}
	}
	return resp, nil
}

// peekProblem returns the problem in a response, or nil, and leaves the body to be read again.
func peekProblem(resp *http.Response) *api.Problem {
	if !strings.HasPrefix(resp.Header.Get("Content-Type"), api.ProblemType) {
		return nil
	}
	body, err := readAnswer(resp)
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), resp.Body), resp.Body}
	var p api.Problem
	if err != nil || json.Unmarshal(body, &p) != nil || p.Code == "" {
		return nil
	}
	p.Status = resp.StatusCode
	return &p
}

// refusesCaller reports whether a problem is about the caller's key, which all members would refuse alike.
func refusesCaller(p *api.Problem) bool {
	return p.Code == api.CodeUnauthorized || p.Code == api.CodeNotAllowed
}

// misrouted reports whether err means that a request reached a server but was never executed.
func misrouted(err error) bool {
	_, notRelayed := errors.AsType[*relayError](err)
	_, otherCluster := errors.AsType[*otherClusterError](err)
	return notRelayed || otherCluster
}

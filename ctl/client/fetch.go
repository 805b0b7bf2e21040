package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/hashicorp/go-retryablehttp"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// fetch sends one GET and reads the whole answer. Errors: *ProblemError when a member refused,
// *foreignError when something that is no member answered, else the transport's.
func (c *Client) fetch(ctx context.Context, target *url.URL) (http.Header, []byte, error) {
	resp, err := c.send(ctx, target, "application/json")
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := readAnswer(resp)
	return resp.Header, body, err
}

// fetchFrom is fetch from one member; empty: from any.
func (c *Client) fetchFrom(ctx context.Context, member string, target *url.URL) (http.Header, []byte, error) {
	header, body, err := c.fetch(ctx, target)
	return header, body, sentBy(member, header, err)
}

// ping returns nil if a member responds at an endpoint; empty: any member. Errors: those of fetchFrom.
func (c *Client) ping(ctx context.Context, member string, endpoint *url.URL) error {
	_, _, err := c.fetchFrom(ctx, member, endpoint.JoinPath("healthz"))
	return err
}

// sentBy returns err, the result of a request to a member, or a *foreignError if another member has responded: some addresses,
// such as that of a load balancer, lead to any of them.
func sentBy(member string, header http.Header, err error) error {
	have := header.Get(api.HeaderMember)
	if refused, ok := errors.AsType[*ProblemError](err); ok && !refusesCaller(refused.Problem) {
		have = refused.Member
	} else if err != nil {
		return err
	}
	if member != "" && have != "" && have != member {
		return foreignErrorf("the response is from %s, not from %s", have, member)
	}
	return err
}

// send sends one GET and returns the answer of a member that did not refuse, with its body open.
// Errors: those of fetch.
func (c *Client) send(ctx context.Context, target *url.URL, accept string) (*http.Response, error) {
	req, err := retryablehttp.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, err
	}
	c.dress(ctx, req.Header, accept)
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if err := checkAnswer(resp, target); err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp, nil
}

// longestWait is the longest time that members accept for a request.
const longestWait = 24 * time.Hour

// dress puts on what every request carries: how long it is waited for, if that has an end, among it.
func (c *Client) dress(ctx context.Context, h http.Header, accept string) {
	if until, ends := memberDeadline(ctx); ends {
		h.Set(api.HeaderTimeout, strconv.FormatInt(min(max(time.Until(until), time.Millisecond), longestWait).Milliseconds(), 10))
	}
	h.Set("Accept", accept+", "+api.ProblemType)
	if reportsBackups(ctx) {
		h.Set(api.HeaderBackupReports, "true")
	}
	if c.agent != "" {
		h.Set("User-Agent", c.agent)
	}
	if token := c.credentials().Token; token != "" {
		h.Set("Authorization", "Bearer "+token)
	}
}

// checkAnswer returns nil for the answer of a member that did not refuse. It reads the body otherwise.
func checkAnswer(resp *http.Response, target *url.URL) error {
	member := resp.Header.Get(api.HeaderMember)
	switch resp.StatusCode {
	case http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNoContent:
		if member == "" {
			return foreignErrorf("the response is not from tidald: it does not identify a member")
		}
		return nil
	}
	body, err := readAnswer(resp)
	if err != nil {
		return err
	}
	var p api.Problem
	media, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if media != api.ProblemType || json.Unmarshal(body, &p) != nil || p.Code == "" {
		if resp.StatusCode == http.StatusBadRequest && target.Scheme == "http" && bytes.Contains(body, []byte("HTTPS")) {
			return reach.As(reach.TLS, "this port expects TLS: use https://"+target.Host, errExpectsTLS)
		}
		return &foreignError{
			detail: "the response is not from tidald: HTTP " + resp.Status,
			busy:   busy(resp.StatusCode) || resp.StatusCode == http.StatusRequestTimeout,
		}
	}
	p.Status = resp.StatusCode
	return &ProblemError{Endpoint: target.Host, Member: member, Problem: &p}
}

func readAnswer(resp *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	if err == nil && len(body) > maxAnswerBytes {
		err = foreignErrorf("the response is larger than %d bytes", maxAnswerBytes)
	}
	return body, err
}

// onlyLostConnections repeats a request to the same endpoint once if its connection broke. After any other failure
// the other endpoints are asked at once.
func onlyLostConnections(ctx context.Context, _ *http.Response, err error) (bool, error) {
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	return reach.Broke(err), nil
}

package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/tidaldb/tidal/daemon/api"
)

func sourcePath(name string) string { return "/sources/" + segment(name) }

// StoredSource returns how far a source is loaded, including every part that was acknowledged before the call. A source that
// does not exist is at the zero position.
func (c *Client) StoredSource(ctx context.Context, collection, name string) (api.Source, error) {
	s, _, err := get[api.Source](ctx, c, sourcePath(name), url.Values{"collection": {collection}, "consistency": {api.ConsistencyLinearizable}})
	if IsNotFound(err) {
		return api.Source{Name: name, Collection: collection}, nil
	}
	return s, err
}

// StoredSources returns a page of a collection's sources, using a linearizable read. after is the previous
// page's Next cursor, or empty for the first page.
func (c *Client) StoredSources(ctx context.Context, collection, after string) (api.Sources, error) {
	query := url.Values{"collection": {collection}, "consistency": {api.ConsistencyLinearizable}}
	if after != "" {
		query.Set("after", after)
	}
	page, _, err := get[api.Sources](ctx, c, "/sources", query)
	return page, err
}

// ForgetSource deletes s's stored position, unless it has advanced since s was read. It makes a single
// attempt and returns the same errors as SendPart.
func (c *Client) ForgetSource(ctx context.Context, s api.Source) error {
	query := url.Values{"collection": {s.Collection}, "index": {strconv.FormatUint(s.Index, 10)}}
	_, err := c.attemptLines(ctx, http.MethodDelete, sourcePath(s.Name), query, nil)
	return err
}

// SendPart sends a source's next lines. query holds the parameters for POST /sources/{name}. It makes a
// single attempt, and after a failure the next call uses another endpoint; package load adds retries.
//
// It returns a *ProblemError if a member rejected the request, and a *LostError if the request may have been
// applied or may succeed later. Any other error is permanent.
func (c *Client) SendPart(ctx context.Context, name string, query url.Values, lines []byte) (api.Ack, error) {
	var ack api.Ack
	body, err := c.attemptLines(ctx, http.MethodPost, sourcePath(name), query, lines)
	if err == nil {
		err = json.Unmarshal(body, &ack)
	}
	return ack, err
}

// SendLines sends lines to POST /ingest in one request and returns the combined acknowledgements, even on
// error. It makes a single attempt and returns the same errors as SendPart.
func (c *Client) SendLines(ctx context.Context, query url.Values, lines []byte) (sum api.Ack, _ error) {
	endpoint := c.order()[0]
	body, err := c.attemptLines(ctx, http.MethodPost, pathIngest, query, lines)
	if err != nil {
		return sum, err
	}

	address := addressOf(c.endpoints[endpoint])
	sum, err = sumAcks(body, address)
	if err != nil {
		c.avoid(endpoint)
	}
	if errors.Is(err, errAcksEnded) {
		return sum, &LostError{Endpoint: address, Err: err}
	}
	return sum, err
}

// attemptLines sends one request to the preferred endpoint, and returns the body of the response.
func (c *Client) attemptLines(ctx context.Context, method, path string, query url.Values, lines []byte) ([]byte, error) {
	endpoint := c.order()[0]
	at := c.endpoints[endpoint]
	r, err := c.roundTrip(ctx, method, resolve(at, path, query), lines, http.Header{
		"Content-Type": {api.NDJSONType},
		"Accept":       {acceptLines},
	})
	p, refused := errors.AsType[*ProblemError](err)
	other, foreign := errors.AsType[*foreignError](err)
	switch {
	case err == nil, refused && !p.otherMayAnswer():
		return r.body, err
	case foreign && !other.busy && r.status >= http.StatusMultipleChoices:
		return nil, fmt.Errorf("%s refused a request of %d bytes: %w", addressOf(at), len(lines), err) // a proxy
	}
	c.avoid(endpoint)
	if refused {
		return nil, err
	}
	return nil, &LostError{Endpoint: addressOf(at), Err: cause(ctx, err)}
}

// avoid makes the next endpoint the preferred one, unless another request has changed the preference already.
func (c *Client) avoid(endpoint int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.preferred == endpoint {
		c.mu.preferred = (endpoint + 1) % len(c.endpoints)
	}
}

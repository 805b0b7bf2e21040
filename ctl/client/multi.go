package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

const pathMulti = "/multi"

// Multi runs up to api.MaxMultiRequests searches and feeds in one request (multi-search), and stores each one's page or error
// in its [PreparedRead]. The reads can be from any of c's collections.
//
// A read that fails with a [Retryable] error is repeated as a request of its own, with the usual failover. Multi gives up when
// ctx is done, or after RetryTimeout if ctx has no deadline.
//
// Multi returns an error only if the whole call failed, and then stores that error in every read too. It is or wraps an
// *api.Problem if a read is invalid or there are too many, in which case nothing was sent.
func (c *Client) Multi(ctx context.Context, reads ...Read) error {
	if len(reads) == 0 {
		return nil
	}
	ctx, cancel := withRetryTimeout(ctx)
	defer cancel()

	responses, source, err := c.sendMulti(ctx, reads)
	if err != nil {
		for _, read := range reads {
			read.fail(err)
		}
		return err
	}

	// The retries run concurrently, so that one that keeps failing does not use up the others' time.
	var retries sync.WaitGroup
	for i, read := range reads {
		switch err := errorIn(responses[i], source); {
		case err == nil:
			read.decode(responses[i].Body)
		case Retryable(err):
			retries.Go(func() { read.retryAlone(ctx, err) })
		default:
			read.fail(err)
		}
	}
	retries.Wait()
	return nil
}

// sendMulti sends reads with hedging and retries, and returns one response for each.
func (c *Client) sendMulti(ctx context.Context, reads []Read) (responses []api.MultiResponse, source Source, _ error) {
	body, err := c.encodeMulti(reads)
	if err != nil {
		return nil, source, err
	}

	req := request{method: http.MethodPost, path: pathMulti, body: body}
	ask := func(ctx context.Context, endpoint *url.URL) ([]api.MultiResponse, Source, error) {
		r, err := c.attempt(ctx, endpoint, req)
		if err != nil {
			return nil, Source{}, err
		}

		var answer api.MultiAnswer
		if err := json.Unmarshal(r.body, &answer); err != nil {
			return nil, Source{}, foreignErrorf("invalid response from %s: %v", pathMulti, err)
		}
		if len(answer.Responses) != len(reads) {
			return nil, Source{}, foreignErrorf("the response from %s has %d results for %d reads", pathMulti, len(answer.Responses), len(reads))
		}
		return answer.Responses, sourceOf(endpoint, r.header), nil
	}

	err = Retry(ctx, func(ctx context.Context) (err error) {
		responses, source, err = race(ctx, c, ask)
		return err
	})
	return responses, source, err
}

// encodeMulti validates reads, and returns the body of their request.
func (c *Client) encodeMulti(reads []Read) ([]byte, error) {
	if n := len(reads); n > api.MaxMultiRequests {
		return nil, api.BadField("reads", "has %d reads, limit %d", n, api.MaxMultiRequests).Exceeds(float64(n), api.MaxMultiRequests, "reads")
	}

	var call api.MultiRequest
	for i, read := range reads {
		if first := slices.Index(reads, read); first < i { // Both retries would write to the same result.
			return nil, api.BadField(fmt.Sprintf("reads[%d]", i), "is the same PreparedRead as reads[%d]", first)
		}

		encoded, err := read.encodeFor(c)
		if err != nil {
			return nil, fmt.Errorf("reads[%d]: %w", i, err)
		}
		call.Requests = append(call.Requests, encoded)
	}
	return encode(call)
}

// errorIn returns the error in one read's response, or nil if the read succeeded.
func errorIn(response api.MultiResponse, source Source) error {
	if response.Status == http.StatusOK {
		return nil
	}

	var problem api.Problem
	if err := json.Unmarshal(response.Body, &problem); err != nil {
		return fmt.Errorf("decode an error with status %d from %s: %w", response.Status, pathMulti, err)
	}
	problem.Status = response.Status
	return &ProblemError{Endpoint: source.Endpoint, Member: source.Member, Problem: &problem}
}

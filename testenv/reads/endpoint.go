package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// endpoint is the address of an HTTP server.
type endpoint string

// client disables proxies and compression, which would inflate the measured cost of a request.
var client = &http.Client{Transport: &http.Transport{DisableCompression: true}}

func (e endpoint) do(ctx context.Context, method, path, contentType string, body io.Reader) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+string(e)+path, body)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: status %d: %.300s", method, path, resp.StatusCode, answer)
	}
	return answer, err
}

func (e endpoint) call(ctx context.Context, r request) ([]byte, error) {
	if r.body == "" {
		return e.do(ctx, http.MethodGet, r.path, "", nil)
	}
	return e.do(ctx, http.MethodPost, r.path, "application/json", strings.NewReader(r.body))
}

func (e endpoint) send(ctx context.Context, r request) error {
	for _, part := range append([]request{r}, r.then...) {
		if _, err := e.call(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// get sends r and decodes the response into v.
func (e endpoint) get(ctx context.Context, r request, v any) error {
	answer, err := e.call(ctx, r)
	if err != nil {
		return err
	}
	return json.Unmarshal(answer, v)
}

// ids returns the item ids from either Tidal's "results" or Meilisearch's "hits". Of several reads, it takes the first.
func (e endpoint) ids(ctx context.Context, r request) (ids []string, err error) {
	type page struct{ Results, Hits []struct{ ID string } }
	var answer struct {
		page
		Responses []struct{ Body page }
	}
	err = e.get(ctx, r, &answer)
	if len(answer.Responses) > 0 {
		answer.page = answer.Responses[0].Body
	}
	for _, hit := range append(answer.Results, answer.Hits...) {
		ids = append(ids, hit.ID)
	}
	return ids, err
}

//go:build soak && linux

package clients

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The client writes an item, and then reads three collections in one call, of which the last does not exist. The first endpoint
// cannot serve the second read, either in that call or alone.
func (b bed) multi(t *testing.T) {
	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, _ *collection, k task) {
		b.plain.prepare(t, k.Collection+" other", api.Schema{Sharded: true})

		var asked atomic.Uint64
		partial := b.plain.proxy(t, 0, "/multi", func(n int, w http.ResponseWriter, forward forwarder) {
			if n > 1 {
				forward().sendTo(w)
				return
			}
			response := forward(func(r *http.Request) { asked.Store(firstMinIndex(t, r)) })
			failRead(t, response, 1, api.NewProblem(api.CodeNotReady, "the member is starting"))
			response.sendTo(w)
		})
		withoutFeeds := site{endpoints: []string{partial}}.proxy(t, 0, "/feed", func(int, http.ResponseWriter, forwarder) { hangUp() })

		k.Do, k.Endpoints = "multi", []string{withoutFeeds, b.plain.endpoints[1]}
		r := d.run(t, k)

		if want := []string{"mug", "i0", "unknown_collection"}; r.Error != "" || !slices.Equal(r.Outcomes, want) {
			t.Errorf("got %+v, want the outcomes %q", r, want)
		}
		if r.Index == 0 || asked.Load() != r.Index {
			t.Errorf("the search has min_index=%d, want %d", asked.Load(), r.Index)
		}
	})
}

// firstMinIndex returns the min_index of the first read in a POST /multi, and leaves the body to be read again.
func firstMinIndex(t *testing.T, r *http.Request) uint64 {
	body, readErr := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))

	var call struct {
		Requests []struct{ Params api.RankRequest }
	}
	if err := errors.Join(readErr, json.Unmarshal(body, &call)); err != nil || len(call.Requests) == 0 {
		t.Errorf("invalid request %s: %v", body, err)
		return 0
	}
	return call.Requests[0].Params.MinIndex
}

// failRead replaces the result at position in the response to a POST /multi with problem.
func failRead(t *testing.T, response recording, position int, problem *api.Problem) {
	var answer api.MultiAnswer
	if err := json.Unmarshal(response.Body.Bytes(), &answer); err != nil || len(answer.Responses) <= position {
		t.Errorf("invalid response %s: %v", response.Body, err)
		return
	}

	body, encodeErr := json.Marshal(problem)
	answer.Responses[position] = api.MultiResponse{Status: problem.Status, Body: body}
	response.Header().Del("Content-Length")
	response.Body.Reset()
	if err := errors.Join(encodeErr, json.NewEncoder(response.Body).Encode(answer)); err != nil {
		t.Error(err)
	}
}

func multiInGo(ctx context.Context, c *client.Client, k task, r *report) error {
	named := func(suffix string) *collection { return client.NewCollection[map[string]any](c, k.Collection+suffix) }
	written, err := named("").PutItems(ctx, []client.Item[map[string]any]{{ID: "mug", Attrs: map[string]any{"title": "Blue mug"}}})
	if err != nil {
		return err
	}
	r.Index = written.Index

	found := named("").After(written.Index).PrepareSearch(api.SearchRequest{Q: "blue", Require: api.RequireComplete})
	other := named(" other").After(written.Index).PrepareFeed(client.RankQuery{Limit: 1})
	missing := named(" missing").PrepareFeed(client.RankQuery{})
	if err := c.Multi(ctx, found, other, missing); err != nil {
		return err
	}

	for _, item := range found.Page.Results {
		r.Outcomes = append(r.Outcomes, item.ID)
	}
	for _, item := range other.Page.Results {
		r.Outcomes = append(r.Outcomes, item.ID)
	}
	if refusal, ok := errors.AsType[*client.ProblemError](missing.Err); ok {
		r.Outcomes = append(r.Outcomes, string(refusal.Problem.Code))
	}
	return errors.Join(found.Err, other.Err)
}

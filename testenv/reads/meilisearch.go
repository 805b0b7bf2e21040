package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// meiliBatch is the number of items per bulk request. Requests are limited to 100 MB.
const meiliBatch = 100_000

type meilisearch struct {
	process
	endpoint
}

func (m *meilisearch) load(ctx context.Context, program string, c *catalogue) error {
	addrs, loaded, err := m.prepare(1)
	if err != nil {
		return err
	}
	m.endpoint = endpoint(addrs[0])
	ready := func() error { return m.send(ctx, request{path: "/health"}) }
	if err := m.start(ctx, ready, program, "--no-analytics", "--http-addr", addrs[0], "--db-path", "db", "--log-level", "ERROR"); err != nil || loaded {
		return err
	}
	if err := m.loadIndex(ctx, "/indexes/items", nil, c); err != nil {
		return err
	}
	return m.markLoaded(addrs)
}

// byBrand is a second index that returns one item for each brand. Before version 1.9, that is a setting of the index.
const byBrand = "/indexes/brands"

// loadByBrand loads the index byBrand, unless an earlier run has.
func (m *meilisearch) loadByBrand(ctx context.Context, c *catalogue) error {
	var stats struct{ NumberOfDocuments int }
	if err := m.get(ctx, request{path: byBrand + "/stats"}, &stats); err == nil && stats.NumberOfDocuments == len(c.items) {
		return nil
	}
	return m.loadIndex(ctx, byBrand, new("brand"), c)
}

// loadIndex loads the catalogue into the index at the given path. distinct may be nil.
func (m *meilisearch) loadIndex(ctx context.Context, index string, distinct *string, c *catalogue) error {
	// Meilisearch's proximity ranking rule is left out, so it does not pay for phrase proximity.
	if err := m.task(ctx, http.MethodPatch, index+"/settings", "application/json", encode(object{
		"searchableAttributes": []string{"title", "about"},
		"filterableAttributes": []string{"genre", "brand", "rating", "_geo"},
		"sortableAttributes":   []string{"price", "_geo"},
		"displayedAttributes":  []string{"id", "title", "about", "genre", "brand", "rating", "price", "_geo"},
		"distinctAttribute":    distinct,
		"rankingRules":         []string{"sort", "words", "typo", "attribute", "exactness", "score:desc"},
	})); err != nil {
		return err
	}
	for first := 0; first < len(c.items); first += meiliBatch {
		var body strings.Builder
		for i := first; i < min(first+meiliBatch, len(c.items)); i++ {
			body.WriteString(encode(struct {
				item
				Score int `json:"score"`
			}{c.items[i], c.scores[i]}) + "\n")
		}
		if err := m.task(ctx, http.MethodPost, index+"/documents?primaryKey=id", "application/x-ndjson", body.String()); err != nil {
			return err
		}
	}
	return nil
}

// task submits an asynchronous Meilisearch task and waits for it to finish.
func (m *meilisearch) task(ctx context.Context, method, path, contentType, body string) error {
	answer, err := m.do(ctx, method, path, contentType, strings.NewReader(body))
	if err != nil {
		return err
	}
	var accepted struct{ TaskUID int }
	if err := json.Unmarshal(answer, &accepted); err != nil {
		return err
	}
	return until(ctx, time.Hour, func() error {
		var task struct {
			Status string
			Error  struct{ Message string }
		}
		if err := m.get(ctx, request{path: fmt.Sprint("/tasks/", accepted.TaskUID)}, &task); err != nil {
			return fatal{err}
		}
		switch task.Status {
		case "succeeded":
			return nil
		case "enqueued", "processing":
			return fmt.Errorf("%s %s is still %s", method, path, task.Status)
		}
		return fatal{fmt.Errorf("%s %s %s: %s", method, path, task.Status, task.Error.Message)}
	})
}

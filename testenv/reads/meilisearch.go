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
	// Meilisearch's proximity ranking rule is left out, so it does not pay for phrase proximity.
	if err := m.task(ctx, http.MethodPatch, "/indexes/items/settings", "application/json", encode(object{
		"searchableAttributes": []string{"title", "about"},
		"filterableAttributes": []string{"genre", "brand", "rating", "_geo"},
		"sortableAttributes":   []string{"price", "_geo"},
		"displayedAttributes":  []string{"id", "title", "about", "genre", "brand", "rating", "price", "_geo"},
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
		if err := m.task(ctx, http.MethodPost, "/indexes/items/documents?primaryKey=id", "application/x-ndjson", body.String()); err != nil {
			return err
		}
	}
	return m.markLoaded(addrs)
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

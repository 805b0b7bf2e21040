package client

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// withdrawalsPerRequest keeps a request below 1 MiB, the default limit of common proxies, even with the longest ids.
const withdrawalsPerRequest = 250

// withdraw deletes items but keeps their activity, and counts them in result.
func (c *Collection[T]) withdraw(ctx context.Context, ids []string, result *Replaced) error {
	for batch := range slices.Chunk(ids, withdrawalsPerRequest) {
		var lines bytes.Buffer
		for _, id := range batch {
			line := map[string]any{"kind": api.KindDelete, "collection": c.name, "item": id, "keep_activity": true}
			if err := verbatim.Encode(&lines, line); err != nil {
				return fmt.Errorf("encode the request: %w", err)
			}
		}

		// A stream accepts no idempotency key, but withdrawing an item twice is harmless.
		query := url.Values{"ack": {api.AckQuorum}}
		r, err := c.client.retryWrite(ctx, request{method: http.MethodPost, path: pathIngest, query: query, body: lines.Bytes(), repeatable: true})
		if err != nil {
			return err
		}
		ack, err := sumAcks(r.body, "")
		if err != nil {
			return err
		}

		result.Index = max(result.Index, ack.Index)
		result.Withdrawn += len(batch) - len(ack.Refused)
		if len(ack.Refused) > 0 {
			first := ack.Refused[0]
			problem := api.NewProblem(first.Code, fmt.Sprintf("item %q was not withdrawn: %s", batch[first.Line-1], first.Detail))
			return &ProblemError{Endpoint: r.header.Get(api.HeaderMember), Problem: problem}
		}
	}
	return nil
}

package client

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// bind gives c an idempotency key that makes it safe to retry after its batch may have been applied. The key
// consists of the batch's key, c's position and a suffix. Callers persist these keys, so neither their format
// nor the fence's body may change. A signal that has its own key does not need one.
func (a *array) bind(c *call) {
	if a.key != "" && !c.write.req.recordKey {
		c.write.req.key = fmt.Sprintf("%s.%d%s", a.key, c.position, joinedSuffix(c.write.req.body))
	}
}

// joinedSuffix returns a key suffix derived from body, so that a different write with the same key is not
// mistaken for a retry.
func joinedSuffix(body []byte) string {
	return fmt.Sprintf(".joined-%08x", crc32.ChecksumIEEE(body))
}

// alone runs one round of attempts without batching.
//
// If w's key came from bind, its batch may have been applied or may still be in flight. To settle that, alone
// first sends a fence: a no-op write to a nonexistent collection, using the batch's key. If the key is
// already taken, the batch was applied. Otherwise it never will be, and every call in the batch reaches the
// same conclusion because they all send the same fence.
func (w *write) alone(ctx context.Context) error {
	own := w.req
	if w.fenced || !strings.HasSuffix(own.key, joinedSuffix(own.body)) {
		return w.round(ctx)
	}
	key, _, _ := strings.Cut(own.key, ".")
	w.req.path, w.req.key = "/signals", key
	w.req.body = fmt.Appendf(nil, `[{"collection":%q,"item":"fence","signal":"fence"}]`, key)
	err := w.round(ctx)
	own.token = w.req.token // A fence that may have been applied is repeated with the same secret, too.
	w.req = own
	if HasCode(err, api.CodeKeyMismatch) {
		w.appliedBefore = true
		return nil
	}
	if err != nil {
		return err
	}
	w.fenced, w.lostAt = true, ""
	return w.round(ctx)
}

// recall reconstructs the result of a write whose batch was applied before written.Index. Members only store
// the result for the whole batch, but the schema is the only thing that could have rejected the record, so
// recall checks it against the schema.
func (c *Collection[T]) recall(ctx context.Context, req request, written Written) (Written, error) {
	var records [1]api.Signal
	_ = json.Unmarshal(req.body, &records) // post has encoded it; a hide has no signal type
	signal := records[0].Signal
	settings, err := c.After(written.Index).Settings(ctx)
	_, declared := settings.Signals[signal]
	var refusal api.Refusal
	switch {
	case HasCode(err, api.CodeNotAllowed): // an API key that may only write
		return written, nil
	case IsNotFound(err) || HasCode(err, api.CodeUnknownCollection):
		refusal = api.Refusal{Code: api.CodeUnknownCollection, Detail: fmt.Sprintf("there is no collection %q", c.name)}
	case err != nil:
		return Written{}, &LostError{Endpoint: c.client.preferredAddress(), Key: req.key, Err: err}
	case signal != "" && !declared:
		refusal = api.Refusal{Code: api.CodeUnknownSignal, Detail: fmt.Sprintf("collection %q has no signal %q", c.name, signal)}
	default:
		return written, nil
	}
	return written, &RefusedError{Refused: []api.Refusal{refusal}}
}

package client

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// bind gives a call that its array may have applied the key with which it can be repeated: that of the array, its position and a
// suffix. Callers store such keys, so their form and the body of the fence must not change. A signal with a key of its own
// needs none.
func (a *array) bind(c *call) {
	if a.key != "" && !c.write.req.recordKey {
		c.write.req.key = fmt.Sprintf("%s.%d%s", a.key, c.position, joinedSuffix(c.write.req.body))
	}
}

// joinedSuffix depends on the body, so that another write with such a key is not taken for a repetition.
func joinedSuffix(body []byte) string {
	return fmt.Sprintf(".joined-%08x", crc32.ChecksumIEEE(body))
}

// alone is a round of a write in a request of its own.
//
// If its key is from bind, the array may have been applied, or may still be. A fence decides that first: a write with the key of the
// array that changes nothing, because its collection does not exist. If the key is taken, the array was applied. Otherwise the
// array never will be, and all its calls find that, because they send the same fence.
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

// recall returns the result of a write whose array was applied earlier, before the entry written. Members have that result only
// for the whole array, but only the schema can have refused the record.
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

package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/tidaldb/tidal/daemon/api"
)

// Item is an item to be written.
type Item[T any] struct {
	ID    string // 1 to 256 bytes of UTF-8
	Attrs T      // at most 64 KiB as JSON
}

// Signal is an interaction with an item, such as a view or a purchase.
type Signal struct {
	Item   string
	Type   string    // one of the collection's signal types, such as "view"
	User   string    // optional
	Weight float64   // 0.001 to 1e6; 0 means 1
	Time   time.Time // the zero time means the time of arrival
	Key    string    // an optional idempotency key for this signal, such as an event id
}

// Embedding is the vector of an item.
type Embedding struct {
	Item   string
	Vector []float32 // 1 to 4,096 finite numbers; all embeddings in a collection must have the same dimension
}

// Written is an acknowledged write.
type Written struct {
	Index uint64 // the log index to pass to Collection.After, or 0 if there was nothing to write
}

// PartialWriteError is RefusedError under the name that the Python and TypeScript clients document.
type PartialWriteError = RefusedError

// RefusedError reports a partial write: some records were rejected and the rest were applied. The
// accompanying Written is valid. Do not resend the accepted records.
type RefusedError struct {
	Accepted int
	Refused  []api.Refusal // at least one; Record is the position in the slice, from 0
}

func (e *RefusedError) Error() string {
	first := e.Refused[0]
	return fmt.Sprintf("%d of %d records were refused; record %d: %s: %s", len(e.Refused), len(e.Refused)+e.Accepted, first.Record, first.Code, first.Detail)
}

// WriteOption changes how a write is retried, or gives it a condition.
type WriteOption func(*request)

// WithKey sets a write's idempotency key (at most 256 bytes) instead of using a random one. For at least 12
// hours, the write is applied only once, even if another process sends it with the same API key. It is never
// batched with other writes. An empty key is ignored.
func WithKey(key string) WriteOption {
	return func(r *request) {
		if key != "" {
			r.key, r.repeatable, r.lane = key, true, lane{}
		}
	}
}

// WithoutKey sends a write without an idempotency key, so the cluster does not have to store a receipt. The
// write is then only retried if the failed attempt definitely had no effect. Otherwise it fails with a
// *LostError.
func WithoutKey() WriteOption {
	return func(r *request) { r.key, r.repeatable = "", false }
}

// Declare creates the collection or replaces its settings. If schema sets neither a half-life nor signal
// types, both get their defaults. PersonalFeeds, Search.Fields and Search.Rules keep their values if they
// are nil; see [api.Schema.Explicit].
func (c *Collection[T]) Declare(ctx context.Context, schema api.Schema) (Written, error) {
	return c.declare(ctx, schema, nil)
}

func (c *Collection[T]) declare(ctx context.Context, schema api.Schema, condition WriteOption) (Written, error) {
	body, err := encode(struct {
		api.Schema
		HalfLife string                    `json:"half_life,omitempty"`
		Signals  map[string]api.SignalType `json:"signals,omitempty"`
	}{schema, schema.HalfLife, schema.Signals})
	if err != nil {
		return Written{}, err
	}
	// This route is idempotent, so it does not accept a key.
	req := request{method: http.MethodPut, path: "/collections/" + segment(c.name), body: body, repeatable: true}
	if condition != nil {
		condition(&req)
	}
	return c.send(ctx, req)
}

// PutItems creates items, or replaces their attributes, in one write of at most 4,096 items and 1 MiB.
func (c *Collection[T]) PutItems(ctx context.Context, items []Item[T], opts ...WriteOption) (Written, error) {
	attrs := make([]map[string]json.RawMessage, len(items))
	nested := false
	for i, item := range items {
		if err := checkID(i, "id", item.ID); err != nil {
			return Written{}, err
		}
		raw, err := encode(item.Attrs)
		if err != nil {
			return Written{}, fmt.Errorf("item %q: %w", item.ID, err)
		}
		if json.Unmarshal(raw, &attrs[i]) != nil {
			return Written{}, api.BadField(fmt.Sprintf("[%d].attrs", i), "%T does not encode as a JSON object", item.Attrs)
		}
		nested = nested || attrs[i]["id"] != nil || attrs[i]["collection"] != nil
	}
	// Nest the attributes only if their names collide with the record's own fields.
	query := url.Values{}
	if nested {
		query.Set("attrs", "nested")
	}
	records := make([]any, len(items))
	for i, item := range items {
		record := map[string]any{"id": item.ID, "collection": c.name}
		if nested {
			record["attrs"] = attrs[i]
		} else {
			for name, value := range attrs[i] {
				record[name] = value
			}
		}
		records[i] = record
	}
	return c.post(ctx, "/items", query, records, opts)
}

// AddSignals records signals in a single write of at most 4,096 signals and 1 MiB.
func (c *Collection[T]) AddSignals(ctx context.Context, signals []Signal, opts ...WriteOption) (Written, error) {
	records := make([]any, len(signals))
	for i, s := range signals {
		if err := cmp.Or(checkID(i, "item", s.Item), checkID(i, "signal", s.Type), checkOptionalID(i, "user", s.User), checkOptionalID(i, "key", s.Key)); err != nil {
			return Written{}, err
		}
		record := api.Signal{Collection: c.name, Item: s.Item, Signal: s.Type, User: s.User, Key: s.Key}
		if s.Weight != 0 {
			record.Weight = &s.Weight
		}
		if !s.Time.IsZero() {
			record.TS = json.RawMessage(`"` + s.Time.UTC().Format(time.RFC3339Nano) + `"`)
		}
		records[i] = record
	}
	return c.post(ctx, "/signals", nil, records, opts)
}

// PutEmbeddings sets the embeddings of items, in one write of at most 4,096 embeddings and 1 MiB.
func (c *Collection[T]) PutEmbeddings(ctx context.Context, embeddings []Embedding, opts ...WriteOption) (Written, error) {
	records := make([]any, len(embeddings))
	for i, e := range embeddings {
		if err := checkID(i, "item", e.Item); err != nil {
			return Written{}, err
		}
		records[i] = api.Embedding{Collection: c.name, Item: e.Item, Vector: e.Vector}
	}
	return c.post(ctx, "/embeddings", nil, records, opts)
}

// Hide hides item from user's feeds and search results.
func (c *Collection[T]) Hide(ctx context.Context, user, item string, opts ...WriteOption) (Written, error) {
	return c.hardNegative(ctx, api.OpHide, user, item, opts)
}

// Unhide reverses Hide.
func (c *Collection[T]) Unhide(ctx context.Context, user, item string, opts ...WriteOption) (Written, error) {
	return c.hardNegative(ctx, api.OpUnhide, user, item, opts)
}

func (c *Collection[T]) hardNegative(ctx context.Context, op, user, item string, opts []WriteOption) (Written, error) {
	if err := cmp.Or(api.CheckID("user", user), api.CheckID("item", item)); err != nil {
		return Written{}, err
	}
	return c.post(ctx, "/hardnegs", nil, []any{api.HardNeg{Collection: c.name, User: user, Item: item, Op: op}}, opts)
}

// DeleteItem deletes an item along with its signal totals and embedding. It succeeds even if the item does
// not exist.
func (c *Collection[T]) DeleteItem(ctx context.Context, id string, opts ...WriteOption) (Written, error) {
	return c.delete(ctx, "/items/", id, opts)
}

// DeleteUser deletes a user's interactions and list of hidden items from the collection.
func (c *Collection[T]) DeleteUser(ctx context.Context, id string, opts ...WriteOption) (Written, error) {
	return c.delete(ctx, "/users/", id, opts)
}

func (c *Collection[T]) delete(ctx context.Context, prefix, id string, opts []WriteOption) (Written, error) {
	if err := api.CheckID("id", id); err != nil {
		return Written{}, err
	}
	return c.send(ctx, keyed(request{method: http.MethodDelete, path: prefix + segment(id), query: url.Values{"collection": {c.name}}}, opts))
}

// post sends records as an array, even if there is only one, so that rejections are always reported in the
// same form.
func (c *Collection[T]) post(ctx context.Context, path string, query url.Values, records []any, opts []WriteOption) (Written, error) {
	if len(records) == 0 {
		return Written{}, nil
	}
	body, err := encode(records)
	if err != nil {
		return Written{}, err
	}
	req := request{method: http.MethodPost, path: path, query: query, body: body}
	// Items and embeddings are large, and an array of items may be indexed later than a single one.
	if len(records) == 1 && (path == "/signals" || path == "/hardnegs") {
		req.lane = lane{path: path, collection: c.name}
		signal, _ := records[0].(api.Signal)
		req.recordKey = signal.Key != ""
	}
	return c.send(ctx, keyed(req, opts))
}

// keyed returns req with the idempotency key that the options choose.
func keyed(req request, opts []WriteOption) request {
	req.key, req.repeatable = NewOperationID(), true
	for _, apply := range opts {
		apply(&req)
	}
	return req
}

func (c *Collection[T]) send(ctx context.Context, req request) (Written, error) {
	if err := api.CheckID("collection", c.name); err != nil {
		return Written{}, err
	}
	// These two would fail in the transport, where they look like a lost connection.
	if len(req.body) > api.MaxBodyBytes {
		return Written{}, api.TooLarge("body", api.MaxBodyBytes)
	}
	if strings.ContainsFunc(req.key, unicode.IsControl) || strings.Trim(req.key, " ") != req.key {
		return Written{}, api.BadField("Idempotency-Key", "%q has a control character or a leading or trailing space", req.key)
	}
	// If the cluster's default were ack=leader, the response would not list the refused records.
	if req.query == nil {
		req.query = url.Values{}
	}
	req.query.Set("ack", api.AckQuorum)
	if req.condition != nil {
		req.query.Set(api.ParamConditional, "true")
	}
	if err := checkCondition(req.condition); err != nil {
		return Written{}, err
	}
	w := write{client: c.client, req: req, timeout: firstWriteTimeout}
	if err := w.run(ctx); err != nil {
		return Written{}, err
	}
	r := w.response
	written := Written{Index: r.index()}
	if w.appliedBefore {
		return c.recall(ctx, w.req, written)
	}
	if r.status == http.StatusNoContent {
		return written, nil
	}
	var outcome struct {
		Accepted int           `json:"accepted"`
		Refused  []api.Refusal `json:"refused"`
	}
	if err := json.Unmarshal(r.body, &outcome); err != nil {
		return Written{}, &LostError{Endpoint: r.header.Get(api.HeaderMember), Key: w.req.key, Err: err}
	}
	if w.position > 0 {
		outcome.Accepted, outcome.Refused = 0, refusalsOf(w.position-1, outcome.Refused)
	}
	if len(outcome.Refused) > 0 {
		return written, &RefusedError{Accepted: outcome.Accepted, Refused: outcome.Refused}
	}
	return written, nil
}

package client

import (
	"context"
	"net/http"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/api"
)

// IfMatch makes a write conditional on the item's version, for optimistic concurrency control. tag is the
// ETag from an earlier read, or "*" to match any existing item. If the condition fails, nothing is written
// and the error has the code api.CodePreconditionFailed.
//
// PatchItem, DeleteItem, DeclareIf and single-item PutItems calls accept conditions. Any other conditional
// write is rejected.
func IfMatch(tag string) WriteOption { return withCondition("If-Match", tag) }

// IfNoneMatch is the opposite of IfMatch. With "*", the write creates an item, and never replaces one.
func IfNoneMatch(tag string) WriteOption { return withCondition("If-None-Match", tag) }

func withCondition(header, tag string) WriteOption {
	return func(r *request) {
		if r.condition == nil {
			r.condition = http.Header{}
		}
		r.condition.Add(header, tag)
		r.lane = lane{} // a joined request would lack the condition
	}
}

// checkCondition refuses a tag that would fail in the transport, where it would look like a lost connection.
func checkCondition(condition http.Header) error {
	for header, tags := range condition {
		if text := strings.Join(tags, ","); strings.ContainsFunc(text, unicode.IsControl) {
			return api.BadField(header, "%q has a control character", text)
		}
	}
	return nil
}

// DeclareIf is a conditional Declare. Pass IfMatch with the ETag from Settings, or IfNoneMatch("*") to create
// the collection only if it does not exist. The route does not accept an idempotency key, so a retry after a
// lost response can fail because the first attempt succeeded. In that case DeclareIf returns a *LostError.
func (c *Collection[T]) DeclareIf(ctx context.Context, schema api.Schema, condition WriteOption) (Written, error) {
	return c.declare(ctx, schema, condition)
}

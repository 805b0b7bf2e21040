package client

import (
	"bytes"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// Collection reads and writes one collection whose items have attributes of type T, a struct or map that
// encoding/json encodes as an object. It is safe for concurrent use.
//
// Its methods fail over to another endpoint and retry after any [Retryable] error. They give up when their
// context is done, or after RetryTimeout if it has no deadline. Writes wait for a quorum and carry an
// idempotency key, so they are applied only once however often they are retried. Concurrent calls that each
// write a single signal or hide may be batched into one request.
//
// A write returns a *RefusedError if it was applied but some records were rejected, and a *LostError if its
// outcome is unknown. Any other error means that nothing was written: a *ProblemError if a member rejected
// the request, an *UnreachableError if no member responded, or an *api.Problem if the request was invalid and
// never sent.
type Collection[T any] struct {
	client       *Client
	name         string
	minIndex     uint64
	linearizable bool
	maxLag       string // the staleness bound as a duration, or empty for none
}

// NewCollection returns the collection called name, such as api.DefaultCollection. It sends no request. If name is
// empty, every call fails with an *api.Problem.
func NewCollection[T any](c *Client, name string) *Collection[T] {
	return &Collection[T]{client: c, name: name}
}

// After returns a copy of c whose reads see every write up to index, whichever member responds. Pass a
// Written.Index for read-your-writes consistency. An index is valid for all of the cluster's clients, so you
// can keep it in a user's session. If a recovery or a restore has lost the write, the reads fail with
// api.CodeHistoryChanged: remove the index from the session.
func (c *Collection[T]) After(index uint64) *Collection[T] {
	after := *c
	after.minIndex = max(c.minIndex, index)
	return &after
}

// Linearizable returns a copy of c whose reads see every write acknowledged before they started. These reads
// need a quorum.
func (c *Collection[T]) Linearizable() *Collection[T] {
	linearizable := *c
	linearizable.linearizable = true
	return &linearizable
}

// MaxLag returns a copy of c whose reads have bounded staleness: they see every write acknowledged more than
// lag before they started. lag must not be negative. An up-to-date member usually responds from its local
// state. A lagging or partitioned one returns api.CodeTooStale, and the read fails over to another endpoint.
func (c *Collection[T]) MaxLag(lag time.Duration) *Collection[T] {
	bounded := *c
	bounded.maxLag = lag.String()
	return &bounded
}

// encode is like json.Marshal but without HTML escaping, which would count towards an item's size limit.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	if err := verbatim.Encode(&b, v); err != nil {
		return nil, fmt.Errorf("encode the request: %w", err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// checkID validates the id in a record's field. This cannot be left to the server, because encoding/json
// replaces invalid UTF-8, which could make distinct ids collide.
func checkID(record int, field, id string) error {
	if api.CheckID(field, id) == nil {
		return nil
	}
	return api.CheckID(fmt.Sprintf("[%d].%s", record, field), id)
}

// checkOptionalID is checkID for a field that may be empty.
func checkOptionalID(record int, field, id string) error {
	if id == "" {
		return nil
	}
	return checkID(record, field, id)
}

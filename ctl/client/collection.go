package client

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// Collection reads and writes one collection, whose items have attributes of type T: a struct or a map that encoding/json
// writes as an object. It is safe for concurrent use.
//
// Its methods go on to another endpoint, and try again, after every failure that is [Retryable]. They
// stop when their context ends, or after RetryTimeout if it has no deadline. A write waits for a quorum and carries an
// idempotency key, so it is applied once however often it is sent. Concurrent calls with one signal or hide each may share a request.
//
// Errors: a *RefusedError if a write was applied without some of its records; a *LostError if a write may have been applied.
// After any other error nothing was written: a *ProblemError if a member refused the request, an *UnreachableError if no member
// responded, an *api.Problem if the request is invalid and was not sent.
type Collection[T any] struct {
	client       *Client
	name         string
	minIndex     uint64
	linearizable bool
	maxLag       string // a duration; empty: there is no bound
}

// NewCollection returns the collection called name, or the default one if name is empty. It sends no request.
func NewCollection[T any](c *Client, name string) *Collection[T] {
	return &Collection[T]{client: c, name: cmp.Or(name, api.DefaultCollection)}
}

// After returns the collection for reads that include the write with this Written.Index and all earlier ones, whichever member
// responds. The index is valid for every client of the cluster, so it can be kept in a user's session.
func (c *Collection[T]) After(index uint64) *Collection[T] {
	after := *c
	after.minIndex = max(c.minIndex, index)
	return &after
}

// Linearizable returns the collection for reads that include every write that was acknowledged before they began. Such reads
// need a quorum.
func (c *Collection[T]) Linearizable() *Collection[T] {
	linearizable := *c
	linearizable.linearizable = true
	return &linearizable
}

// MaxLag returns the collection for reads that include every write that was acknowledged more than lag before they began. lag must
// not be negative. A member that is up to date usually responds from its own state; one that is behind or cut off refuses with
// api.CodeTooStale, and the read goes to another endpoint.
func (c *Collection[T]) MaxLag(lag time.Duration) *Collection[T] {
	bounded := *c
	bounded.maxLag = lag.String()
	return &bounded
}

// encode is json.Marshal without the escapes for HTML, which would count towards the size of an item.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	if err := verbatim.Encode(&b, v); err != nil {
		return nil, fmt.Errorf("encode the request: %w", err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// checkID refuses an invalid id in a field of a record. The member cannot do that: encoding/json would have replaced the bytes
// that are not UTF-8, and so have made different ids equal.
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

package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// WriteAt sends one write to one member, once, and returns the index of its entry. path is relative to the member,
// with or without a leading slash, and may have a query; escape the names in it with url.PathEscape. Errors: a
// *ProblemError if a member refused it; a *LostError if it may have been carried out; any other if nothing was sent.
func (c *Client) WriteAt(ctx context.Context, at Place, method, path string, record any) (index uint64, err error) {
	raw, err := json.Marshal(record)
	if err != nil {
		return 0, fmt.Errorf("encode the record: %w", err)
	}
	endpoint, err := c.lastRoute(ctx, at)
	if err != nil {
		return 0, err
	}
	target, err := below(endpoint, path)
	if err != nil {
		return 0, fmt.Errorf("build the write URL: %w", err)
	}
	r, err := c.roundTrip(ctx, method, target, raw, nil)
	if err == nil {
		return r.index(), nil
	}
	if _, refused := errors.AsType[*ProblemError](err); refused {
		return 0, err
	}
	if at.router != nil {
		at.router.last.Store(nil)
	}
	switch {
	case r.sent:
		return 0, &LostError{Endpoint: addressOf(endpoint), Err: cause(ctx, err)}
	case ctx.Err() != nil:
		return 0, err
	}
	return 0, unreachable(at.Member, failure{address: addressOf(endpoint), err: err})
}

package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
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
		return 0, fmt.Errorf("make the URL of a write: %w", err)
	}
	header, _, sent, err := c.once(ctx, method, target, raw)
	_, refused := errors.AsType[*ProblemError](err)
	if err != nil && !refused && at.router != nil {
		at.router.last.Store(nil)
	}
	switch {
	case err != nil && sent && !refused:
		return 0, &LostError{Endpoint: addressOf(endpoint), Err: cause(ctx, err)}
	case err != nil && !refused && ctx.Err() == nil:
		return 0, unreachable(at.Member, failure{address: addressOf(endpoint), err: err})
	case err != nil:
		return 0, err
	}
	if n := number(header.Get(api.HeaderIndex)); n != nil {
		index = *n
	}
	return index, nil
}

package client

import (
	"context"
	"errors"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// MaySnapshot returns a *ProblemError if a member refuses snapshots to the client's key, and otherwise nil. No snapshot is
// made: it requests a file of a snapshot that does not exist.
func (c *Client) MaySnapshot(ctx context.Context) error {
	_, _, err := get[struct{}](ctx, c, "/cluster/snapshot/"+strings.Repeat("0", 32)+"/none", nil)
	if refused, ok := errors.AsType[*ProblemError](err); ok && refused.Problem.Code == api.CodeNotAllowed {
		refused.Problem.Detail = "the command needs a key with the role operate or backup"
		return err
	}
	return nil
}

package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Erasures returns the tombstones of the users who were deleted at or after since, for a backup store. The zero time
// selects all of them. The error matches errors.ErrUnsupported if the member still runs 0.8.0.
func (c *Client) Erasures(ctx context.Context, since time.Time) (api.Erasures, error) {
	query := url.Values{"since_ms": {strconv.FormatInt(max(since.UnixMilli(), 0), 10)}}
	erasures, _, err := get[api.Erasures](ctx, c, "/cluster/erasures", query)
	if HasCode(err, api.CodeNoRoute) {
		return erasures, fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	return erasures, err
}

package data

import (
	"cmp"
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// Erasures returns the tombstones of the users who were deleted at or after since, including every deletion that was
// acknowledged before the call. Errors: those of a linearizable read.
func (d *Data) Erasures(ctx context.Context, since ident.Stamp) (api.Erasures, error) {
	end, err := d.logEnd(ctx)
	if err != nil {
		return api.Erasures{}, err
	}

	out := api.Erasures{History: end.history, Index: end.Applied.Index, Until: end.until}
	_, err = d.read(ctx, Read{}, func(view *state.View, _ int64) error {
		users, err := apply.Erasures(view, since)
		out.Users = users.Encode()
		return err
	})
	return out, cmp.Or(err, d.sameHistory(end))
}

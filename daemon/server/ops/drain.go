package ops

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// drainWithin is the time limit for recording or ending a drain.
const drainWithin = 8 * time.Second

// Drain records or renews a drain. It runs on the leader, and is idempotent, so it needs no operation id.
func (o Membership) Drain(ctx context.Context, req api.DrainRequest) (api.Drained, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, drainWithin, ErrTimeout)
	defer cancel()

	options := reconfig.DrainOptions{
		Override: req.Override,
		Drain:    membership.Drain{Holder: req.Holder, By: req.By, Key: auth.KeyName(ctx), Reason: req.Reason, BootEpoch: req.BootEpoch},
		For:      time.Duration(req.DurationMS) * time.Millisecond,
	}
	if isRenewal := req.BootEpoch != 0; !isRenewal {
		options.Observed = o.picture(ctx)
	}

	c, err := o.opts.Changes.Drain(ctx, req.Name, options)
	return api.Drained{Name: req.Name, Drain: c.Drain}, err
}

// Undrain ends a drain. It runs on the leader, and is idempotent.
func (o Membership) Undrain(ctx context.Context, req api.UndrainRequest) (api.Drained, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, drainWithin, ErrTimeout)
	defer cancel()

	c, err := o.opts.Changes.Undrain(ctx, req.Name, req.DryRun)
	return api.Drained{Name: req.Name, Drain: c.Drain}, err
}

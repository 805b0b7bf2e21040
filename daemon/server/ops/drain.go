package ops

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/journal"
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

// Undrain ends drains. It runs on the leader, and is idempotent.
func (o Membership) Undrain(ctx context.Context, req api.UndrainRequest) (api.Drained, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, drainWithin, ErrTimeout)
	defer cancel()

	c, err := o.opts.Changes.Undrain(ctx, req.Name, reconfig.UndrainOptions{Owner: req.Owner, Holder: req.Holder, DryRun: req.DryRun})
	if err != nil {
		return api.Drained{Name: req.Name}, err
	}

	// The roster only shows that a drain is gone, so only this member can record who ended it.
	key := auth.KeyName(ctx)
	for _, d := range c.Ended {
		o.opts.Journal.AddFor(key, journal.DrainCancelled{
			ID: d.Member, Name: req.Name, SinceMS: d.Since,
			Owner: api.Drain{By: d.By, Key: d.Key}.Who(), By: api.Drain{By: req.By, Key: key}.Who(),
		})
	}
	return api.Drained{Name: req.Name, Drain: c.Drain}, nil
}

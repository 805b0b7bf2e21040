package feeds

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// forwardProgress is the client of a forwarder. It notes what became of the batches, so that an error can say what is left.
type forwardProgress struct {
	*client.Client

	offered  atomic.Bool  // the target was given changes
	moved    atomic.Bool  // a batch was accepted that moves the checkpoint
	accepted atomic.Int64 // changes
}

// Follow implements forward.Follower.
func (p *forwardProgress) Follow(ctx context.Context, q client.FeedQuery, handle func(client.Batch) error) error {
	return p.Client.Follow(ctx, q, func(b client.Batch) error {
		if len(b.Changes) > 0 {
			p.offered.Store(true)
		}

		before := p.accepted.Load()
		if accepted := b.Accepted; accepted != nil {
			b.Accepted = func(n int) {
				p.accepted.Store(before + int64(n))
				accepted(n)
			}
		}
		if err := handle(b); err != nil {
			return err
		}

		p.accepted.Store(before + int64(len(b.Changes)))
		if b.Position != b.After {
			p.moved.Store(true)
		}
		return nil
	})
}

// failed is ctl.Failed with the state of the target and the checkpoint.
func (p *forwardProgress) failed(what string, err error) error {
	e := &ctl.ActionError{What: what, Err: err}
	_, refused := errors.AsType[*ctl.RefusedError](err) // The target has said that it takes nothing.
	switch n := p.accepted.Load(); {
	case n > 0:
		e.Effect, e.State = api.EffectApplied, "changed, but nothing is lost: the target has accepted at least "+words.Plural(n, "change")+"; forwarding resumes at the checkpoint"
	case p.offered.Load() && !refused:
		e.Effect, e.State = api.EffectUnknown, "unknown: the target may have received changes; forwarding resumes at the checkpoint"
	case p.moved.Load():
		e.Effect, e.State = api.EffectApplied, "changed, but only the checkpoint: it moved past entries that contain no changes for this feed"
	}
	return e
}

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

// forwardProgress wraps a forwarder's client to track delivery, so that an error can report how far
// forwarding got.
type forwardProgress struct {
	*client.Client

	offered  atomic.Bool  // changes were sent to the target
	moved    atomic.Bool  // an accepted batch advanced the checkpoint
	accepted atomic.Int64 // number of changes that the target accepted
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

// failed is like ctl.Failed, but also describes the state of the target and the checkpoint.
func (p *forwardProgress) failed(what string, err error) error {
	e := &ctl.ActionError{What: what, Err: err}
	_, refused := errors.AsType[*ctl.RefusedError](err) // The target explicitly rejected the delivery.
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

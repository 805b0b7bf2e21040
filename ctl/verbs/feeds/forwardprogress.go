package feeds

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// forwardProgress wraps a forwarder's client to track delivery, so that an error can report how far
// forwarding got.
type forwardProgress struct {
	*client.Client
	feed string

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
	_, refused := errors.AsType[*cmderr.RefusedError](err) // The target explicitly rejected the delivery.
	switch n := p.accepted.Load(); {
	case isGap(err):
		p.admitGap(e)
	case n > 0 && client.HasCode(err, api.CodeNotFound):
		e.Effect = api.EffectApplied
		e.State = "changed: the target has accepted at least " + words.Plural(n, "change") + "; the feed was removed with its checkpoint, so the target gets no later ones"
	case n > 0:
		e.Effect, e.State = api.EffectApplied, "changed, but nothing is lost: the target has accepted at least "+words.Plural(n, "change")+"; forwarding resumes at the checkpoint"
	case p.offered.Load() && !refused:
		e.Effect, e.State = api.EffectUnknown, "unknown: the target may have received changes; forwarding resumes at the checkpoint"
	case p.moved.Load() && !client.HasCode(err, api.CodeNotAllowed): // A refused checkpoint has not moved.
		e.Effect, e.State = api.EffectApplied, "changed, but only the checkpoint: it moved past entries that contain no changes for this feed"
	}
	return e
}

// admitGap makes e say that the feed cannot continue from its checkpoint, and how to start again.
func (p *forwardProgress) admitGap(e *ctl.ActionError) {
	const gap = "the feed has expired, so the target is out of date, and stays so until the feed is rewound"
	e.Try = restartCommands(p.feed, floorOf(e.Err))
	e.Err = gapCause(e.Err)

	switch n := p.accepted.Load(); {
	case n > 0:
		e.Effect = api.EffectApplied
		e.State = "changed: the target has accepted at least " + words.Plural(n, "change") + "; then " + gap
	case p.offered.Load():
		e.Effect = api.EffectUnknown
		e.State = "unknown: the target may have received changes; then " + gap
	case p.moved.Load():
		e.Effect = api.EffectApplied
		e.State = "changed, but only the checkpoint; then " + gap
	default:
		e.State = "nothing was sent: " + gap
	}
}

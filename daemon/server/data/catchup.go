package data

import "context"

// CatchUp waits until this member has applied everything that was committed when it was called. It fails in
// the same cases as a linearizable read.
func (d *Data) CatchUp(ctx context.Context) error {
	r, err := d.opts.Replica()
	if err != nil {
		return err
	}
	return d.await(ctx, r, Read{Linearizable: true})
}

// Confirm waits until a quorum has confirmed the leader to this member. Unlike CatchUp, it does not wait for
// any disk.
func (d *Data) Confirm(ctx context.Context) error {
	r, err := d.opts.Replica()
	if err == nil {
		_, err = r.ReadIndex(ctx)
	}
	return err
}

package data

import "context"

// CatchUp returns once this member has applied everything that a majority had committed when it was called. Errors: those
// of a linearizable read.
func (d *Data) CatchUp(ctx context.Context) error {
	r, err := d.opts.Replica()
	if err != nil {
		return err
	}
	return d.await(ctx, r, Read{Linearizable: true})
}

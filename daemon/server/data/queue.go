package data

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// responseBytes is the memory shared by read responses (see budget.NewPool). Half of it fits two of the
// largest pages.
const responseBytes = 256 << 20

// Open creates the budget for an incoming request and attaches it to ctx. The caller must close the budget
// after sending the response.
func (d *Data) Open(ctx context.Context) (context.Context, *budget.Budget) {
	return d.pool.Open(ctx, auth.KeyName(ctx))
}

// errNoCore aborts a read so that it releases its view before waiting for a core.
var errNoCore = errors.New("no core is free")

// inTurn runs read under admission control. read must wait for the state it needs and pass its view to admit
// before doing any work. If no core is free, admit fails and read is called again once one is. A request thus
// holds no core while waiting for state, and no view while waiting for a core.
//
// If keep is set, the memory that read loaded stays charged to ctx's budget. Besides read's errors, inTurn
// may return a *budget.BusyError or ctx's cause.
func (d *Data) inTurn(ctx context.Context, keep bool, read func(admit func(*state.View) error) error) (err error) {
	b := budget.Of(ctx)
	if b == nil {
		ctx, b = d.Open(ctx)
		defer b.Close()
	}
	turn := b.Turn(ctx)
	defer func() { turn.End(keep && err == nil) }()
	admit := func(view *state.View) error {
		if !turn.TryBegin() {
			return errNoCore
		}
		view.Charge(turn)
		return nil
	}
	err = read(admit)
	if errors.Is(err, errNoCore) {
		if err := turn.Begin(); err != nil {
			return err
		}
		err = read(admit)
	}
	return overdue(ctx, err)
}

// readUntil is like read, but the view stops working when ctx ends. It is for reads that are too cheap to wait for a core.
func (d *Data) readUntil(ctx context.Context, how Read, from func(view *state.View, now int64) error) (Reflected, error) {
	ref, err := d.read(ctx, how, func(view *state.View, now int64) error {
		view.Until(ctx)
		return from(view, now)
	})
	return ref, overdue(ctx, err)
}

// overdue replaces err with ctx's cause if that is why the read failed, since the key it happened to be
// reading is irrelevant.
func overdue(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && errors.Is(err, cause) {
		return cause
	}
	return err
}

package state

import (
	"context"

	"github.com/tidaldb/tidal/daemon/state/budget"
)

// Charge makes every read through the view, and through iterators created from now on, count as a step of
// turn. It returns the previous turn.
//
// As a result, any loop over the store stops at its request's deadline, and may yield to other requests, so
// do not read while holding a mutex that they need. Unless turn is safe for concurrent use, the iterators
// must only be used on the view's goroutine.
func (v *View) Charge(turn *budget.Turn) (before *budget.Turn) {
	before, v.turn = v.turn, turn
	return before
}

// Until is like Charge, for work that is limited only by ctx. It returns the previous context.
func (v *View) Until(ctx context.Context) (before context.Context) {
	return v.Charge(budget.Until(ctx)).Context()
}

// Turn returns the turn that the view charges, or nil.
func (v *View) Turn() *budget.Turn { return v.turn }

// Err returns the error that reads through the view would fail with, if any. It counts as a step of the turn,
// so long loops that do no reads should call it.
func (v *View) Err() error {
	if v.err != nil {
		return v.err
	}
	return v.turn.Step()
}

// movable reports whether the iterator is open and its view's turn has not ended.
func (i *Iter) movable() bool {
	if i.it == nil {
		return false
	}
	err := i.turn.Step()
	if i.err == nil {
		i.err = err
	}
	return err == nil
}

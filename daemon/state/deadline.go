package state

import "context"

// Until makes the reads of the view, and of the iterators that it creates from now on, fail with the cause of ctx once ctx is
// done. So every loop over the store ends at the deadline of its request. It returns the context that applied before.
func (v *View) Until(ctx context.Context) (before context.Context) {
	before, v.until = v.until, ctx
	if before == nil {
		return context.Background()
	}
	return before
}

// Err returns the error with which reads of the view fail, if any. Long loops that do not read call it from time to time.
func (v *View) Err() error {
	if v.err == nil && v.until != nil && v.until.Err() != nil {
		return context.Cause(v.until)
	}
	return v.err
}

// movable reports whether the iterator is open, and the context of its view is not done.
func (i *Iter) movable() bool {
	if i.it == nil || i.until == nil || i.until.Err() == nil {
		return i.it != nil
	}
	if i.err == nil {
		i.err = context.Cause(i.until)
	}
	return false
}

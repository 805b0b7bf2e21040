package state

import "time"

// Tasks runs the background work of the caches of a store. Store.Close ends that work and waits for it.
type Tasks struct{ s *Store }

// Tasks returns those of the view's store. They outlive the view.
func (v *View) Tasks() Tasks { return Tasks{v.s} }

// Start calls task with a new view after a delay, on a goroutine of its own. The view fails with ErrClosed once the store is being
// closed. Start does nothing if that is so already, with Options.Foreground, or in a copy that is read once.
// Derived.Committing may call it.
func (t Tasks) Start(delay time.Duration, task func(*View)) {
	if t.s.obsolete != nil || t.s.tasks == nil || t.s.enter() != nil {
		return
	}
	go func() {
		defer t.s.leave()
		timer := time.NewTimer(delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-t.s.tasks.Done():
			return
		}
		view := t.s.NewView()
		defer func() { _ = view.Close() }() // The fuse keeps the errors of the store.
		view.Until(t.s.tasks)
		task(view)
	}()
}

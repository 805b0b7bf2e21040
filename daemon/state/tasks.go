package state

import "time"

// Tasks runs background work for a store's caches. Store.Close cancels that work and waits for it.
type Tasks struct{ s *Store }

// Tasks returns the task runner for the view's store. It remains valid after the view is closed.
func (v *View) Tasks() Tasks { return Tasks{v.s} }

// Start calls task with a new view on its own goroutine, after delay. The view fails with ErrClosed once the
// store starts closing. Start does nothing if the store is already closing, uses Options.Foreground, or is a
// copy opened for a single read. It is safe to call from Derived.Committing.
func (t Tasks) Start(delay time.Duration, task func(*View)) { t.start(delay, task) }

// Go is like Start with no delay, but reports whether the task was started.
func (t Tasks) Go(task func(*View)) (started bool) { return t.start(0, task) }

func (t Tasks) start(delay time.Duration, task func(*View)) bool {
	if t.s.obsolete != nil || t.s.tasks == nil || t.s.enter() != nil {
		return false
	}
	go func() {
		defer t.s.leave()
		if delay > 0 && !t.wait(delay) {
			return
		}
		view := t.s.NewView()
		defer func() { _ = view.Close() }() // The fuse records any store error.
		view.Charge(t.s.reads.Background(t.s.tasks))
		task(view)
	}()
	return true
}

// wait sleeps for delay, and returns false if the store starts closing first.
func (t Tasks) wait(delay time.Duration) bool {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-t.s.tasks.Done():
		return false
	}
}

package state

import "time"

// Tasks runs the background work of the caches of a store. Store.Close ends that work and waits for it.
type Tasks struct{ s *Store }

// Tasks returns those of the view's store. They outlive the view.
func (v *View) Tasks() Tasks { return Tasks{v.s} }

// Start calls task with a new view after a delay, on a goroutine of its own. The view fails with ErrClosed once the store is being
// closed. Start does nothing if that is so already, with Options.Foreground, or in a copy that is read once.
// Derived.Committing may call it.
func (t Tasks) Start(delay time.Duration, task func(*View)) { t.start(delay, task) }

// Go is Start without a delay, for a caller that must know whether the task is called.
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
		defer func() { _ = view.Close() }() // The fuse keeps the errors of the store.
		view.Charge(t.s.reads.Background(t.s.tasks))
		task(view)
	}()
	return true
}

// wait reports false if the store is being closed before a delay has passed.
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

package state

import (
	"errors"
	"time"
)

// An erasure does not wait for older views to close. Instead it detaches their bases (see base). This costs
// disk space, because a detached base pins the SSTables that compactions replace, up to the size of the store
// at the time that it was detached.

// detachEarlier detaches every base except the newest, and reports whether there were any. deleted is the
// deletion time of the earliest user that their SSTables may contain, or zero if the caller is not erasing
// users.
func (h *heads) detachEarlier(deleted time.Time) (found bool, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, b := range h.earlier {
		err = errors.Join(err, b.detach())
		if b.retained.IsZero() {
			b.retained = deleted
		}
	}
	return len(h.earlier) > 0, err
}

// retainedSince returns the deletion time of the earliest erased user that a detached base may still contain,
// or zero if there is none.
func (h *heads) retainedSince() (first time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, b := range h.earlier {
		if b.retained.IsZero() {
			continue
		}
		if first.IsZero() || b.retained.Before(first) {
			first = b.retained
		}
	}
	return first
}

// RequestRoom asks the readers of detached views to close them and release their disk space. See
// View.RoomWanted. It does not wait for them, and does not affect other views.
func (s *Store) RequestRoom() {
	s.heads.mu.Lock()
	defer s.heads.mu.Unlock()
	for _, b := range s.heads.earlier {
		if b.detached() {
			b.roomWanted.Store(true)
		}
	}
}

// RoomWanted reports whether the view pins obsolete SSTables whose disk space is needed. The view still
// works, but a long-running reader that can restart should close it.
func (v *View) RoomWanted() bool { return v.head != nil && v.head.base.roomWanted.Load() }

package state

import (
	"errors"
	"time"
)

// An erasure does not wait for the views that were opened before it. It detaches their bases, see base. The price is disk space: a
// detached base keeps the tables that compactions replace, at most as many bytes as the store had when it was detached.

// detachEarlier detaches every base but the newest one, and reports whether there is any. deleted is the time of the first deletion
// of a user whom their tables may contain; zero: the caller erases no user.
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

// retainedSince returns the time of the first deletion of an erased user whom a detached base may still have; zero: there is none.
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

// RequestRoom asks the readers of detached views to close them, because the disk needs the space of their tables. See
// View.RoomWanted. It does not wait for that, and does not affect other views.
func (s *Store) RequestRoom() {
	s.heads.mu.Lock()
	defer s.heads.mu.Unlock()
	for _, b := range s.heads.earlier {
		if b.detached() {
			b.roomWanted.Store(true)
		}
	}
}

// RoomWanted reports whether the view keeps replaced tables on a disk that needs their space. The view still works. A reader that
// takes minutes and can begin again should close it.
func (v *View) RoomWanted() bool { return v.head != nil && v.head.base.roomWanted.Load() }

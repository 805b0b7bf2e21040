package panel

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// idleAfter is how long a panel is kept current without a reader. The reader that comes after that waits for a build, which takes
	// seconds for millions of users. So the time is longer than the period of a daily or a weekly job.
	idleAfter = 8 * 24 * time.Hour
	// longestWait is the maximum time that a reader waits for a retired panel to be rebuilt.
	longestWait = 5 * time.Second
)

// retireIfIdle drops w if it has long had no reader, and reports whether it did. Commits then note nothing. REQUIRES: account held.
func (w *watch) retireIfIdle() bool {
	if !w.kept() || time.Since(w.lastUse) < idleAfter {
		return false
	}
	w.entry.Drop()
	w.cache.retired[w.collection] = true
	return true
}

// awaitPanel is like panelFor, but first waits if a retired panel is being rebuilt. It leaves the reader half
// of its time, which is enough for a feed without the panel.
func (w *watch) awaitPanel(view *state.View, o Options) (*recommend.Panel, error) {
	if w.rebuilding == nil {
		return nil, nil
	}

	limit := longestWait
	if deadline, ok := view.Turn().Context().Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	waiting, cancel := context.WithTimeout(w.rebuilding, limit)
	defer cancel()

	// A turn gives back its core while it waits for a lock.
	gate := make(chan struct{}, 1)
	gate <- struct{}{}
	context.AfterFunc(waiting, func() { <-gate })
	if err := view.Turn().Lock(gate); err != nil {
		return nil, err
	}
	return w.panelFor(view, o)
}

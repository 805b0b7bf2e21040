package panel

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// idleAfter is how long an unused panel is kept up to date. The next reader must then wait for a rebuild,
	// which takes seconds for millions of users, so it is long enough that daily and weekly jobs are
	// unaffected.
	idleAfter = 8 * 24 * time.Hour
	// longestWait is the maximum time that a reader waits for a retired panel to be rebuilt.
	longestWait = 5 * time.Second
)

// retireIfIdle drops w if it has been unused for idleAfter, so that commits stop logging changes for it. It
// reports whether it did. REQUIRES: account held.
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

	// Express the wait as a lock, because Turn.Lock yields the reader's core while it blocks.
	gate := make(chan struct{}, 1)
	gate <- struct{}{}
	context.AfterFunc(waiting, func() { <-gate })
	if err := view.Turn().Lock(gate); err != nil {
		return nil, err
	}
	return w.panelFor(view, o)
}

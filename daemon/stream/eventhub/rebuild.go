package eventhub

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// A member can rebuild another member's generation if it is at most rebuildChanges changes behind, and
	// the first of those is no older than rebuildAge. It caches rebuiltGenerations of them.
	rebuildChanges     = 250_000
	rebuildAge         = 10 * time.Minute
	rebuiltGenerations = 2 * generations

	// catchUpFor is how long a page request waits for this member to catch up to the requested generation.
	catchUpFor = time.Second
)

// AwaitPage is like Page, but gives a lagging member a second to catch up, because a client behind a load
// balancer cannot choose another member.
func (h *Hub) AwaitPage(ctx context.Context, q PageQuery) (Page, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpFor)
	defer cancel()
	for {
		p, err := h.Page(q)
		behind, lags := errors.AsType[*BehindError](err)
		if !lags || ctx.Err() != nil || h.opts.Wait(ctx, behind.applied+1) != nil {
			return p, err
		}
	}
}

// foreign returns a generation that another member created. Revisions are the same on all members, so an
// epoch and a revision identify the same state everywhere. It fails with api.CodeRestart if that state is
// gone, and with a *BehindError if this member has not reached it. REQUIRES: mu held.
func (h *Hub) foreign(epoch, snapshot string) (*generation, error) {
	for i, g := range h.mu.rebuilt {
		if g.epoch.String() == epoch && g.snapshot() == snapshot {
			h.mu.rebuilt = append(slices.Delete(h.mu.rebuilt, i, i+1), g)
			return g, nil
		}
	}
	want, ok := parseCursor(epoch + "-" + snapshot + "-" + snapshot)
	if !ok {
		return nil, h.restart(epoch)
	}
	s, err := h.opts.State()
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Close() }()
	if err := h.follow(s); err != nil {
		return nil, err
	}
	w := &h.mu.window
	switch {
	case want.ahead(w.position):
		return nil, &BehindError{Want: want.head, Have: w.hub.Revision, applied: s.Applied()}
	case want.epoch != w.epoch:
		return nil, h.restart(epoch)
	}
	g, err := w.rebuild(s, want.head, h.opts.Now())
	if err != nil {
		return nil, err
	}
	if g == nil {
		return nil, h.restart(epoch)
	}
	if len(h.mu.rebuilt) == rebuiltGenerations {
		h.mu.rebuilt = slices.Delete(h.mu.rebuilt, 0, 1)
	}
	h.mu.rebuilt = append(h.mu.rebuilt, g)
	return g, nil
}

// rebuild reconstructs the state at an earlier revision of this epoch by undoing the changes since then. It
// returns nil if the revision is too old, or if one of its rows is no longer stored. The window must reflect
// s.
func (w *window) rebuild(s State, revision uint64, now time.Time) (*generation, error) {
	if revision < w.hub.Floor || revision+1 < w.hub.First || w.hub.Revision-revision > rebuildChanges {
		return nil, nil
	}
	before := map[string]uint64{}    // each changed cluster's row revision at that time, or 0
	lowest := uint64(math.MaxUint64) // lowest event id added since
	for next := revision + 1; next <= w.hub.Revision; next++ {
		old := false
		err := s.Change(next, func(c entity.EventChange) {
			old = now.Sub(time.UnixMilli(c.At)) > rebuildAge
			if _, seen := before[c.Row.Cluster]; !seen {
				before[strings.Clone(c.Row.Cluster)] = c.Before
			}
			if !c.Row.Removed {
				lowest = min(lowest, c.Row.ID)
			}
		})
		if err != nil || old {
			return nil, err
		}
	}
	g := &generation{position: w.position, rows: make([]*row, 0, len(w.rows)), made: now}
	var high uint64
	for _, r := range w.rows {
		if r.revision > revision {
			if before[r.cluster] == 0 {
				continue
			}
			var err error
			r, err = w.rowAt(s, before[r.cluster])
			if r == nil {
				return nil, err
			}
		}
		high = max(high, r.id)
		if !r.removed {
			g.rows = append(g.rows, r)
		}
	}
	// The watermark and the bound must not cover events that this state lacks.
	g.hub.Revision, g.hub.Clusters = revision, uint64(len(g.rows))
	switch {
	case lowest == math.MaxUint64:
	case g.hub.Settled == 0: // the hub assigns the ids itself, in order
		g.hub.High = lowest - 1
	default:
		g.hub.High, g.hub.Settled = high, min(g.hub.Settled, lowest)
	}
	return g, nil
}

// rowAt returns the row written at revision, or nil if it is no longer stored. The window keeps replaced rows
// for a while, even if they are older than the history.
func (w *window) rowAt(s State, revision uint64) (r *row, err error) {
	if i, found := slices.BinarySearchFunc(w.recent, revision, func(r *row, want uint64) int { return cmp.Compare(r.revision, want) }); found {
		return w.recent[i], nil
	}
	if revision < w.hub.First {
		return nil, nil
	}
	err = s.Change(revision, func(c entity.EventChange) { r = w.encode(c.Row) })
	return r, err
}

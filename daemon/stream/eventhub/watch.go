package eventhub

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	watchEvery = time.Second
	trimEvery  = time.Minute
	// removalsFor is how long the hub remembers that a cluster was removed.
	removalsFor = 7 * 24 * time.Hour
	// batch is how many events the hub writes at once itself.
	batch = 1000
)

// watch is when the leader has received something from each cluster. Only its memory has this: a new leader measures from
// its election on, so it reports silence late, but never wrongly.
type watch struct {
	sync.Mutex
	term  uint64
	since time.Time // this member leads
	last  map[string]time.Time
	trim  time.Time // when old history is deleted next
}

func (w *watch) received(cluster string, now time.Time) {
	w.Lock()
	defer w.Unlock()
	if w.last == nil {
		w.last = map[string]time.Time{}
	}
	w.last[cluster] = now
}

// lead notes the term in which this member leads, 0 if it does not, and reports whether it led in this term before.
func (w *watch) lead(term uint64, now time.Time) bool {
	w.Lock()
	defer w.Unlock()
	if term != w.term {
		w.term, w.since, w.last, w.trim = term, now, nil, now.Add(trimEvery)
		return false
	}
	return term != 0
}

// prune drops clusters that the hub does not have, once there are many. REQUIRES: locked.
func (w *watch) prune(have *window) {
	if len(w.last) > len(have.rows)+batch {
		maps.DeleteFunc(w.last, func(cluster string, _ time.Time) bool {
			_, found := have.find(cluster)
			return !found
		})
	}
}

// silent reports whether a cluster has sent nothing for expect.
func (w *watch) silent(cluster string, expect time.Duration, now time.Time) bool {
	last := w.since
	if t := w.last[cluster]; t.After(last) {
		last = t
	}
	return now.Sub(last) > expect
}

// Run does the timers of the hub, until ctx ends: it forgets what no client reads and, on the leader, reports silent
// clusters, deletes old history, reports the state of this cluster, and copies events to other hubs.
func (h *Hub) Run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	for _, t := range h.opts.Publish {
		s := &sender{hub: h, target: t, client: h.opts.HTTP}
		senders.Go(func() { s.run(ctx) })
	}
	if h.opts.Contact != nil {
		senders.Go(func() { h.watchAge(ctx) })
	}
	for range beat.New().Ticks(ctx, watchEvery) {
		if err := h.Tick(ctx, h.opts.Now()); err != nil && ctx.Err() == nil {
			h.opts.Logger.Debug("the event hub is not watched", slog.Any("err", err)) // the next tick tries again
		}
	}
}

// Tick is one round of Run.
func (h *Hub) Tick(ctx context.Context, now time.Time) error {
	h.mu.Lock()
	h.expire(now)
	h.mu.Unlock()

	term := h.opts.Term()
	if term != 0 {
		h.countFleet()
	}
	if !h.watch.lead(term, now) {
		return nil
	}
	if !h.opts.Source {
		if err := cmp.Or(h.reportSelf(ctx, now), h.reportSilent(ctx, now)); err != nil {
			return err
		}
	}
	h.watch.Lock()
	due := !now.Before(h.watch.trim)
	if due {
		h.watch.trim = now.Add(trimEvery)
	}
	h.watch.Unlock()
	if !due {
		return nil
	}
	return h.trim(ctx, now)
}

// reportSilent writes an event for each cluster that is silent.
func (h *Hub) reportSilent(ctx context.Context, now time.Time) error {
	h.mu.Lock()
	_, err := h.refresh()
	rows := slices.Clone(h.mu.window.rows) // requests do not wait for the rest
	h.watch.Lock()
	h.watch.prune(&h.mu.window)
	h.watch.Unlock()
	h.mu.Unlock()
	var quiet []*row
	h.watch.Lock()
	for _, r := range rows {
		if r.expect != 0 && !r.removed && !r.silent && len(quiet) < batch && h.watch.silent(r.cluster, r.expect, now) {
			quiet = append(quiet, r)
		}
	}
	h.watch.Unlock()
	if err != nil || len(quiet) == 0 {
		return err
	}
	s, err := h.opts.State()
	if err != nil {
		return err
	}
	defer s.Close()
	var records []command.Record
	for _, r := range quiet {
		row, err := s.Row(r.cluster)
		if err != nil {
			return err
		}
		if row.Revision == r.revision {
			records = append(records, follows(row, api.SilentEvent, entity.HealthUnknown, "silent; last health: "+healthName(row.Health)))
		}
	}
	_, err = h.opts.Append(ctx, records)
	return err
}

// resumed is the event of a silent cluster that sends heartbeats again.
func resumed(r entity.EventRow) command.Event {
	return follows(r, api.ResumedEvent, cmp.Or(r.Former, entity.HealthUnknown), "sends heartbeats again")
}

// follows is an event of the hub itself about the cluster of a row, unless the row changes before.
func follows(r entity.EventRow, kind string, health entity.Health, text string) command.Event {
	e := r.Event
	e.At, e.Kind, e.Health, e.Text = 0, kind, health, text
	return command.Event{HubEvent: entity.HubEvent{If: entity.Condition{Given: true, Revision: r.Revision}, Event: e}}
}

// trim deletes the history beyond its limits, and old removals.
func (h *Hub) trim(ctx context.Context, now time.Time) error {
	s, err := h.opts.State()
	if err != nil {
		return err
	}
	defer s.Close()
	var records []command.Record
	first, err := h.keepFrom(s, now)
	if err != nil {
		return err
	}
	if first > s.Hub().First {
		records = append(records, command.EventTrim{HubTrim: entity.HubTrim{History: first}})
	}
	h.mu.Lock()
	_, err = h.refresh()
	for _, r := range h.mu.window.recent { // the oldest first: clients that know a later revision keep their position
		if r.removed && !r.replaced && now.UnixMilli()-r.since > removalsFor.Milliseconds() && len(records) < batch {
			records = append(records, command.EventForget{HubForget: entity.HubForget{Cluster: r.cluster, Tombstone: true, If: entity.Condition{Given: true, Revision: r.revision}}})
		}
	}
	h.mu.Unlock()
	if err != nil {
		return err
	}
	_, err = h.opts.Append(ctx, records)
	return err
}

// keepFrom returns the first revision whose history is within the limits.
func (h *Hub) keepFrom(s State, now time.Time) (uint64, error) {
	hub := s.Hub()
	if hub.Revision == 0 {
		return 0, nil
	}
	oldest, err := now.Add(-h.opts.Retain.Age).UnixMilli(), error(nil)
	n := sort.Search(int(hub.Revision+1-hub.First), func(i int) (keep bool) {
		if bad := s.Change(hub.First+uint64(i), func(c entity.EventChange) {
			keep = c.At >= oldest && hub.Written-c.Written <= h.opts.Retain.Bytes
		}); bad != nil {
			err = bad
		}
		return keep
	})
	return hub.First + uint64(n), err
}

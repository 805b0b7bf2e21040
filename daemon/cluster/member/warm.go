package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// warmFromBytes is the minimum store size for cache warming. In a smaller store, the first read builds
	// its caches almost instantly.
	warmFromBytes = 4 << 20
	// warmEvery is how often the warmer checks for cold stores. warmPoll is how often it polls the cache
	// builds in progress.
	warmEvery = time.Second
	warmPoll  = 50 * time.Millisecond
	// A store is warmed again after growing by 1/growthShare, because an import adds collections that have
	// never been read. This is cheap: existing caches stay current, and the intervals grow geometrically.
	growthShare = 16
)

// warmer builds the read caches before requests need them. It only reads, and releases its view when the
// store is closing, so it delays neither writes nor votes.
type warmer struct {
	disabled bool
	caughtUp func() bool           // reports whether the member is ready apart from warming
	stores   func() []*state.Store // returns the open stores
	// step does the next piece of work to warm store, and reports whether it is finished. warm is the set of
	// finished collections, which step updates.
	step func(ctx context.Context, store *state.Store, warm map[entity.CollectionID]bool) (bool, error)
	size func(*state.Store) uint64
	log  *slog.Logger

	// warmedAt holds each open store's size when its last warming began. Only run uses it.
	warmedAt map[*state.Store]uint64

	mu struct {
		sync.Mutex
		cold []*state.Store // queue of stores to warm
		// released is set once the member has been ready since its replica was opened. Shard replicas that
		// arrive later do not make it unready again.
		released bool
	}
}

func (m *Member) newWarmer() *warmer {
	return &warmer{disabled: m.opts.Foreground, caughtUp: m.ready.Load, stores: m.stores, step: m.warmStep, size: (*state.Store).Bytes, log: m.log}
}

// add queues store for warming, unless it is smaller than warmFromBytes.
func (w *warmer) add(store *state.Store) {
	if w.disabled || w.size(store) < warmFromBytes {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(w.mu.cold, store) {
		w.mu.cold = append(w.mu.cold, store)
	}
}

// reopened queues a newly opened replica's store, and makes readiness depend on warming again.
func (w *warmer) reopened(store *state.Store) {
	w.add(store)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.released = false
}

// isCold reports whether store is queued or being warmed. It does not block.
func (w *warmer) isCold(store *state.Store) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.mu.cold, store)
}

// delaysReadiness reports whether a member that is otherwise ready must wait for cold stores. It does not block.
func (w *warmer) delaysReadiness() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.mu.cold) == 0 {
		w.mu.released = true
	}
	return !w.mu.released
}

// first returns the next store to warm, or nil if none is cold.
func (w *warmer) first() *state.Store {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.mu.cold) == 0 {
		return nil
	}
	return w.mu.cold[0]
}

// removeFirst dequeues the store returned by first.
func (w *warmer) removeFirst() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.cold = slices.Delete(w.mu.cold, 0, 1)
}

// run warms cold stores until ctx is cancelled. It waits for the member to catch up first, because building
// caches would slow that down.
func (w *warmer) run(ctx context.Context, b beat.Beat) {
	for range b.Ticks(ctx, warmEvery) {
		if !w.caughtUp() {
			for _, store := range w.stores() { // A store that started out small may have grown while catching up.
				w.add(store)
			}
		} else if w.first() != nil {
			w.warmAll(ctx)
		} else {
			w.warmGrown(ctx)
		}
	}
}

// warmGrown rewarms the stores that have grown by 1/growthShare since it last recorded their size. They are
// not marked as cold, so the member stays ready.
func (w *warmer) warmGrown(ctx context.Context) {
	if w.disabled {
		return
	}

	sizes := map[*state.Store]uint64{}
	for _, store := range w.stores() {
		size := w.size(store)
		before, seen := w.warmedAt[store]
		if seen && (size < warmFromBytes || size < before+before/growthShare) {
			sizes[store] = min(before, size)
			continue
		}

		sizes[store] = size
		if !seen { // A new store is either small or already warm.
			continue
		}
		limited, cancel := context.WithTimeout(ctx, api.MaxWarming)
		if err := w.warm(limited, store); err != nil {
			w.log.Debug("grown store not warmed", slog.Any("err", err)) // Reads build missing caches on demand.
		}
		cancel()
	}
	w.warmedAt = sizes
}

// warmAll warms the stores one at a time, until none is cold or the replica is reopened. It skips a store
// after an error, and stops after api.MaxWarming, because a member with slow reads is better than one that
// never becomes ready.
func (w *warmer) warmAll(ctx context.Context) {
	start := time.Now()
	limited, cancel := context.WithTimeout(ctx, api.MaxWarming)
	defer cancel()
	w.log.Info("warming the caches of reads")

	var failure error
	for store := w.first(); store != nil; store = w.first() {
		err := w.warm(limited, store)
		if ctx.Err() != nil || !w.caughtUp() {
			return
		}
		if err != nil && !errors.Is(err, state.ErrClosed) {
			failure = err
		}
		w.removeFirst()
	}

	took := slog.Duration("took", time.Since(start))
	if failure != nil {
		w.log.Warn("warming given up; the first reads may be slow", took, slog.Any("err", failure))
		return
	}
	w.log.Info("the caches of reads are warm", took)
}

// warm builds store's caches. It stops early if the member is no longer caught up.
func (w *warmer) warm(ctx context.Context, store *state.Store) error {
	warm := map[entity.CollectionID]bool{}
	for w.caughtUp() && ctx.Err() == nil {
		done, err := w.step(ctx, store, warm)
		if done || err != nil {
			return err
		}
		beat.Sleep(ctx, warmPoll)
	}
	return ctx.Err()
}

// warmStep implements warmer.step. It warms one collection at a time, so that cache builds do not occupy
// every core.
func (m *Member) warmStep(ctx context.Context, store *state.Store, warm map[entity.CollectionID]bool) (done bool, err error) {
	o := m.sound()
	if o == nil {
		return false, nil // The replica is quarantined or being replaced.
	}
	replicated := o.Store.NewView()
	schemas, schemasErr := apply.LoadSchemas(replicated)
	placement, placementErr := apply.Placement(replicated)
	if err := errors.Join(schemasErr, placementErr, replicated.Close()); err != nil {
		return false, err
	}

	isCopy := store != o.Store
	options := query.WarmOptions{Growing: !m.warmer.isCold(store)}
	if isCopy {
		options.Shards = len(placement.Shards)
	}

	ctx, stop := untilClosed(ctx, store)
	defer stop()
	view := store.NewView()
	defer closing.Into(&err, view)
	view.Charge(m.opts.Reads.Background(ctx))

	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		c := schemas[name]
		if c.Sharded != isCopy || warm[c.ID] {
			continue
		}

		warm[c.ID], err = query.Warm(view, *c, options)
		if err == nil && !warm[c.ID] && !store.HasSpareRoom() {
			warm[c.ID], err = unconverted(view, c) // Do not wait for a backfill that is paused for lack of disk space.
		}
		if err != nil {
			return false, fmt.Errorf("collection %q: %w", name, cmp.Or(context.Cause(ctx), err))
		}
		if !warm[c.ID] {
			return false, nil
		}
	}
	return true, nil
}

// unconverted reports whether c has items written by an earlier release whose columns have not been
// backfilled yet.
func unconverted(view *state.View, c *entity.Collection) (_ bool, err error) {
	table := columns.Open(view, c)
	defer table.Close(&err)
	return !table.Converted(), nil
}

// untilClosed returns a child of ctx that is cancelled when store starts closing, because Close blocks until
// all views are released. The caller must call stop.
func untilClosed(ctx context.Context, store *state.Store) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for beat.Sleep(ctx, warmPoll) {
			view := store.NewView()
			if err := errors.Join(view.Err(), view.Close()); err != nil {
				cancel(err)
			}
		}
	})

	return ctx, func() {
		cancel(nil)
		watcher.Wait()
	}
}

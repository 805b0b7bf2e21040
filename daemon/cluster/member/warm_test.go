package member

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// fakeWarming runs a warmer whose stores become warm when the test says so.
type fakeWarming struct {
	warmer
	ready   atomic.Bool
	results sync.Map // has the error, or nil, of each store whose warming has ended
	stepped sync.Map // has the stores whose warming has begun

	served atomic.Pointer[state.Store] // the only open store; nil: there is none
	bytes  atomic.Uint64               // its size
}

func startWarming(t *testing.T) *fakeWarming {
	f := &fakeWarming{}
	f.caughtUp = f.ready.Load
	f.stores = func() []*state.Store {
		if store := f.served.Load(); store != nil {
			return []*state.Store{store}
		}
		return nil
	}
	f.size = func(*state.Store) uint64 { return f.bytes.Load() }
	f.log = slog.New(slog.DiscardHandler)
	f.step = func(_ context.Context, store *state.Store, _ map[entity.CollectionID]bool) (bool, error) {
		f.stepped.Store(store, true)
		result, ended := f.results.Load(store)
		err, _ := result.(error)
		return ended && err == nil, err
	}

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f.run(ctx, beat.New()) })
	t.Cleanup(running.Wait)
	t.Cleanup(cancel)
	return f
}

// open queues a large store.
func (f *fakeWarming) open() *state.Store {
	store := new(state.Store)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.cold = append(f.mu.cold, store)
	return store
}

// begunAfter lets fake time pass, and reports whether the warming of a store has begun by then.
func (f *fakeWarming) begunAfter(d time.Duration, store *state.Store) bool {
	<-time.After(d)
	synctest.Wait()
	_, begun := f.stepped.Load(store)
	return begun
}

// The first reads after a load would otherwise build what a start has built for them.
func TestWarmer_WarmsAStoreAgainAsItGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, store := startWarming(t), new(state.Store)
		f.served.Store(store)
		f.results.Store(store, nil)
		f.ready.Store(true)
		for _, step := range []struct {
			bytes  uint64
			warmed bool
		}{{1 << 20, false}, {3 << 20, false}, {64 << 20, true}, {66 << 20, false}, {70 << 20, true}, {20 << 20, false}, {22 << 20, true}} {
			f.stepped.Clear()
			f.bytes.Store(step.bytes)
			if warmed := f.begunAfter(time.Minute, store); warmed != step.warmed || f.isCold(store) || f.delaysReadiness() {
				t.Errorf("at %d MiB, the store is warmed: %t, want %t, and the member stays ready", step.bytes>>20, warmed, step.warmed)
			}
		}
	})
}

func TestWarmer_WarmsOneStoreAfterTheOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startWarming(t)
		first, second := f.open(), f.open()
		if f.begunAfter(time.Hour, first) {
			t.Error("the warming has begun before the member has caught up")
		}

		f.ready.Store(true)
		if !f.begunAfter(time.Minute, first) || f.begunAfter(0, second) {
			t.Error("want only the first store to be warming")
		}

		f.results.Store(first, errors.New("damaged"))
		if !f.begunAfter(time.Second, second) || f.isCold(first) || !f.delaysReadiness() {
			t.Error("want the first store to be given up, and readiness to wait for the second")
		}

		f.results.Store(second, nil)
		f.begunAfter(time.Second, second)
		if f.delaysReadiness() {
			t.Error("readiness waits although no store is cold")
		}

		fetched := f.open()
		if !f.begunAfter(time.Minute, fetched) || !f.isCold(fetched) || f.delaysReadiness() {
			t.Error("want a later copy to be warmed while the member stays ready")
		}
	})
}

func TestWarmer_GivesUpAllStoresInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startWarming(t)
		first, second := f.open(), f.open()
		f.ready.Store(true)

		f.begunAfter(api.MaxWarming-time.Minute, first)
		if !f.delaysReadiness() {
			t.Error("the warmer has given up early")
		}
		if f.begunAfter(2*time.Minute, second) || f.delaysReadiness() {
			t.Error("the warmer continues after its time")
		}
	})
}

// A reseed and the removal of a copy close a store, which waits for the view of the warmer.
func TestUntilClosed_EndsWhenTheStoreIsBeingClosed(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	n := l.leader()
	store := n.m.sound().Store

	ctx, stop := untilClosed(t.Context(), store)
	defer stop()
	view := store.NewView()
	var reader sync.WaitGroup
	reader.Go(func() {
		<-ctx.Done()
		if err := view.Close(); err != nil {
			t.Error(err)
		}
	})

	n.stop()
	reader.Wait()
	if cause := context.Cause(ctx); !errors.Is(cause, state.ErrClosed) {
		t.Errorf("the context has ended with %v, want %v", cause, state.ErrClosed)
	}
}

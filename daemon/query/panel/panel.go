// Package panel keeps a recommend.Panel for each collection that gets personal requests, in a replicated state or in a copy of a
// shard, and reads the history of the requesting user.
//
// A panel is derived from the state. It is built by one scan when it is first needed. From then on a commit only notes its changes, which
// are applied later (cache.go), most of them without a read of the store (change.go). The panel of a small collection is built and updated
// by its readers. That of a large one is left to a background task, so it may be a second behind a view, or several under heavy load, and
// is missing while it is built. A panel that has long had no reader is dropped (idle.go).
//
// Callers: query.
package panel

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// leastEntries is the size below which no budget makes a panel smaller.
const leastEntries = 100_000

// Options say which panel a reader needs.
type Options struct {
	Shards int  // of the collection; 0: it is replicated
	Exact  bool // the panel must reflect every write that the view does
	// MinIndex is the index of the last entry of the log that the panel must reflect, if the view does. Unlike Exact, it causes no
	// update for the writes that have followed that entry.
	MinIndex uint64
}

// shape is what a panel depends on beside the interactions.
type shape struct {
	recommend.Limits
	kept int // the number of a user's newest interests
}

// shapeOf divides the entries of a collection among its shards. room is the most memory that a panel may take, in bytes.
func shapeOf(entries, shards int, room int64) shape {
	entries = int(min(int64(entries), max(room/recommend.MostEntryBytes, leastEntries)))
	if shards <= 1 {
		return shape{recommend.Limits{Entries: entries, Least: 2}, recommend.MaxKept}
	}
	return shape{recommend.Limits{Entries: entries / shards, Least: 1}, recommend.Share(recommend.MaxKept, shards)}
}

// Use calls read with the panel of a collection, unless that is being built. The panel does not change until read returns, and never
// has a user whose deletion the view reflects. Errors: those of the store.
func Use(view *state.View, c *entity.Collection, o Options, read func(*recommend.Panel)) (ready bool, err error) {
	w, err := watchIn(view, c, o.Shards)
	if err != nil {
		return false, err
	}
	p, err := w.panelFor(view, o)
	if p == nil && err == nil {
		p, err = w.awaitPanel(view, o)
	}
	if p == nil || err != nil {
		return false, err
	}
	defer view.Charge(view.Charge(nil)) // The turn must not pause while it blocks an update. The size of the panel bounds read.
	w.changing.RLock()
	defer w.changing.RUnlock()
	read(p)
	return true, nil
}

// Warm has the panel of a collection built, and reports whether later readers will find it. Use cannot tell that: a view that is older
// than the first use gets a panel of its own. Errors: those of the store.
func Warm(view *state.View, c *entity.Collection, shards int) (kept bool, err error) {
	w, err := watchIn(view, c, shards)
	if err == nil {
		_, err = w.panelFor(view, Options{Shards: shards})
	}
	if err != nil {
		return false, err
	}

	w.cache.account.Lock()
	defer w.cache.account.Unlock()
	return w.panel != nil, nil
}

// IsWatched reports whether the panel of a collection is kept current, or is being built. Errors: that of the view.
func IsWatched(view *state.View, id entity.CollectionID) (bool, error) {
	all, err := cacheOf(view)
	if err != nil {
		return false, err
	}

	all.account.Lock()
	defer all.account.Unlock()
	return all.watches[id] != nil, nil
}

func cacheOf(view *state.View) (*cache, error) {
	return state.CacheOf(view, memory.Samples, func(account *memory.Account, revision uint64) *cache {
		return newCache(account, revision, view.Tasks())
	})
}

func watchIn(view *state.View, c *entity.Collection, shards int) (*watch, error) {
	all, err := cacheOf(view)
	if err != nil {
		return nil, err
	}
	return all.watchOf(c.ID, shapeOf(c.PanelLimit(), shards, all.account.Largest())), nil
}

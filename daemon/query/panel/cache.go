package panel

import (
	"context"
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// updateDelay is how long changes are batched, so that a burst of signals from one user causes a single
	// update.
	updateDelay = 500 * time.Millisecond
	// Under a steady stream of changes, the task pauses in proportion to the duration of its last update. It
	// uses 1/pauseFactor of a core until that would require pausing for longer than usualPause, and then up
	// to 1/leastPauseFactor. Pauses are capped at longestPause, since waiting longer would coalesce few
	// additional updates.
	pauseFactor      = 50
	usualPause       = 4 * time.Second
	leastPauseFactor = 10
	longestPause     = 15 * time.Second

	// maxChanges limits the length of watch.log. A panel that falls further behind is rebuilt.
	maxChanges = 1 << 20
	// urgentChanges is the log length that cuts a pause short. It leaves space for changes that arrive during
	// the update.
	urgentChanges = maxChanges / 4

	// Readers do work inline if it takes only milliseconds: building a panel from up to smallBytes of
	// histories, or applying up to smallChanges changes to a panel of up to smallEntries.
	smallBytes   = 2 << 20
	smallEntries = 200_000
	smallChanges = 4096
)

// cache holds the panels of one store.
type cache struct {
	tasks   state.Tasks
	aliases byte // key prefix of the alias table

	// account guards the other fields and the watches. Commits need it, so it is never held while reading the
	// store.
	account  *memory.Account
	revision uint64 // revision of the last commit
	watches  map[entity.CollectionID]*watch
	retired  map[entity.CollectionID]bool // collections whose watches were dropped for being idle
}

// watch holds a collection's panel and the changes that have not been applied to it yet.
type watch struct {
	cache      *cache
	collection entity.CollectionID
	shape      shape

	// rebuilding is done once the task has rebuilt a retired panel. It is nil for any other watch, whose
	// readers do not wait for the build.
	rebuilding context.Context
	rebuilt    context.CancelFunc

	making   chan struct{} // held during an update, and while a reader builds the panel
	changing sync.RWMutex  // guards the content of the panel

	panel    *recommend.Panel // nil until built
	revision uint64           // the panel's revision; before it is built, the earliest usable one
	applied  uint64           // last log index in that revision; 0 until built
	log      []change         // unapplied changes since revision, in order
	erased   uint64           // revision of the latest user deletion; 0 once removeDeleted has applied it
	large    bool             // too large for readers to maintain inline
	started  bool             // the task is scheduled or running
	resumes  time.Time        // the end of the task's pause
	lastUse  time.Time        // by a reader, or by warming
	failed   error            // the task's error, returned to the next reader
	entry    memory.Entry
}

func newCache(account *memory.Account, revision uint64, tasks state.Tasks) *cache {
	return &cache{
		tasks: tasks, account: account, aliases: entity.AliasCountKey(0)[0], revision: revision,
		watches: map[entity.CollectionID]*watch{}, retired: map[entity.CollectionID]bool{},
	}
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.account.Lock()
	defer c.account.Unlock()
	c.revision = revision
	if len(c.watches) == 0 {
		return
	}
	const blockKeyBytes = 1 + 4 + 4
	for write := range writes {
		key := write.Key
		if write.Op == state.OpDeleteRange {
			c.dropWithin(write)
		} else if collection, _, ok := entity.ParseInteractionsKey(key); ok {
			var room [mostArrivals]change
			c.watches[collection].note(appendChanges(room[:0], revision, write)...)
		} else if key[0] == c.aliases && len(key) == blockKeyBytes {
			w, block := c.watches[entity.CollectionID(binary.BigEndian.Uint32(key[1:]))], binary.BigEndian.Uint32(key[1+4:])
			if block < entity.FirstAlias {
				w.note(change{revision: revision, kind: renumbered, item: block})
			}
		}
	}
}

// dropWithin drops the watch of every collection whose interactions or aliases may lie in the range that
// write deletes.
func (c *cache) dropWithin(write state.Write) {
	for id, w := range c.watches {
		if write.DeletesWithin(entity.InteractionsBounds(id, 0, math.MaxUint32)) ||
			write.DeletesWithin(entity.AliasBlockKey(id, 0), entity.AliasBlockKey(id, entity.FirstAlias)) {
			w.entry.Drop()
		}
	}
}

// watchOf returns the watch for collection id, creating a new one if there is none or its shape differs from
// s.
func (c *cache) watchOf(id entity.CollectionID, s shape) *watch {
	c.account.Lock()
	defer c.account.Unlock()
	w := c.watches[id]
	if w != nil && w.shape == s {
		w.entry.Touch()
		w.lastUse = time.Now()
		return w
	}
	if w != nil {
		w.entry.Drop()
	}
	w = &watch{making: make(chan struct{}, 1), cache: c, collection: id, shape: s, revision: c.revision, entry: c.account.NewEntry(func() { delete(c.watches, id) })}
	w.lastUse = time.Now()
	if c.retired[id] {
		delete(c.retired, id)
		w.rebuilding, w.rebuilt = context.WithCancel(context.Background())
	}
	c.watches[id] = w
	return w
}

// kept reports whether w is still in the cache and so still receives changes. REQUIRES: account held.
func (w *watch) kept() bool { return w.cache.watches[w.collection] == w }

// note appends changes to w's log and schedules an update. It does nothing if w is nil. REQUIRES: account
// held.
func (w *watch) note(changes ...change) {
	if w == nil {
		return
	}
	if len(w.log)+len(changes) > maxChanges {
		w.entry.Drop()
		return
	}
	for _, x := range changes {
		w.log = append(w.log, x)
		if x.kind == deleted {
			w.erased = x.revision
		}
	}
	w.start(updateDelay)
}

// start schedules the task to run after delay, unless it is already scheduled or running. REQUIRES: account
// held.
func (w *watch) start(delay time.Duration) {
	if !w.started && w.kept() {
		w.started = true
		w.cache.tasks.Start(delay, w.work)
	}
}

// changesUntil returns the unapplied changes up to revision. REQUIRES: account held.
func (w *watch) changesUntil(revision uint64) []change {
	return w.log[:sort.Search(len(w.log), func(i int) bool { return w.log[i].revision > revision })]
}

// panelFor returns the panel for a reader, or nil if it is being built in the background.
func (w *watch) panelFor(view *state.View, o Options) (*recommend.Panel, error) {
	account := w.cache.account
	account.Lock()
	p, failed, lacking := w.panel, w.failed, len(w.changesUntil(view.Revision()))
	exact := o.Exact || o.MinIndex > w.applied
	small := !w.large && lacking <= smallChanges
	behind := p != nil && lacking > 0
	advances := p == nil && !w.large || behind && (exact || small)
	works := advances || behind && w.erased > w.revision
	if failed != nil && w.kept() {
		w.entry.Drop()
	}
	account.Unlock()
	if !works || failed != nil {
		return p, failed
	}
	if err := view.Turn().Lock(w.making); err != nil {
		return nil, err
	}
	defer func() { <-w.making }()
	if advances {
		return w.advance(view)
	}
	return p, w.removeDeleted(view, p)
}

// removeDeleted applies only the user deletions visible in view, leaving other changes to the task. It
// removes those users' changes from the log, so that an update from an older view cannot resurrect them.
// REQUIRES: making held.
func (w *watch) removeDeleted(view *state.View, p *recommend.Panel) error {
	account := w.cache.account
	account.Lock()
	changes := w.changesUntil(view.Revision())
	account.Unlock()

	var deletions []change
	isDeleted := map[entity.User]bool{}
	for _, x := range changes {
		if x.kind == deleted {
			deletions = append(deletions, x)
			isDeleted[x.user] = true
		}
	}
	if err := w.update(view, p, deletions); err != nil {
		return err
	}

	account.Lock()
	defer account.Unlock()
	w.log = slices.DeleteFunc(w.log, func(x change) bool { return x.revision <= view.Revision() && isDeleted[x.user] })
	if w.erased <= view.Revision() {
		w.erased = 0
	}
	return nil
}

// update applies changes to p. REQUIRES: making held.
func (w *watch) update(view *state.View, p *recommend.Panel, changes []change) error {
	return update(view, w.collection, w.shape, changes, p, &w.changing)
}

// advance brings the panel up to date with view. If there is no panel yet, it builds a small one inline and
// leaves a large one to the task. REQUIRES: making held.
func (w *watch) advance(view *state.View) (*recommend.Panel, error) {
	account := w.cache.account
	account.Lock()
	p, large, changes := w.panel, w.large, w.changesUntil(view.Revision())
	account.Unlock()
	var err error
	switch {
	case p != nil:
		err = w.update(view, p, changes)
	case large:
		return nil, nil
	default:
		p, err = build(view, w.collection, w.shape, smallBytes)
	}
	account.Lock()
	defer account.Unlock()
	if errors.Is(err, errLarge) {
		w.large = true
		w.start(0)
		return nil, nil
	}
	if err == nil {
		w.keep(p, view)
	}
	return p, err
}

// keep installs p as the panel for view's revision. It does nothing if view is older than w.revision, because
// the log lacks the changes in between. REQUIRES: account held, and p is not being modified.
func (w *watch) keep(p *recommend.Panel, view *state.View) {
	revision := view.Revision()
	if revision < w.revision {
		return
	}
	w.log = slices.Clone(w.log[len(w.changesUntil(revision)):])
	w.panel, w.revision, w.large = p, revision, p.Entries() > smallEntries
	w.applied = view.Position().Applied.Index
	switch {
	case !w.kept():
	case p.Exhausted():
		w.entry.Drop()
	default:
		w.entry.Resize(min(p.Bytes()+changeBytes*int64(1+cap(w.log)), w.cache.account.Largest()))
	}
}

// work is the background task. It reschedules itself while work remains, and keeps polling during a pause in
// case the log reaches urgentChanges.
func (w *watch) work(view *state.View) {
	account := w.cache.account
	account.Lock()
	if w.retireIfIdle() {
		account.Unlock()
		return
	}
	builds := w.panel == nil && w.large
	if !builds && len(w.log) < urgentChanges && time.Now().Before(w.resumes) {
		w.started = false
		w.start(updateDelay)
		account.Unlock()
		return
	}
	account.Unlock()

	var built *recommend.Panel
	var err error
	if builds { // Build without holding w.making, so that readers do not block.
		built, err = build(view, w.collection, w.shape, math.MaxInt)
	}
	w.making <- struct{}{}
	defer func() { <-w.making }()
	began := time.Now()
	if !builds {
		_, err = w.advance(view)
	}
	pause := pauseAfter(time.Since(began))

	account.Lock()
	defer account.Unlock()
	w.resumes = time.Now().Add(pause)
	if built != nil {
		w.keep(built, view)
	}
	w.started, w.failed = false, err
	if ended := w.panel != nil || err != nil || !w.kept(); ended && w.rebuilt != nil {
		w.rebuilt()
	}
	if err == nil && (w.panel == nil || len(w.log) > 0) {
		w.start(updateDelay)
	}
}

// pauseAfter returns how long the task should pause after an update of the given duration.
func pauseAfter(took time.Duration) time.Duration {
	usual := min(pauseFactor*took, usualPause)
	least := min(leastPauseFactor*took, longestPause)
	return max(usual, least)
}

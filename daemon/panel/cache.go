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

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// updateDelay is how long changes are collected. A user who sends many signals is then updated once.
	updateDelay = 500 * time.Millisecond
	// While changes keep coming, the task pauses in proportion to the time that its last update took. It takes 1/pauseFactor of a core
	// as long as pauses of usualPause suffice for that, and then 1/leastPauseFactor. Beyond longestPause, few users are updated twice, so
	// a longer pause would save little.
	pauseFactor      = 50
	usualPause       = 4 * time.Second
	leastPauseFactor = 10
	longestPause     = 15 * time.Second

	// maxChanges bounds watch.log. A panel that is further behind is built again.
	maxChanges = 1 << 20
	// urgentChanges end a pause. The rest of the log is for the changes that arrive during the update.
	urgentChanges = maxChanges / 4

	// A reader builds a panel from at most smallBytes of histories, and reads at most smallChanges users for a panel of at most
	// smallEntries. Each takes milliseconds.
	smallBytes   = 2 << 20
	smallEntries = 200_000
	smallChanges = 4096
)

// cache holds the panels of one store.
type cache struct {
	tasks   state.Tasks
	aliases byte // their table

	// account guards the other fields and the watches. Commits need it, so it is never held while reading the
	// store.
	account  *memory.Account
	revision uint64 // revision of the last commit
	watches  map[entity.CollectionID]*watch
	retired  map[entity.CollectionID]bool // the collections whose watches were dropped for lack of readers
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
	log      []change         // the changes after revision that the panel lacks, in order
	erased   uint64           // the revision of the last deletion of a user; 0 once removeDeleted has reached it
	large    bool             // the work is left to the task
	started  bool             // the task waits or runs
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

// dropWithin drops the watches of the collections that may have interactions or aliases in a deleted range.
func (c *cache) dropWithin(write state.Write) {
	for id, w := range c.watches {
		if write.DeletesWithin(entity.InteractionsBounds(id, 0, math.MaxUint32)) ||
			write.DeletesWithin(entity.AliasBlockKey(id, 0), entity.AliasBlockKey(id, entity.FirstAlias)) {
			w.entry.Drop()
		}
	}
}

// watchOf returns the watch of a collection, and begins one if there is none with this shape.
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

// kept reports whether commits note their changes in w. REQUIRES: account held.
func (w *watch) kept() bool { return w.cache.watches[w.collection] == w }

// note adds changes to the log of w, which may be nil. REQUIRES: account held.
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

// start starts the task, unless it is started already. REQUIRES: account held.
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

// removeDeleted brings only the deleted users up to a view, and leaves the others to the task. Their changes leave the log, so that an
// update from an earlier view does not bring them back. REQUIRES: making held.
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

// advance brings the panel up to a view, or builds it if it is small. REQUIRES: making held.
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

// keep notes that a panel reflects a view. It does nothing if w lacks the changes after that. REQUIRES: account held, and
// that the panel does not change.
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

// work is the background task. It starts itself again while there is work left, also during a pause, which the log may end early.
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
	if builds { // Readers must not wait for this.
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

package columns

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// The sizes of a slot and of an empty page.
const (
	slotBytes = 32
	pageBytes = 64 + 2*column.BlockItems
)

// signals is an in-memory summary of a collection's rows, covering the items that have signals.
//
// It is not versioned. A commit updates a slot in place and stamps it with a tick, which is its revision
// minus since. A reader whose view is older than a slot reads the item's row instead. A single pass over the
// rows therefore fills all slots, even if it spans several views, as long as none is older than since.
type signals struct {
	schema entity.Collection
	since  uint64 // all commits after this revision are tracked

	// These fields are guarded by the cache's account.
	entry   memory.Entry
	started bool // the background scan is running or done

	scanning chan struct{} // held during a scan; it guards from
	from     []byte        // the ids below this one have been read

	mu       sync.RWMutex // guards the rest
	complete bool
	pages    []page // by block
	size     int64  // in bytes
	slots    int
	emptied  int // how many times a slot has lost its signals
}

// page holds the slots for one block of items.
type page struct {
	places *[column.BlockItems]uint16 // each item's index in slots, plus 1; nil if there are no slots
	slots  []slot

	// Upper bounds over all slots.
	tick   uint32
	latest int64
	heat   float64 // see signals.heat, at the time 0
}

// slot is a compact summary of a row.
type slot struct {
	mass    entity.Mass
	latest  int64 // entity.Recent.Latest
	tick    uint32
	trend   trend
	life    life
	rounded bool
}

// signalCache holds the signals of one store.
type signalCache struct {
	// account guards the other fields. Commits need it, so it is never held while reading the store.
	account     *memory.Account
	revision    uint64 // revision of the last commit
	collections map[entity.CollectionID]*signals
	// sizes records how much memory each collection's signals used when they were evicted.
	sizes map[entity.CollectionID]int64

	row entity.Row // scratch
}

func newSignalCache(account *memory.Account, revision uint64) *signalCache {
	return &signalCache{account: account, revision: revision, collections: map[entity.CollectionID]*signals{}, sizes: map[entity.CollectionID]int64{}}
}

func newSignals(schema *entity.Collection, since uint64) *signals {
	return &signals{schema: *schema, since: since, scanning: make(chan struct{}, 1), size: entryBytes}
}

// Committing implements state.Derived.
func (c *signalCache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.account.Lock()
	defer c.account.Unlock()
	c.revision = revision
	if len(c.collections) == 0 {
		return
	}

	for w := range writes {
		_, _, isRow := entity.IsRow(w.Key)
		switch {
		case w.Op == state.OpDeleteRange:
			c.dropWithin(w)
		case w.Op == state.OpSet && isRow, w.Op == state.OpDelete && entity.IsNumber(w.Key):
			// When a row is deleted or loses its number, the number's key is deleted too.
			c.note(w, isRow)
		}
	}
}

func (c *signalCache) dropWithin(w state.Write) {
	if !w.DeletesWithin(entity.RowBounds()) {
		return
	}
	for id, s := range c.collections {
		if w.DeletesWithin(entity.DataRow.Bounds(id)) {
			s.entry.Drop()
		}
	}
}

// note records that a row is written, or a number deleted.
func (c *signalCache) note(w state.Write, isRow bool) {
	s := c.collections[entity.CollectionOf(w.Key)]
	if s == nil {
		return
	}

	var number uint32
	var x slot
	var err error
	if isRow {
		err = c.row.Decode(w.Value)
		number = c.row.Number
		x = s.slotOf(&c.row)
	} else {
		number = entity.NumberIn(w.Key)
	}
	if err != nil || c.revision-s.since > math.MaxUint32 {
		s.entry.Drop()
		return
	}

	x.tick = uint32(c.revision - s.since)
	if size, wasteful := s.set(number, x); wasteful {
		s.entry.Drop()
	} else {
		s.entry.Resize(size)
	}
}

// slotOf returns the slot of a row, with the tick 0.
func (s *signals) slotOf(row *entity.Row) slot {
	x := slot{mass: row.Mass(), latest: row.Recent.Latest, rounded: row.Rounded()}
	x.trend, x.life = trendOf(&s.schema, row)
	return x
}

// set stores x for item n. A tick of 0 means that x comes from a scan. It returns the size of s, and whether
// most of it is wasted on deleted items.
func (s *signals) set(n uint32, x slot) (size int64, wasteful bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	empty := x == slot{tick: x.tick}
	former := s.find(n)
	switch {
	case n == 0:
	case former == nil && empty && (s.complete || x.tick == 0): // During a scan, an empty slot is stored to mask the scan's older value.
	case former == nil:
		s.add(n, x)
	case x.tick != 0 && *former != x.at(former.tick):
		*former = x
		s.raise(n, x)
		if empty {
			s.emptied++
		}
	}
	return s.size, s.emptied > s.slots/2+column.BlockItems
}

func (x slot) at(tick uint32) slot {
	x.tick = tick
	return x
}

// find returns the slot of item n, or nil. REQUIRES: mu held.
func (s *signals) find(n uint32) *slot {
	block := int(n / column.BlockItems)
	if block >= len(s.pages) || s.pages[block].places == nil {
		return nil
	}
	p := &s.pages[block]
	if place := p.places[n%column.BlockItems]; place > 0 {
		return &p.slots[place-1]
	}
	return nil
}

// add gives item n its first slot. REQUIRES: mu held.
func (s *signals) add(n uint32, x slot) {
	for len(s.pages) <= int(n/column.BlockItems) {
		s.pages = append(s.pages, page{heat: math.Inf(-1)})
	}
	p := &s.pages[n/column.BlockItems]
	if p.places == nil {
		p.places = new([column.BlockItems]uint16)
		s.size += pageBytes
	}

	if had := cap(p.slots); len(p.slots) == had { // Doubling would leave a quarter of the memory unused.
		p.slots = append(make([]slot, 0, min(had+had/4+8, column.BlockItems)), p.slots...)
		s.size += int64(cap(p.slots)-had) * slotBytes
	}
	p.slots = append(p.slots, x)
	p.places[n%column.BlockItems] = uint16(len(p.slots))
	s.slots++
	s.raise(n, x)
}

// raise updates the upper bounds of item n's page to cover x. REQUIRES: mu held.
func (s *signals) raise(n uint32, x slot) {
	p := &s.pages[n/column.BlockItems]
	p.tick = max(p.tick, x.tick)
	p.latest = max(p.latest, x.latest)
	if x.life > 0 {
		p.heat = max(p.heat, s.heat(&x, 0))
	}
}

// get returns item n's slot as of revision, or false if it has changed since. REQUIRES: s is complete.
func (s *signals) get(n uint32, revision uint64) (x slot, ok bool) {
	s.mu.RLock()
	if found := s.find(n); found != nil {
		x = *found
	}
	s.mu.RUnlock()
	return x, s.since+uint64(x.tick) <= revision
}

// slotsAtOnce limits how many slots a reader reads while holding the lock that commits need.
const slotsAtOnce = 128

// gather fills masses by applying of to the slots of numbers, at most slotsAtOnce of them. It returns false
// if any has changed since revision. REQUIRES: s is complete, and masses is zeroed.
func (s *signals) gather(masses []entity.Mass, numbers []uint32, of func(*slot) entity.Mass, revision uint64) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()

	// Nearly every access misses the CPU cache. Separate loops that do not branch on the loaded values let
	// the loads overlap.
	var places [slotsAtOnce]uint16
	for i, n := range numbers {
		if block := int(n / column.BlockItems); block < len(s.pages) && s.pages[block].places != nil {
			places[i] = s.pages[block].places[n%column.BlockItems]
		}
	}
	latest := uint32(0)
	for i, n := range numbers {
		if places[i] > 0 {
			x := &s.pages[n/column.BlockItems].slots[places[i]-1]
			masses[i] = of(x)
			latest = max(latest, x.tick)
		}
	}
	return s.since+uint64(latest) <= revision
}

func (s *signals) state() (complete bool, size int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.complete, s.size
}

// scan completes s from a view that is not older than s.since. If it fails, the next one continues.
func (s *signals) scan(view *state.View) error {
	if err := view.Turn().Lock(s.scanning); err != nil {
		return err
	}
	return s.scanLocked(view)
}

// scanLocked is scan for the holder of s.scanning, which it releases.
func (s *signals) scanLocked(view *state.View) error {
	defer func() { <-s.scanning }()
	if complete, _ := s.state(); complete {
		return nil
	}

	var row entity.Row
	lower, upper := entity.DataRow.Bounds(s.schema.ID)
	err := view.Scan(slices.Concat(lower, s.from), upper, func(key, value []byte) error {
		id := bytes.TrimPrefix(key, lower)
		if err := row.Decode(value); err != nil {
			return fmt.Errorf("row of item %q: %w", id, err)
		}
		s.set(row.Number, s.slotOf(&row))
		s.from = append(append(s.from[:0], id...), 0)
		return nil
	})

	s.mu.Lock()
	defer s.mu.Unlock()
	s.complete = err == nil
	return err
}

// open returns the signals of reader's collection and starts a background scan to fill them. It returns nil
// if they do not cover reader's view, or would evict entries that are in use.
func (c *signalCache) open(reader *Columns) *signals {
	c.account.Lock()
	defer c.account.Unlock()
	schema, revision := reader.schema, reader.view.Revision()
	s := c.collections[schema.ID]
	if s != nil && revision >= s.since && (s.schema.HalfLife != schema.HalfLife || s.schema.Decay != schema.Decay) {
		s.entry.Drop()
		s = nil
	}
	if s == nil {
		s = c.begin(schema, reader.Items())
	}
	if s == nil {
		return nil
	}

	s.entry.Touch()
	if !s.started {
		s.started = c.startScan(s, reader.view.Tasks())
	}
	if revision < s.since {
		return nil
	}
	return s
}

// begin starts tracking the signals of a collection with the given number of items. It returns nil if they
// would not fit. REQUIRES: account held.
func (c *signalCache) begin(schema *entity.Collection, items int) *signals {
	// Usually fewer than half of the items have signals. The margin prevents thrashing when the signals
	// barely fit.
	id := schema.ID
	if !c.account.Admits(max(int64(items)*slotBytes/2+pageBytes, c.sizes[id]+c.sizes[id]/8)) {
		return nil
	}

	s := newSignals(schema, c.revision)
	s.entry = c.account.NewEntry(func() {
		delete(c.collections, id)
		if _, size := s.state(); s.emptied == 0 || size > c.account.Largest() {
			c.sizes[id] = size
		}
	})
	c.collections[id] = s
	delete(c.sizes, id)
	c.account.CountBuild()
	s.entry.Resize(s.size)
	return s
}

// startScan starts the background row scan and reports whether it did. The task holds s.scanning from this
// point, so a read that needs all masses waits for it without occupying a core, and never does the scan
// itself. REQUIRES: account held.
func (c *signalCache) startScan(s *signals, tasks state.Tasks) bool {
	select {
	case s.scanning <- struct{}{}:
	default: // A read is scanning, because an earlier task failed.
		return false
	}

	started := tasks.Go(func(view *state.View) { c.complete(s, view) })
	if !started {
		<-s.scanning
	}
	return started
}

// complete is the task that scans the rows. It holds s.scanning.
func (c *signalCache) complete(s *signals, view *state.View) {
	// A commit is announced before a view can show it, so the view may be a moment too old.
	ok := view.Revision() >= s.since
	if ok {
		ok = s.scanLocked(view) == nil
	} else {
		<-s.scanning
	}

	c.account.Lock()
	defer c.account.Unlock()
	s.started = ok
	c.resize(s)
}

// resize updates the entry of s after a scan. REQUIRES: account held.
func (c *signalCache) resize(s *signals) {
	if _, size := s.state(); c.collections[s.schema.ID] == s {
		s.entry.Resize(size)
	}
}

func (sc *Scores) signalCache() *signalCache {
	cache, err := state.CacheOf(sc.columns.view, memory.Signals, newSignalCache)
	sc.columns.fail(err)
	return cache
}

// HasMasses reports whether Mass and Rank are served from memory. If not, each call reads a row, and a
// background task loads all rows for later readers if they fit in the cache.
func (sc *Scores) HasMasses() bool {
	if !sc.signalsKnown {
		sc.signalsKnown = true
		if s := sc.sharedSignals(); s != nil {
			if complete, _ := s.state(); complete {
				sc.signals = s
			}
		}
	}
	return sc.signals != nil
}

func (sc *Scores) sharedSignals() *signals {
	if cache := sc.signalCache(); sc.columns.err == nil && sc.columns.index.Next != 0 {
		return cache.open(sc.columns)
	}
	return nil
}

// ReadMasses makes HasMasses true, reading all rows if necessary. If they do not fit in the cache, it builds
// a private copy.
func (sc *Scores) ReadMasses() {
	if sc.HasMasses() || sc.columns.err != nil {
		return
	}

	cache, s := sc.signalCache(), sc.sharedSignals()
	if s == nil {
		s = newSignals(sc.columns.schema, sc.columns.view.Revision())
		cache.account.CountBuild()
	}
	if !sc.columns.fail(s.scan(sc.columns.view)) {
		sc.signals = s
	}

	cache.account.Lock()
	defer cache.account.Unlock()
	cache.resize(s)
}

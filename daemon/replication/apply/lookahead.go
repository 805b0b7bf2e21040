package apply

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// lookaheadItems is the minimum number of pending items for which lookahead is used.
	lookaheadItems = 8192
	// lookaheadLots is the number of lots in memory: one is consumed while the next is built.
	lookaheadLots = 2
	// usualTermsBytes is the assumed size of an item's terms until a lot has been measured.
	usualTermsBytes = 1024
	// analysedBytes is an analysed item's memory overhead, excluding its terms.
	analysedBytes = 64
	// itemsPerIterator keeps iterators short-lived. One that is opened during a flush pins the flushed batch,
	// which Pebble charges to the block cache. Lookups then reread whole Bloom filters until it is closed.
	itemsPerIterator = 512
)

// lookahead tokenizes pending items on another core, before the index records reach them.
//
// Items are indexed in number order but stored in id order, so the random reads account for a quarter of the
// indexing cost. A background task instead reads a batch (a lot) of tens of thousands of items in id order.
// Like any cache, this only affects speed: an item that is not in a lot, or that has changed since, is read
// as usual.
//
// It serves one collection at a time, and is owned by the Machine's goroutine.
type lookahead struct {
	schema     entity.Collection // the schema that the lots are analysed with
	lots       []*lot            // by ascending numbers
	termsBytes int               // average size of an item's terms
}

// lot holds the terms of the pending items with numbers in [from, to).
type lot struct {
	from, to uint32
	changed  text.Set // by number − from: the items that were written since the task was started

	items     atomic.Pointer[[]analysed] // sorted by number; nil until the task finishes
	abandoned atomic.Bool
}

// analysed is an item with its encoded terms.
type analysed struct {
	number     uint32
	attrsBytes uint32
	terms      []byte
}

// advance prepares the lots for an indexing step that starts at item number next. REQUIRES: all item changes
// so far are committed.
func (l *lookahead) advance(store *state.Store, tasks state.Tasks, c *entity.Collection, x *index, next uint32) {
	if len(l.lots) > 0 && l.schema.ID != c.ID {
		return
	}
	if len(l.lots) > 0 && !l.schema.AnalysesAlike(&c.Schema) {
		l.drop(len(l.lots))
	}
	for len(l.lots) > 0 && l.lots[0].to <= next {
		l.drop(1)
	}
	if len(l.lots) == lookaheadLots || x.Pending < lookaheadItems || x.Next <= next {
		return
	}

	// Assume that pending items are evenly spread over the remaining numbers.
	memory := store.LayerBytes()
	items := uint64(memory / (cmp.Or(l.termsBytes, usualTermsBytes) + analysedBytes))
	span := max(items*uint64(x.Next-next)/uint64(x.Pending), 1)
	from := uint64(next) + min(span, lookaheadItems)/2 // Indexing does not wait for the first lot, so skip what it will have done by then.
	if len(l.lots) > 0 {
		from = uint64(l.lots[len(l.lots)-1].to)
	}
	to := min(from+span, uint64(x.Next))
	if from >= to {
		return
	}

	added := &lot{from: uint32(from), to: uint32(to), changed: text.NewSet(uint32(to - from))}
	l.schema, l.lots = *c, append(l.lots, added)
	schema := l.schema
	tasks.Start(0, func(view *state.View) { beat.Nice(func() { added.analyse(view, &schema, memory) }) })
}

// drop drops the first n lots.
func (l *lookahead) drop(n int) {
	for _, dropped := range l.lots[:n] {
		dropped.abandoned.Store(true)
		if items := dropped.items.Load(); items != nil && len(*items) > 0 {
			size := 0
			for _, item := range *items {
				size += cap(item.terms)
			}
			l.termsBytes = size / len(*items)
		}
	}
	l.lots = slices.Delete(l.lots, 0, n)
}

// release drops all lots unless their collection still has pending items according to indexes.
func (l *lookahead) release(indexes map[entity.CollectionID]*index) {
	if x := indexes[l.schema.ID]; x == nil || x.Pending == 0 {
		l.drop(len(l.lots))
	}
}

// lotOf returns the lot whose range contains item, or nil.
func (l *lookahead) lotOf(item numbered) *lot {
	for _, candidate := range l.lots {
		if item.collection == l.schema.ID && candidate.from <= item.number && item.number < candidate.to {
			return candidate
		}
	}
	return nil
}

// noteWrite records that an item is replaced or deleted.
func (l *lookahead) noteWrite(item numbered) {
	if having := l.lotOf(item); having != nil {
		having.changed.Add(item.number - having.from)
	}
}

// find returns item's terms if a lot has an up-to-date copy. REQUIRES: advance was called for this step.
func (l *lookahead) find(item numbered) (_ analysed, found bool) {
	having := l.lotOf(item)
	if having == nil || having.changed.Has(item.number-having.from) {
		return analysed{}, false
	}
	items := having.items.Load()
	if items == nil {
		return analysed{}, false
	}

	at, found := slices.BinarySearchFunc(*items, item.number, func(x analysed, number uint32) int { return cmp.Compare(x.number, number) })
	if !found {
		return analysed{}, false
	}
	return (*items)[at], true
}

// analyse fills the lot, stopping early once it has used memory bytes. On error the lot stays empty, and
// indexing later runs into the same error.
func (lot *lot) analyse(view *state.View, c *entity.Collection, memory int) {
	pending, err := lot.pendingIn(view, c.ID, memory/analysedBytes)
	if err != nil {
		return
	}
	slices.SortFunc(pending, func(a, b namedItem) int { return strings.Compare(a.id, b.id) })

	analysis := newDocuments()
	items := make([]analysed, 0, len(pending))
	for some := range slices.Chunk(pending, itemsPerIterator) {
		if memory <= 0 || lot.abandoned.Load() {
			break
		}

		err := readItems(view, c.ID, some, func(number uint32, item entity.Item) (more bool) {
			terms := analysis.of(c, item.Attrs)
			items = append(items, analysed{number, uint32(len(item.Attrs)), terms})
			memory -= analysedBytes + cap(terms)
			return memory > 0 && !lot.abandoned.Load()
		})
		if err != nil {
			return
		}
	}

	slices.SortFunc(items, func(a, b analysed) int { return cmp.Compare(a.number, b.number) })
	lot.items.Store(&items)
}

// readItems reads the items with one iterator, and passes each to visit until it returns false.
func readItems(view *state.View, c entity.CollectionID, items []namedItem, visit func(uint32, entity.Item) bool) (err error) {
	records := view.Iter(entity.DataItem.Bounds(c))
	defer closing.Into(&err, records)

	var key []byte
	for _, named := range items {
		key = entity.AppendItemKey(key[:0], c, named.id)
		record, _, err := records.Get(key)
		if err != nil {
			return err
		}

		item, err := entity.DecodeItem(record)
		if err != nil || !visit(named.number, item) {
			return err
		}
	}
	return nil
}

type namedItem struct {
	id     string
	number uint32
}

// pendingIn returns up to most pending items in the lot's range, skipping deleted ones.
func (lot *lot) pendingIn(view *state.View, c entity.CollectionID, most int) (all []namedItem, err error) {
	pending := view.Iter(entity.AppendPendingKey(nil, c, lot.from), entity.AppendPendingKey(nil, c, lot.to))
	numbers := view.Iter(entity.NumberBounds(c))
	defer func() { err = errors.Join(err, pending.Close(), numbers.Close()) }()

	var key []byte
	for ok := pending.First(); ok && len(all) < most; ok = pending.Next() {
		number := entity.NumberIn(pending.Key())
		key = entity.AppendNumberKey(key[:0], c, number)
		id, exists, err := numbers.Get(key)
		if err != nil {
			return nil, err
		}
		if exists {
			all = append(all, namedItem{string(id), number})
		}
	}
	return all, nil
}

package apply

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/nice"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// lookaheadItems is the number of pending items from which their terms are found ahead of the index records.
	lookaheadItems = 8192
	// lookaheadLots is how many lots there are at a time: one is used while the next one is made.
	lookaheadLots = 2
	// usualTermsBytes is the size of the terms of an item that is assumed until a lot has shown theirs.
	usualTermsBytes = 1024
	// analysedBytes is the memory of an analysed item besides its terms.
	analysedBytes = 64
)

// lookahead finds the terms of pending items on another core, before the index records reach them.
//
// Items are indexed by their numbers, and stored by their ids, so reading them is a quarter of all that indexing costs. A lot has tens of
// thousands of items, which a task reads in the order of their ids. Like any cache, it decides only how fast a member is: an item that no
// lot has, or that has changed since, is read as ever.
//
// It serves one collection at a time, and is owned by the goroutine of the Machine.
type lookahead struct {
	schema     entity.Collection // with which the lots are analysed
	lots       []*lot            // by ascending numbers
	termsBytes int               // of an average item
}

// lot has the terms of the items that were pending in a range of numbers.
type lot struct {
	from, to uint32
	changed  text.Set // by number − from: the items that were written since the task was started

	items     atomic.Pointer[[]analysed] // by ascending number; nil: the task has not finished
	abandoned atomic.Bool
}

// analysed is an item with its encoded terms.
type analysed struct {
	number     uint32
	attrsBytes uint32
	terms      []byte
}

// advance prepares the lots for a step that begins at the item number next. REQUIRES: the store has all changes of items so far.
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

	// Pending items are as dense in a lot as among all remaining numbers, as far as anyone knows.
	memory := store.LayerBytes()
	items := uint64(memory / (cmp.Or(l.termsBytes, usualTermsBytes) + analysedBytes))
	span := max(items*uint64(x.Next-next)/uint64(x.Pending), 1)
	from := uint64(next) + min(span, lookaheadItems)/2 // The records do not wait for the first lot, and will have come so far by then.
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
	tasks.Start(0, func(view *state.View) { nice.Do(func() { added.analyse(view, &schema, memory) }) })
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

// release drops all lots unless their collection still has pending items. indexes are those of the Machine.
func (l *lookahead) release(indexes map[entity.CollectionID]*index) {
	if x := indexes[l.schema.ID]; x == nil || x.Pending == 0 {
		l.drop(len(l.lots))
	}
}

// lotOf returns the lot whose range has an item, or nil.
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

// find returns the present terms of an item, if a lot has them. REQUIRES: advance was called for the step.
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

// analyse is the task of a lot. It ends early once the terms take so many bytes. After an error the lot stays empty, and the index
// records meet the same error.
func (lot *lot) analyse(view *state.View, c *entity.Collection, memory int) {
	pending, err := lot.pendingIn(view, c.ID, memory/analysedBytes)
	if err != nil {
		return
	}
	slices.SortFunc(pending, func(a, b namedItem) int { return strings.Compare(a.id, b.id) })

	records, analysis := view.Iter(entity.DataItem.Bounds(c.ID)), newDocuments()
	items := make([]analysed, 0, len(pending))
	var key []byte
	for i := 0; i < len(pending) && memory > 0 && err == nil && !lot.abandoned.Load(); i++ {
		key = entity.AppendItemKey(key[:0], c.ID, pending[i].id)
		var record []byte
		var item entity.Item
		record, _, err = records.Get(key)
		if err == nil {
			item, err = entity.DecodeItem(record)
		}
		if err == nil {
			terms := analysis.of(c, item.Attrs)
			items = append(items, analysed{pending[i].number, uint32(len(item.Attrs)), terms})
			memory -= analysedBytes + cap(terms)
		}
	}

	if errors.Join(err, records.Close()) == nil {
		slices.SortFunc(items, func(a, b analysed) int { return cmp.Compare(a.number, b.number) })
		lot.items.Store(&items)
	}
}

type namedItem struct {
	id     string
	number uint32
}

// pendingIn returns the first pending items of the lot that exist, at most so many.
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

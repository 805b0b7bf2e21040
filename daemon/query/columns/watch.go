package columns

import (
	"bytes"
	"iter"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// watch knows when each item of a collection has last changed, and so what differs between any two revisions since it began.
// Its size does not depend on how long nobody reads. The account of the cache guards it.
//
// A tick is a revision minus since.
type watch struct {
	cache      *cache
	collection entity.CollectionID
	since      uint64 // all commits after this revision were noted
	dropped    bool   // commits are no longer noted
	slots      map[name]*slot
	entry      memory.Entry // of the watch and the column of the rows
	rowBytes   int64        // the size of that column

	// The common beginnings of the collection's keys.
	rowPrefix, itemPrefix, numberPrefix, indexKey []byte

	rows  stamps // of rows and numbers
	items stamps // of items and numbers
	index uint32 // the tick of the entity.Index

	// updates has the rows that were written after the tick floor, in order, so that readers need not find them in the store.
	updates []update
	floor   uint32
	written uint64 // counts the writes of rows

	row entity.Row // scratch
}

// update is what a commit has written into the row of an item.
type update struct {
	number, tick uint32
	signals      signals
}

const (
	updateBytes = 8 + signalBytes
	// maxUpdates bounds watch.updates, which also gets at most a sixteenth of the store's share of the budget.
	maxUpdates = 1 << 17
)

// changes are the items that may differ between a version of a column and a view.
type changes struct {
	known   []update // in order; only the signals of these items differ
	unknown []uint32 // to be read from the view, ascending
	index   bool     // the entity.Index may differ
}

func newWatch(c *cache, collection entity.CollectionID) *watch {
	number := entity.AppendNumberKey(nil, collection, 0)
	w := &watch{
		cache: c, collection: collection, since: c.revision, slots: map[name]*slot{},
		rowPrefix: entity.AppendRowKey(nil, collection, ""), itemPrefix: entity.AppendItemKey(nil, collection, ""),
		numberPrefix: number[:len(number)-4], indexKey: entity.IndexKey(collection),
	}
	w.entry = c.account.NewEntry(w.remove)
	return w
}

func (w *watch) prefixes() [4][]byte {
	return [4][]byte{w.rowPrefix, w.itemPrefix, w.numberPrefix, w.indexKey}
}

func (w *watch) bytes() int64 {
	return w.rowBytes + w.rows.bytes() + w.items.bytes() + int64(cap(w.updates))*updateBytes
}

// covers reports whether a write may change a key of the columns.
func (w *watch) covers(write state.Write) bool {
	for _, prefix := range w.prefixes() {
		if bytes.HasPrefix(write.Key, prefix) ||
			write.Op == state.OpDeleteRange && bytes.Compare(write.Key, prefix) < 0 && bytes.Compare(prefix, write.Value) < 0 {
			return true
		}
	}
	return false
}

// note records a commit. It returns false if it cannot tell which items the commit changes.
func (w *watch) note(revision uint64, writes iter.Seq[state.Write]) bool {
	if revision-w.since > math.MaxUint32 {
		return false
	}
	tick := uint32(revision - w.since)
	mostUpdates := int(min(maxUpdates, w.cache.account.Share()/16/updateBytes))
	var written map[string]bool // the ids of the items that the commit writes
	for write := range writes {
		switch key := write.Key; {
		case write.Op == state.OpDeleteRange || write.Op == state.OpAppend:
			if w.covers(write) {
				return false
			}
		case bytes.HasPrefix(key, w.rowPrefix):
			// A row that is deleted, or loses its number, takes the key of the number with it.
			if write.Op == state.OpSet && !w.noteRow(tick, write.Value, mostUpdates) {
				return false
			}
		case bytes.HasPrefix(key, w.itemPrefix) && write.Op == state.OpSet:
			if written == nil {
				written = map[string]bool{}
			}
			written[string(key[len(w.itemPrefix):])] = true
		case bytes.HasPrefix(key, w.numberPrefix):
			w.rows.set(entity.NumberIn(key), tick)
			w.items.set(entity.NumberIn(key), tick)
		case bytes.Equal(key, w.indexKey):
			w.index = tick
		}
	}
	if written == nil {
		return true
	}
	// The key of an item has its id. The number is in its row, which apply writes in the same batch.
	for write := range writes {
		id, isRow := bytes.CutPrefix(write.Key, w.rowPrefix)
		if isRow && write.Op == state.OpSet && written[string(id)] && w.row.Decode(write.Value) == nil {
			delete(written, string(id))
			w.items.set(w.row.Number, tick)
		}
	}
	return len(written) == 0
}

func (w *watch) noteRow(tick uint32, record []byte, mostUpdates int) bool {
	if w.row.Decode(record) != nil {
		return false
	}
	if w.row.Number == 0 {
		return true
	}
	w.written++
	w.rows.set(w.row.Number, tick)
	if n := len(w.updates); n > 0 && n >= mostUpdates {
		w.forget(w.updates[n/2].tick)
	}
	if tick > w.floor {
		w.updates = append(w.updates, update{w.row.Number, tick, signalsOf(&w.row)})
	}
	return true
}

// forget removes the updates up to a tick.
func (w *watch) forget(tick uint32) {
	later := slices.IndexFunc(w.updates, func(u update) bool { return u.tick > tick })
	if later < 0 {
		later = len(w.updates)
	}
	w.updates, w.floor = slices.Delete(w.updates, 0, later), max(w.floor, tick)
}

// between returns the changes that take a column of some kind from one revision to another, which may be earlier. ok is false if
// they are not known.
func (w *watch) between(k kind, from, to uint64) (changed changes, ok bool) {
	if w.dropped || min(from, to) < w.since || max(from, to)-w.since > math.MaxUint32 {
		return changes{}, false
	}
	after, until := uint32(min(from, to)-w.since), uint32(to-w.since)
	if k == kindTrends {
		return changes{unknown: slices.Collect(w.rows.after(after))}, true
	}
	if k != kindRows {
		return changes{unknown: slices.Collect(w.items.after(after))}, true
	}
	changed.index = w.index > after
	// The last update of an item is what the view has if it is not later than the view. Going back, none qualifies.
	known := func(n uint32) bool {
		tick := w.rows.get(n)
		return max(after, w.floor) < tick && tick <= until && w.items.get(n) <= after
	}
	for n := range w.rows.after(after) {
		if !known(n) {
			changed.unknown = append(changed.unknown, n)
		}
	}
	for _, u := range w.updates {
		if u.tick == w.rows.get(u.number) && known(u.number) {
			changed.known = append(changed.known, u)
		}
	}
	w.forget(until)
	return changed, true
}

// stamps has a tick for each item number. Level 0 has those of the items, and each further level the latest of fan ticks of the
// level below, so that a few recent ones are found without looking at all.
type stamps [3][]uint32

// set gives item n a tick, which is not before any other.
func (s *stamps) set(n, tick uint32) {
	if n == 0 {
		return
	}
	for level := range s {
		if missing := int(n) + 1 - len(s[level]); missing > 0 {
			s[level] = append(s[level], make([]uint32, missing)...)
		}
		s[level][n] = tick
		n /= fan
	}
}

func (s *stamps) get(n uint32) uint32 {
	if int(n) >= len(s[0]) {
		return 0
	}
	return s[0][n]
}

// after iterates over the items with a later tick, in ascending order.
func (s *stamps) after(tick uint32) iter.Seq[uint32] {
	return func(yield func(uint32) bool) { s.descend(len(s)-1, 0, len(s[len(s)-1]), tick, yield) }
}

func (s *stamps) descend(level, from, to int, tick uint32, yield func(uint32) bool) bool {
	for i := from; i < min(to, len(s[level])); i++ {
		if s[level][i] <= tick {
			continue
		}
		if level == 0 && !yield(uint32(i)) || level > 0 && !s.descend(level-1, i*fan, (i+1)*fan, tick, yield) {
			return false
		}
	}
	return true
}

func (s *stamps) bytes() int64 { return 4 * int64(cap(s[0])+cap(s[1])+cap(s[2])) }

package apply

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// An entry indexes its items until their attributes have entryBytes, and at most entryItems; the others become pending. So
	// entries behind it wait for some milliseconds only. See also txn.bulk.
	entryItems = 1024
	entryBytes = 16 << 10

	// StepItems is the number of items that an index record should have while no client waits: 10 to 30 ms of work. The record ends
	// earlier if the attributes have more than itemBytes on average.
	StepItems = 256
	itemBytes = 512
	// rowBytes is what a walk counts for a row that has signals and no item.
	rowBytes = 8
)

// Unindexed returns about how many items of a group are not indexed yet.
func Unindexed(view *state.View) (items uint64, err error) {
	all, err := loadIndexes(view)
	for _, x := range all {
		items += x.Unindexed()
	}
	return items, err
}

// Behind reports whether the indexes of a group have work for index records: items are not indexed yet, or runs are due to be merged.
// While they have, the leader appends such records.
func Behind(view *state.View) (bool, error) {
	items, err := Unindexed(view)
	if err != nil || items > 0 {
		return true, err
	}
	backlog, err := postings.LargestBacklog(view)
	return backlog >= postings.BacklogDue, err
}

// index is the search index of a collection.
type index struct {
	entity.Index
	postings *postings.Writer
	// lowest is a number below which no item is pending.
	lowest uint32
}

func loadIndexes(view *state.View) (map[entity.CollectionID]entity.Index, error) {
	all := map[entity.CollectionID]entity.Index{}
	lower, upper := entity.IndexBounds()
	err := view.Scan(lower, upper, func(key, value []byte) error {
		x, err := entity.DecodeIndex(value)
		all[entity.CollectionOf(key)] = x
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("load the indexes: %w", err)
	}
	return all, nil
}

func (m *Machine) loadIndexes(view *state.View) error {
	m.indexes = map[entity.CollectionID]*index{}
	all, err := loadIndexes(view)
	for _, c := range slices.Sorted(maps.Keys(all)) {
		w, err := postings.LoadWriter(view, c)
		if err != nil {
			return err
		}
		m.indexes[c] = &index{Index: all[c], postings: w}
	}
	return err
}

// index returns the index of a collection, to be changed.
func (t *txn) index(c entity.CollectionID) *index {
	x, ok := t.m.indexes[c]
	if !ok {
		x = &index{Index: entity.Index{Next: 1}, postings: postings.NewWriter(c)}
		t.m.indexes[c] = x
	}
	if !slices.Contains(t.indexes, c) {
		t.indexes = append(t.indexes, c)
	}
	return x
}

// number gives an item of c the next number, if the log uses numbers and some are left.
func (t *txn) number(c *entity.Collection, r *cachedRow) {
	if !t.m.features.Has(ident.CapSearch) {
		return
	}
	if x := t.index(c.ID); x.Next != 0 {
		r.row.Number, r.bare = x.Next, c.Dimension == 0
		x.Next++
	}
}

// allowance is what may still be indexed.
type allowance struct{ items, bytes uint64 }

// take uses a part of a for an item, unless nothing is left.
func (a *allowance) take(bytes int) bool {
	if a.ended() {
		return false
	}
	a.took(bytes)
	return true
}

// took counts an item with so many bytes of attributes.
func (a *allowance) took(bytes int) {
	a.items--
	a.bytes -= min(a.bytes, uint64(bytes))
}

func (a *allowance) ended() bool { return a.items == 0 || a.bytes == 0 }

// covers reports whether a suffices for the items among the current record, which was not read yet, and the later ones. Items of
// sharded collections do not count, because copies index them.
func (a allowance) covers(records command.Records, schemas Schemas) bool {
	for ok := true; ok; ok = records.Next() {
		if records.Kind() != command.RecordItem {
			continue
		}
		item := records.Item()
		if c := schemas[item.Collection]; (c == nil || !c.Sharded) && !a.take(len(item.Attrs)) {
			return false
		}
	}
	return true
}

// stepOf returns the allowance of an index record for so many items.
func (m *Machine) stepOf(items uint64) allowance {
	if !m.features.Has(ident.CapBulk) {
		return allowance{items, entryBytes}
	}
	return allowance{items, min(items, entryItems) * itemBytes}
}

// step is one step of indexing pending items.
type step struct {
	*txn
	view *state.View // of the store, which has all changes so far
	left allowance

	// A step reads neighbouring keys of these tables.
	numbers, items, indexed *state.Iter
}

// indexPending indexes as many items as most allows: those that are pending, and the next ones of walks. REQUIRES: the batch has no
// other changes.
func (t *txn) indexPending(most allowance) (err error) {
	t.merges = true
	s := step{txn: t, view: t.m.store.NewView(), left: most}
	s.numbers, s.items, s.indexed = s.view.Iter(nil, nil), s.view.Iter(nil, nil), s.view.Iter(entity.TermsBounds())
	defer func() { err = errors.Join(err, s.numbers.Close(), s.items.Close(), s.indexed.Close(), s.view.Close()) }()
	collections := map[entity.CollectionID]*entity.Collection{}
	for _, c := range t.m.collections {
		collections[c.ID] = c
	}
	for _, id := range t.indexingOrder() {
		x, c := t.m.indexes[id], collections[id]
		if c == nil {
			continue // it is deleted, and its sweep removes the index
		}
		if x.Pending > 0 && !s.left.ended() {
			if err := s.pendingItems(c); err != nil {
				return fmt.Errorf("index pending items of collection %q: %w", c.Name, err)
			}
		}
		if x.Left > 0 && !s.left.ended() {
			if err := s.walk(c); err != nil {
				return fmt.Errorf("index the items of collection %q: %w", c.Name, err)
			}
		}
	}
	return nil
}

// indexingOrder returns the collections that have unindexed items, in the order in which a step serves them. Each is first equally
// often, so a small collection does not wait for the load of a large one.
func (t *txn) indexingOrder() []entity.CollectionID {
	var behind []entity.CollectionID
	var items uint64
	for _, id := range slices.Sorted(maps.Keys(t.m.indexes)) {
		if x := t.m.indexes[id]; x.Unindexed() > 0 {
			behind = append(behind, id)
			items += x.Unindexed()
		}
	}
	if !t.m.features.Has(ident.CapChanges) && !t.m.isCopy {
		return behind
	}

	// All members must draw the same collection. The position of a copy stays the same from step to step, but the items do not.
	draw := (t.pos.Applied.Index<<32 + items) * 0x9e3779b97f4a7c15
	draw = (draw ^ draw>>32) * 0x9e3779b97f4a7c15
	first, _ := bits.Mul64(draw, uint64(len(behind)))
	return slices.Concat(behind[first:], behind[:first])
}

// pendingItems indexes items that are pending, by ascending number. It ends with the round, because its view lacks what it has done.
func (s *step) pendingItems(c *entity.Collection) (err error) {
	x := s.index(c.ID)
	it := s.view.Iter(entity.PendingBounds(c.ID))
	defer closing.Into(&err, it)
	round := x.Round
	isInRound := func(ok bool) bool { return ok && (round.End == 0 || entity.NumberIn(it.Key()) < round.End) }

	// The store still has traces of the items before the lowest one.
	ok := round.Next < round.End && isInRound(it.SeekGE(entity.AppendPendingKey(nil, c.ID, max(round.Next, x.lowest))))
	if !ok {
		round = s.nextRound(x)
		ok = it.SeekGE(entity.AppendPendingKey(nil, c.ID, x.lowest))
	}
	if ok {
		s.m.lookahead.advance(s.m.store, s.view.Tasks(), c, x, entity.NumberIn(it.Key()))
	}

	isFromLowest := round.Next <= x.lowest
	for ; isInRound(ok) && !s.left.ended(); ok = it.Next() {
		item := numbered{c.ID, entity.NumberIn(it.Key())}
		present, err := s.analyse(c, item)
		if err != nil {
			return err
		}
		s.setPending(item, storedPending(it.Value()), nil)
		if err := s.replaceTerms(c, item.number, present.terms); err != nil {
			return err
		}
		s.left.took(int(present.attrsBytes))

		round.Next = item.number + 1
		if isFromLowest {
			x.lowest = round.Next
		}
	}

	if x.Pending > 0 && round.Count > 0 {
		x.Round = round
	}
	return nil
}

// nextRound returns the round that follows that of x. Earlier releases have none, and begin each step with the lowest number. So do the
// copies of shards, whose backlog is short.
func (s *step) nextRound(x *index) entity.Round {
	if !s.m.features.Has(ident.CapTitles) || s.m.isCopy {
		return entity.Round{}
	}
	return entity.Round{Count: x.Round.Count + 1, End: cmp.Or(x.Next, math.MaxUint32)}
}

// analyse returns the terms of a pending item, which has none if it is deleted.
func (s *step) analyse(c *entity.Collection, item numbered) (analysed, error) {
	if ahead, found := s.m.lookahead.find(item); found {
		return ahead, nil
	}

	s.key = entity.AppendNumberKey(s.key[:0], c.ID, item.number)
	var stored entity.Item
	id, exists, err := s.numbers.Get(s.key)
	if err == nil && exists {
		stored, err = s.item(c.ID, string(id))
	}
	if err != nil {
		return analysed{}, err
	}
	return analysed{item.number, uint32(len(stored.Attrs)), s.termsOf(c, stored.Attrs)}, nil
}

// item returns an item that exists. Its attributes are valid until the next call.
func (s *step) item(c entity.CollectionID, id string) (entity.Item, error) {
	s.key = entity.AppendItemKey(s.key[:0], c, id)
	record, ok, err := s.items.Get(s.key)
	if err == nil && !ok {
		err = errors.New("its row says that it exists")
	}
	if err != nil {
		return entity.Item{}, fmt.Errorf("read item %q: %w", id, err)
	}
	return entity.DecodeItem(record)
}

// walk visits the next items of a collection, by ascending id.
func (s *step) walk(c *entity.Collection) (err error) {
	x := s.index(c.ID)
	it := s.view.Iter(entity.RowsAfter(c.ID, x.After))
	defer closing.Into(&err, it)
	var row entity.Row
	for ok := it.First(); ok; ok = it.Next() {
		if s.left.ended() {
			return nil
		}
		_, key, _ := entity.IsRow(it.Key())
		id := string(key)
		if err := row.Decode(it.Value()); err != nil {
			return fmt.Errorf("read row of item %q: %w", id, err)
		}
		x.After = id
		if !row.Exists && s.m.features.Has(ident.CapBulk) {
			s.left.bytes -= min(s.left.bytes, rowBytes)
			continue
		}
		size := 0
		if row.Exists {
			item, err := s.item(c.ID, id)
			if err != nil {
				return err
			}
			size = len(item.Attrs)
			if err := s.visit(c, id, row.Number, item); err != nil {
				return err
			}
			if x.Left > 1 { // items are created and deleted meanwhile; 0 ends the walk
				x.Left--
			}
		}
		s.left.took(size)
	}
	x.Left, x.After, x.Former, x.FormerFields = 0, "", "", ""
	return it.Error()
}

// visit indexes an item, and gives it a number if it has none.
func (s *step) visit(c *entity.Collection, id string, number uint32, item entity.Item) error {
	if number == 0 {
		r, err := s.row(c.ID, id)
		if err != nil {
			return err
		}
		s.number(c, r)
		if number = r.row.Number; number == 0 {
			return nil // none is left
		}
		if err := s.m.columns.Create(c.ID, number, id, &item); err != nil {
			return err
		}
	}
	return s.replaceTerms(c, number, s.termsOf(c, item.Attrs))
}

// replaceTerms is setEncodedTerms with a faster way to read the former terms.
func (s *step) replaceTerms(c *entity.Collection, number uint32, terms []byte) error {
	if item := (numbered{c.ID, number}); !s.terms.has(item) {
		s.key = entity.AppendTermsKey(s.key[:0], c.ID, number)
		record, _, err := s.indexed.Get(s.key)
		if err != nil {
			return fmt.Errorf("read the terms of item number %d: %w", number, err)
		}
		record = bytes.Clone(record)
		s.terms.set(item, indexed{was: record, is: record})
	}
	err := s.setEncodedTerms(c, number, terms, false)
	if !s.mayShrink() {
		s.left.bytes = 0
	}
	return err
}

// commitIndexes writes the indexes that changed, and which items are pending.
func (t *txn) commitIndexes() error {
	t.commitPending()
	for _, c := range t.indexes {
		t.value = t.m.indexes[c].Append(t.value[:0])
		if err := t.putOver(entity.IndexKey(c), t.value); err != nil {
			return fmt.Errorf("write the index of collection %d: %w", c, err)
		}
	}
	return t.commitTerms()
}

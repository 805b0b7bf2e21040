package column

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// The columns of a block are rewritten together, so that each has one segment again and no former values. That happens when the block
// gets its last item, and in the two cases below. Each costs a write as much as about eight new items.
const (
	// rewriteUpdates is after how many updates of its items a block is rewritten on average. Chance decides, so that nothing is read.
	rewriteUpdates = 128
	// A block is rewritten once its deleted items are a rewriteShare-th of the others. So a block without items disappears.
	rewriteShare = 8
)

// Writer keeps the columns of one store current. It collects the changes of a batch until Commit. It is owned by one goroutine.
type Writer struct {
	status Status
	sum    state.Sum // with which the store has status
	moved  bool      // status has changed since

	blocks  []*changedBlock // in the order of their first change
	byPlace map[place]*changedBlock

	splitter splitter
	scratch  scratch
}

// place identifies the blocks of all columns that have the same items.
type place struct {
	collection entity.CollectionID
	block      uint32
}

// changedBlock has the changes of the items of a place.
type changedBlock struct {
	place
	cells map[ID][]cell

	updates, deletions int
	full               bool // it has got its last item
}

// cell is the new values of an item in one column.
type cell struct {
	offset uint32
	values []value
}

// LoadWriter returns a Writer for a state with the digest d and these indexes. If an earlier release has changed the state, then its
// columns are void, and the caller must delete any keys that entity.AllColumnBounds has before it uses the Writer.
func LoadWriter(view *state.View, d state.Digest, indexes map[entity.CollectionID]entity.Index) (w *Writer, void bool, err error) {
	status, err := loadStatus(view, d)
	if err != nil {
		return nil, false, err
	}
	if !status.void {
		return &Writer{status: status, sum: sumOf(d)}, false, nil
	}

	w = &Writer{moved: true}
	for c, index := range indexes {
		if index.Next != 1 { // Otherwise no item has had a number.
			w.status.convert(c, 0)
		}
	}
	return w, true, nil
}

// Change records that an item has changed, and returns the columns in which it has. before is nil if the item gets its number, and
// after if it is deleted. The attributes of after must stay valid until Commit.
func (w *Writer) Change(c entity.CollectionID, number uint32, id string, before, after *entity.Item) (changed []ID) {
	var b *changedBlock // nil: the conversion will find the item
	if at := (place{c, number / BlockItems}); at.block < w.status.Stored(c) {
		b = w.blockAt(at)
		switch {
		case before == nil:
			b.full = b.full || number%BlockItems == BlockItems-1
		case after == nil:
			b.deletions++
		default:
			b.updates++
		}
	}

	was, is := w.splitter.split(id, before), w.splitter.split(id, after)
	for len(was)+len(is) > 0 {
		var column ID
		if len(was) == 0 || len(is) > 0 && is[0].column.compare(was[0].column) < 0 {
			column = is[0].column
		} else {
			column = was[0].column
		}

		var former, present []value
		former, was = cut(was, column)
		present, is = cut(is, column)
		if slices.EqualFunc(former, present, value.equal) {
			continue
		}
		if before != nil {
			changed = append(changed, column)
		}
		if b != nil {
			b.cells[column] = append(b.cells[column], cell{number % BlockItems, present})
		}
	}
	return changed
}

func (w *Writer) blockAt(at place) *changedBlock {
	if b := w.byPlace[at]; b != nil {
		return b
	}
	if w.byPlace == nil {
		w.byPlace = map[place]*changedBlock{}
	}
	b := &changedBlock{place: at, cells: map[ID][]cell{}}
	w.byPlace[at] = b
	w.blocks = append(w.blocks, b)
	return b
}

// Forget ends the conversion of a collection whose derived keys are deleted.
func (w *Writer) Forget(c entity.CollectionID) {
	w.status.convert(c, AllBlocks)
	w.moved = true
}

// Commit writes the changes into a batch, after which the state is at pos. store is in the state before the batch.
func (w *Writer) Commit(store *state.Store, batch *state.Batch, pos state.Position) (err error) {
	if sum := sumOf(pos.Digest); sum != w.sum || w.moved {
		batch.Set(entity.ColumnStatusKey(), w.status.append(nil, sum))
		w.sum = sum
		w.moved = false
	}
	if len(w.blocks) == 0 {
		return nil
	}

	blocks := w.blocks
	w.blocks = nil
	w.byPlace = nil
	c := commit{view: store.NewView(), batch: batch, scratch: &w.scratch, index: pos.Applied.Index, groups: map[string]*changedGroup{}}
	defer func() { err = errors.Join(err, c.view.Close()) }()
	for _, b := range blocks {
		if err := c.writeBlock(b); err != nil {
			return fmt.Errorf("write block %d of the columns of collection %d: %w", b.block, b.collection, err)
		}
	}
	return c.writeBounds()
}

// commit is the state of one call of Writer.Commit.
type commit struct {
	view  *state.View
	batch *state.Batch
	index uint64
	*scratch

	groups map[string]*changedGroup // by key
}

// scratch is the memory that commits reuse.
type scratch struct {
	encoder      encoder
	stored       Block
	key, segment []byte
}

// changedGroup has the changes of one record of bounds.
type changedGroup struct {
	entries   []byte
	rewritten []uint32 // the blocks whose former entries are void
}

func (c *commit) writeBlock(b *changedBlock) error {
	due, err := c.rewriteDue(b)
	if err != nil {
		return err
	}
	if due {
		return c.rewrite(b)
	}

	for _, column := range slices.SortedFunc(maps.Keys(b.cells), ID.compare) {
		k := BlockKey{b.collection, b.block, column}
		bounds := c.encode(b.cells[column])
		c.key = k.append(c.key[:0])
		c.batch.Append(c.key, c.segment)
		c.noteBounds(k, bounds, false)
	}
	return nil
}

func (c *commit) rewriteDue(b *changedBlock) (bool, error) {
	// The multiplication spreads consecutive entries and blocks over the high bits.
	draw := (c.index<<22 + uint64(b.block)) * 0x9e3779b97f4a7c15 >> 32 * rewriteUpdates >> 32
	if b.full || draw < uint64(b.updates) {
		return true, nil
	}
	if b.deletions == 0 {
		return false, nil
	}

	// Every item has one value in this column, which only its deletion changes.
	created, err := ReadStored(c.view, BlockKey{b.collection, b.block, Created})
	if err != nil {
		return false, err
	}
	items := 0
	having := created.Having()
	for range having.All {
		items++
	}
	return (created.removed+b.deletions)*rewriteShare >= items-b.deletions, nil
}

// encode makes c.segment from cells, and returns its bounds.
func (c *commit) encode(cells []cell) (bounds Bounds) {
	for _, x := range cells {
		c.encoder.add(x.offset, x.values)
	}
	c.segment, bounds = c.encoder.finish(c.segment[:0])
	return bounds
}

// rewrite writes each column of a place that has changes or several segments as one segment.
func (c *commit) rewrite(b *changedBlock) error {
	first, next := BlockKey{Collection: b.collection, Block: b.block}, BlockKey{Collection: b.collection, Block: b.block + 1}
	stored := &c.stored
	err := c.view.Scan(first.append(nil), next.append(nil), func(key, record []byte) error {
		k, _ := ParseBlockKey(key)
		stored.reset()
		err := stored.extend(record)
		if cells, changed := b.cells[k.Column]; err == nil && (changed || stored.segments > 1 || stored.removed > 0) {
			c.rewriteColumn(k, stored, cells)
			delete(b.cells, k.Column)
		}
		return err
	})
	if err != nil {
		return err
	}

	for _, column := range slices.SortedFunc(maps.Keys(b.cells), ID.compare) {
		c.rewriteColumn(BlockKey{b.collection, b.block, column}, &Block{}, b.cells[column])
	}
	return nil
}

// rewriteColumn writes a block with the last cell of each item.
func (c *commit) rewriteColumn(k BlockKey, stored *Block, cells []cell) {
	var replaced Bits
	for i, x := range slices.Backward(cells) {
		if replaced.Has(x.offset) {
			cells[i].values = nil
		}
		replaced.Add(x.offset)
	}
	c.encoder.addBlock(stored, &replaced)
	bounds := c.encode(slices.DeleteFunc(cells, func(x cell) bool { return len(x.values) == 0 }))

	c.key = k.append(c.key[:0])
	if bounds.Empty() {
		c.batch.Delete(c.key)
	} else {
		c.batch.Set(c.key, c.segment)
	}
	c.noteBounds(k, bounds, true)
}

// noteBounds widens the bounds of a block, or replaces them if it was rewritten.
func (c *commit) noteBounds(k BlockKey, bounds Bounds, rewritten bool) {
	if bounds.Empty() && !rewritten {
		return
	}
	c.key = k.appendGroupKey(c.key[:0])
	g := c.groups[string(c.key)]
	if g == nil {
		g = &changedGroup{}
		c.groups[string(c.key)] = g
	}

	g.entries = appendEntry(g.entries, k.Block, bounds)
	if rewritten {
		g.rewritten = append(g.rewritten, k.Block%GroupBlocks)
	}
}

func (c *commit) writeBounds() error {
	for _, key := range slices.Sorted(maps.Keys(c.groups)) {
		changes := c.groups[key]
		c.key = append(c.key[:0], key...)
		if len(changes.rewritten) == 0 {
			c.batch.Append(c.key, changes.entries)
			continue
		}

		var g Group
		record, _, err := c.view.Get(c.key)
		err = cmp.Or(err, g.Widen(record))
		for _, block := range changes.rewritten {
			g[block] = Bounds{}
		}
		if err := cmp.Or(err, g.Widen(changes.entries)); err != nil {
			return fmt.Errorf("write the bounds %x: %w", c.key, err)
		}

		c.segment = c.segment[:0]
		for block, bounds := range g {
			c.segment = appendEntry(c.segment, uint32(block), bounds)
		}
		if len(c.segment) == 0 {
			c.batch.Delete(c.key)
		} else {
			c.batch.Set(c.key, c.segment)
		}
	}
	return nil
}

// Unconverted returns the next block that an earlier release has left without columns; false: there is none.
func (w *Writer) Unconverted() (c entity.CollectionID, block uint32, ok bool) {
	for id, stored := range w.status.unconverted {
		// The block with the lowest number comes first, so small collections do not wait for large ones.
		if !ok || stored < block || stored == block && id < c {
			c, block, ok = id, stored, true
		}
	}
	return c, block, ok
}

// Conversion has the items of one block, as a view has them.
type Conversion struct {
	place
	sum   state.Sum // see sumOf
	last  bool      // no later block has items
	items []numberedItem
}

type numberedItem struct {
	number uint32
	id     string
	item   entity.Item
}

// ReadConversion reads the items of a block. It does not need the Writer, so writes can go on. Errors: those of the store.
func ReadConversion(view *state.View, c entity.CollectionID, block uint32) (*Conversion, error) {
	x := &Conversion{place: place{c, block}}
	if d := view.Position().Digest; d.Version == entity.DigestVersion {
		x.sum = sumOf(d)
	}
	err := eachItem(view, c, block, func(uint32) bool { return true }, func(number uint32, id string, item *entity.Item) {
		item.Attrs = bytes.Clone(item.Attrs)
		x.items = append(x.items, numberedItem{number, id, *item})
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(x.items, func(a, b numberedItem) int { return cmp.Compare(a.number, b.number) })

	_, upper := entity.NumberBounds(c)
	later := view.Iter(append(entity.AppendNumberKey(nil, c, block*BlockItems+BlockItems-1), 0), upper)
	x.last = !later.First()
	return x, later.Close()
}

// Current reports whether no item has changed between the view of x and a state with the digest d.
func (x *Conversion) Current(d state.Digest) bool { return x.sum == sumOf(d) }

// Convert records the items of x as new ones. REQUIRES: Unconverted returns its block, and x is current.
func (w *Writer) Convert(x *Conversion) {
	stored := x.block + 1
	if x.last {
		stored = AllBlocks
	}
	w.status.convert(x.collection, stored)
	w.moved = true

	for i := range x.items {
		w.Change(x.collection, x.items[i].number, x.items[i].id, nil, &x.items[i].item)
	}
}

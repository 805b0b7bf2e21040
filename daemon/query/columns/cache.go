package columns

import (
	"bytes"
	"iter"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// entryBytes is about the memory of an entry besides its content.
	entryBytes = 384
	// prefixBytes is the length of the table and the collection, with which all keys that the caches follow begin.
	prefixBytes = 1 + 4
)

// cache holds the blocks and the summaries of one store.
type cache struct {
	// account guards the rest, and all that it refers to. Commits need it, so it is never held while the store is read.
	account  *memory.Account
	revision uint64 // of the last commit
	columns  map[columnKey]*cachedColumn

	// A commit finds the only tracker that a write can concern by the beginning of its key, however many there are. See trackersOf.
	tableTrackers, boundsTrackers map[string]*tracker
}

type columnKey struct {
	collection entity.CollectionID
	column     column.ID
}

// cachedColumn has what readers have loaded of a column or computed from it, and when each of its blocks has changed.
type cachedColumn struct {
	entry      memory.Entry
	since      uint64 // all commits after this revision were noted; never: it was dropped
	blocks     []cachedBlock
	selections map[string]*selection    // by condition
	parts      map[uint32]*derivedPart  // by partKey.index
	ordinals   *ordinals                // nil: no facet has been counted
	places     map[string]*cachedPlaces // by spelling
}

type cachedBlock struct {
	changed uint64 // the revision of the last commit that has written the block; 0: there was none
	loaded  *loadedBlock
}

type loadedBlock struct {
	entry memory.Entry
	block *column.Block
}

// selection has, by block, the items for which a condition holds. A nil element is not known.
type selection struct {
	entry   memory.Entry
	results []*result
	known   int
}

// result is what a condition selects in a block of the view with a revision. It does not change.
//
// Neither a result nor a derivedPart serves an earlier view. They lack the items that were deleted meanwhile, which no write to their
// columns shows.
type result struct {
	revision uint64
	items    column.Bits
}

const resultBytes = 144

func newCache(account *memory.Account, revision uint64) *cache {
	return &cache{
		account: account, revision: revision, columns: map[columnKey]*cachedColumn{},
		tableTrackers: map[string]*tracker{}, boundsTrackers: map[string]*tracker{},
	}
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.account.Lock()
	defer c.account.Unlock()
	c.revision = revision

	var noted []*tracker
	for w := range writes {
		if w.Op == state.OpDeleteRange {
			c.dropWithin(w)
		} else if k, ok := column.ParseBlockKey(w.Key); ok {
			c.columns[columnKey{k.Collection, k.Column}].note(k.Block, revision)
		} else if len(w.Key) >= prefixBytes {
			noted = c.noteEdit(w, noted)
		}
	}
	for _, t := range noted {
		t.resize()
	}
}

// dropWithin drops what depends on the keys in a deleted range.
func (c *cache) dropWithin(w state.Write) {
	if part, _, _ := entity.ParseIndexKey(w.Key); part == entity.PartOlder && bytes.HasPrefix(w.Value, w.Key[:prefixBytes]) {
		return // A merge of postings deletes many such ranges.
	}

	dropTrackersWithin(c.tableTrackers, w)
	if !w.DeletesWithin(entity.AllColumnBounds()) {
		return
	}

	dropTrackersWithin(c.boundsTrackers, w)
	for key, x := range c.columns {
		first := entity.AppendColumnBlocksPrefix(nil, key.collection)
		if w.DeletesWithin(first, append(first, 0xff)) {
			x.entry.Drop()
		}
	}
}

// column returns the cachedColumn with a key, and begins one if there is none. It has at least so many blocks.
func (c *cache) column(key columnKey, blocks uint32) *cachedColumn {
	c.account.Lock()
	defer c.account.Unlock()
	x := c.columns[key]
	if x == nil {
		x = &cachedColumn{since: c.revision}
		x.entry = c.account.NewEntry(func() {
			delete(c.columns, key)
			x.dropContent()
		})
		c.columns[key] = x
	}
	x.reach(blocks)
	x.entry.Touch()
	return x
}

// reach makes room for so many blocks. REQUIRES: account held.
func (x *cachedColumn) reach(blocks uint32) {
	if missing := int(blocks) - len(x.blocks); missing > 0 {
		x.blocks = append(x.blocks, make([]cachedBlock, missing)...)
		x.entry.Resize(int64(entryBytes + 16*cap(x.blocks)))
	}
}

func (x *cachedColumn) dropContent() {
	x.since = never
	for _, b := range x.blocks {
		if b.loaded != nil {
			b.loaded.entry.Drop()
		}
	}
	for _, s := range x.selections {
		s.entry.Drop()
	}
	for _, p := range x.parts {
		p.entry.Drop()
	}
	for _, p := range x.places {
		p.entry.Drop()
	}
	if x.ordinals != nil {
		x.ordinals.entry.Drop()
	}
}

// note records that a commit writes a block of x, which may be nil. REQUIRES: account held.
func (x *cachedColumn) note(block uint32, revision uint64) {
	if x == nil {
		return
	}
	x.reach(block + 1)
	x.blocks[block].changed = revision
	if loaded := x.blocks[block].loaded; loaded != nil {
		loaded.entry.Drop()
	}
}

// current reports whether a block is now as it was at a revision. REQUIRES: account held.
func (x *cachedColumn) current(block uint32, revision uint64) bool {
	return max(x.since, x.blocks[block].changed) <= revision
}

// block returns a block of x as the view with a revision has it; nil: it is not in memory.
func (c *cache) block(x *cachedColumn, block uint32, revision uint64) *column.Block {
	c.account.Lock()
	defer c.account.Unlock()
	loaded := x.blocks[block].loaded
	if loaded == nil || !x.current(block, revision) {
		return nil
	}
	loaded.entry.Touch()
	return loaded.block
}

// blocks is block for the first so many blocks at once.
func (c *cache) blocks(x *cachedColumn, count uint32, revision uint64) []*column.Block {
	all := make([]*column.Block, count)
	c.account.Lock()
	defer c.account.Unlock()
	for block := range count {
		if loaded := x.blocks[block].loaded; loaded != nil && x.current(block, revision) {
			loaded.entry.Touch()
			all[block] = loaded.block
		}
	}
	return all
}

// keepBlock offers a block from the view with a revision to later readers.
func (c *cache) keepBlock(x *cachedColumn, block uint32, revision uint64, b *column.Block) {
	c.account.Lock()
	defer c.account.Unlock()
	if !x.current(block, revision) || x.blocks[block].loaded != nil {
		return
	}
	loaded := &loadedBlock{entry: c.account.NewEntry(func() { x.blocks[block].loaded = nil }), block: b}
	x.blocks[block].loaded = loaded
	x.entry.Touch() // Otherwise a long pass would evict its own column.
	loaded.entry.Resize(int64(entryBytes + b.Bytes()))
}

// inputs are the columns from which the result of a condition follows. It is kept in the column own.
type inputs struct {
	own, spilled *cachedColumn
	others       []*cachedColumn // of a group
}

// current reports whether a block of all columns is now as it was at a revision. REQUIRES: account held.
func (in inputs) current(block uint32, revision uint64) bool {
	for _, x := range in.others {
		if !x.current(block, revision) {
			return false
		}
	}
	return in.own.current(block, revision) && in.spilled.current(block, revision)
}

// recall calls do with each of blocks for which the result of a condition is known, and returns the others.
func (c *cache) recall(in inputs, condition string, blocks []uint32, revision uint64, do func(uint32, *column.Bits)) []uint32 {
	c.account.Lock()
	defer c.account.Unlock()
	s := in.own.selections[condition]
	if s == nil {
		return blocks
	}

	s.entry.Touch()
	return slices.DeleteFunc(blocks, func(block uint32) bool {
		if int(block) >= len(s.results) {
			return false
		}
		r := s.results[block]
		known := r != nil && r.revision <= revision && in.current(block, r.revision)
		if known {
			do(block, &r.items)
		}
		return known
	})
}

// remember offers the results of a condition for the first of blocks to later readers.
func (c *cache) remember(in inputs, condition string, blocks []uint32, results []*result) {
	c.account.Lock()
	defer c.account.Unlock()
	x := in.own
	if len(results) == 0 || x.since == never {
		return
	}
	if x.selections == nil {
		x.selections = map[string]*selection{}
	}
	s := x.selections[condition]
	if s == nil {
		s = &selection{entry: c.account.NewEntry(func() { delete(x.selections, condition) })}
		x.selections[condition] = s
	}

	s.results = append(s.results, make([]*result, len(x.blocks)-len(s.results))...)
	for i, r := range results {
		if !in.current(blocks[i], r.revision) {
			continue
		}
		if s.results[blocks[i]] == nil {
			s.known++
		}
		s.results[blocks[i]] = r
	}
	s.entry.Resize(int64(entryBytes + len(condition) + 8*cap(s.results) + resultBytes*s.known))
}

// derivedPart has the values of some items in a part of a block. It is valid in the view with its revision, and in later ones in
// which these items have the same stamp. So commits need not concern themselves with it. It does not change.
type derivedPart struct {
	entry memory.Entry
	partKey
	revision uint64
	values   *column.Block
}

// partKey identifies the content of a derivedPart within its column.
type partKey struct {
	index uint32 // block * column.BlockParts + part
	items uint64 // their word of column.Bits
	stamp uint64 // see column.Stamp
}

// part returns the values of a part of x for the view with a revision; nil: they are not in memory.
func (c *cache) part(x *cachedColumn, k partKey, revision uint64) *column.Block {
	c.account.Lock()
	defer c.account.Unlock()
	p := x.parts[k.index]
	if p == nil || p.partKey != k || p.revision > revision {
		return nil
	}
	p.entry.Touch()
	return p.values
}

// keepPart offers the values of a part of x from the view with a revision to later readers.
func (c *cache) keepPart(x *cachedColumn, k partKey, revision uint64, values *column.Block) {
	c.account.Lock()
	defer c.account.Unlock()
	if x.since == never {
		return
	}
	if former := x.parts[k.index]; former != nil {
		former.entry.Drop()
	}
	if x.parts == nil {
		x.parts = map[uint32]*derivedPart{}
	}

	p := &derivedPart{entry: c.account.NewEntry(func() { delete(x.parts, k.index) }), partKey: k, revision: revision, values: values}
	x.parts[k.index] = p
	x.entry.Touch() // Otherwise a long pass would evict its own column.
	p.entry.Resize(int64(entryBytes + values.Bytes()))
}

package columns

import (
	"bytes"
	"iter"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// entryBytes is the approximate memory overhead of a cache entry.
	entryBytes = 384
	// prefixBytes is the length of the table and collection prefix of every key that the caches track.
	prefixBytes = 1 + 4
)

// cache holds the blocks and the summaries of one store.
type cache struct {
	// account guards the other fields and everything they refer to. Commits need it, so it is never held
	// while reading the store.
	account  *memory.Account
	revision uint64 // revision of the last commit
	columns  map[columnKey]*cachedColumn

	// Trackers are keyed by key prefix, so a commit finds the one that a write affects in constant time. See
	// trackersOf.
	tableTrackers, boundsTrackers map[string]*tracker
}

type columnKey struct {
	collection entity.CollectionID
	column     column.ID
}

// cachedColumn holds the data that readers have loaded or computed from a column, and tracks when each block
// last changed.
type cachedColumn struct {
	entry      memory.Entry
	since      uint64 // all commits after this revision are tracked; never once dropped
	blocks     []cachedBlock
	selections map[string]*selection    // by condition
	parts      map[uint32]*derivedPart  // by partKey.index
	ordinals   *ordinals                // nil until a facet is counted
	places     map[string]*cachedPlaces // by spelling
	watchers   []*cachedPlaces          // the locations that depend on this column
}

type cachedBlock struct {
	changed uint64 // revision of the last commit that wrote the block, or 0
	loaded  *loadedBlock
}

type loadedBlock struct {
	entry memory.Entry
	block *column.Block
}

// selection caches the items that match a condition, by block. A nil result has not been computed.
type selection struct {
	entry   memory.Entry
	results []*result
	known   int
}

// result holds the items that a condition selects in one block at a revision. It is immutable.
//
// Neither a result nor a derivedPart can be used by an older view. They omit items that were deleted in
// between, and a deletion does not write to their columns.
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
			c.columns[columnKey{k.Collection, k.Column}].note(k.Block, revision, w)
		} else if len(w.Key) >= prefixBytes {
			noted = c.noteEdit(w, noted)
		}
	}
	for _, t := range noted {
		t.resize()
	}
}

// dropWithin drops the entries that depend on keys in a deleted range.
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

// column returns the cachedColumn for key, creating it if necessary and growing it to at least the given
// number of blocks.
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

// reach grows x to at least the given number of blocks. REQUIRES: account held.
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

// note records that w writes a block of x, which may be nil. REQUIRES: account held.
func (x *cachedColumn) note(block uint32, revision uint64, w state.Write) {
	if x == nil {
		return
	}
	x.reach(block + 1)
	x.blocks[block].changed = revision
	if loaded := x.blocks[block].loaded; loaded != nil {
		loaded.entry.Drop()
	}
	for _, places := range x.watchers {
		places.note(block, w)
	}
}

// current reports whether block is unchanged since revision. REQUIRES: account held.
func (x *cachedColumn) current(block uint32, revision uint64) bool {
	return max(x.since, x.blocks[block].changed) <= revision
}

// block returns a block of x as of revision, or nil if it is not cached.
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

// blocks is like block, but returns the first count blocks at once.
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

// keepBlock caches b, which was read at revision, if it is still current.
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

// inputs are the columns that a condition's result depends on. The result is cached in own.
type inputs struct {
	own, spilled *cachedColumn
	others       []*cachedColumn // the other columns of a group
}

// all returns every input column.
func (in inputs) all() []*cachedColumn {
	return append([]*cachedColumn{in.own, in.spilled}, in.others...)
}

// current reports whether block is unchanged since revision in all input columns. REQUIRES: account held.
func (in inputs) current(block uint32, revision uint64) bool {
	for _, x := range in.others {
		if !x.current(block, revision) {
			return false
		}
	}
	return in.own.current(block, revision) && in.spilled.current(block, revision)
}

// recall calls do for each of blocks that has a cached result for condition, and returns the remaining
// blocks.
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

// remember caches the results of condition for the first len(results) blocks.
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

// derivedPart holds the values of some items in one part of a block. It is valid at its revision, and at
// later revisions in which those items have the same stamp, so commits do not need to invalidate it. It is
// immutable.
type derivedPart struct {
	entry memory.Entry
	partKey
	revision uint64
	values   *column.Block
}

// partKey identifies the content of a derivedPart within its column.
type partKey struct {
	index uint32 // block * column.BlockParts + part
	items uint64 // the part's word of column.Bits
	stamp uint64 // see column.Stamp
}

// part returns the values of part k as of revision, or nil if they are not cached.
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

// keepPart caches the values of part k, which were read at revision.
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

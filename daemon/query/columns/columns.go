// Package columns gives searches and feeds columnar access to items by item number, consistent with their
// view. Results never depend on what is cached, so less memory only makes reads slower.
//
//   - Ids and attribute values are stored by package index/column. Their blocks are cached and evicted
//     individually (attribute.go), as are the results of filter conditions (condition.go), including
//     conditions on array elements (element.go).
//   - Values missing from a block are derived from the items and cached in smaller parts (derived.go).
//   - Locations are parsed from attribute values and cached by block (places.go).
//   - Block bounds, the sets of existing and pending items (sets.go) and the most popular items (top.go) are
//     small summaries. They are read once and then updated incrementally from commits (tracker.go).
//   - Masses (decayed signal totals) change with every signal, so they are stored only in rows. A background
//     scan loads them into memory, and commits keep them current (signals.go). Until then they are read from
//     the rows. Only trends wait for the scan (trends.go).
//   - Recently read item, embedding and collection records are cached too (records.go).
//
// A deleted item may still have values in an attribute column, so readers start from a set of items that
// exist.
//
// An item without a number, which an older binary created, is not in any column and counts as not yet
// indexed.
package columns

import (
	"fmt"
	"math"
	"sync"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// Columns reads the columns of one collection in one view. It is owned by the view's goroutine.
//
// Its methods are called in inner loops and do not return errors. After a store error they return empty
// results, and Err and Close report the error.
type Columns struct {
	Scores Scores

	view   *state.View
	schema *entity.Collection
	cache  *cache
	index  entity.Index
	err    error

	stored      uint32 // see column.Status
	storedKnown bool

	attributes map[column.ID]*Attribute // columns used so far
	sets       []*text.Set              // see NewSet

	held, charged int // bytes, see Hold

	lastLookup uint32 // the block of the last id that was looked up in the store, plus 1
	key        []byte // scratch

	records *state.Iter // nil until Record has a cache miss
}

// Open returns the columns of a collection, which must be closed before the view. It reads only the collection's entity.Index.
func Open(view *state.View, schema *entity.Collection) *Columns {
	c := &Columns{view: view, schema: schema, attributes: map[column.ID]*Attribute{}}
	c.Scores.columns = c
	var err error
	c.cache, err = state.CacheOf(view, memory.Columns, newCache)
	if c.fail(err) {
		return c
	}

	record, ok, err := Get(view, entity.IndexKey(schema.ID))
	if ok && err == nil {
		c.index, err = entity.DecodeIndex(record)
	}
	c.fail(err)
	return c
}

// Close releases all sets. If a read failed, its error replaces *err, because any later result or error may
// be a consequence of it.
func (c *Columns) Close(err *error) {
	for _, set := range c.sets {
		idleSets.Put(set)
	}
	c.sets = nil
	if c.records != nil {
		c.fail(c.records.Close())
	}

	c.view.Turn().Release(c.charged)
	c.charged = 0
	if c.err != nil {
		*err = c.err
	}
}

// Err returns the first read error. It also counts a step against the view's budget.Turn, so long loops
// should call it.
func (c *Columns) Err() error {
	if c.err == nil {
		c.fail(c.view.Err())
	}
	return c.err
}

// fail keeps err, which may be nil, and reports whether any read has failed.
func (c *Columns) fail(err error) bool {
	if err != nil && c.err == nil {
		c.err = fmt.Errorf("read the columns of collection %q: %w", c.schema.Name, err)
	}
	return c.err != nil
}

// unchargedBytes is the working memory that a reader may use without charging its budget. Blocks of ordinary
// attributes need far less.
const unchargedBytes = 1 << 20

// Hold adds bytes, which may be negative, to the reader's memory usage. Peak usage is charged to the reader's
// budget.Turn until Close. The read fails if it exceeds the budget.
func (c *Columns) Hold(bytes int) {
	c.held += bytes
	if c.err != nil || c.held <= unchargedBytes+c.charged {
		return
	}
	more := c.held - c.charged
	if !c.fail(c.view.Turn().Hold(more)) {
		c.charged += more
	}
}

// Index returns the state of the collection's index.
func (c *Columns) Index() entity.Index { return c.index }

// Items returns the approximate number of numbered items.
func (c *Columns) Items() int { return int(c.index.Items) + int(c.index.Pending) }

// Numbered reports whether every item is sure to have a number.
func (c *Columns) Numbered() bool { return c.index.Next != 0 && c.index.Left == 0 }

// Blocks returns the number of blocks in a column or set.
func (c *Columns) Blocks() uint32 { return c.index.Next/column.BlockItems + 1 }

// Converted reports whether all blocks are stored. The others are derived from the items for each reader.
func (c *Columns) Converted() bool { return c.storedBlocks() == column.AllBlocks }

func (c *Columns) storedBlocks() uint32 {
	if !c.storedKnown {
		record, _, err := Get(c.view, entity.ColumnStatusKey())
		c.fail(err)
		status, err := column.DecodeStatus(record, c.view.Position().Digest)
		c.fail(err)
		c.stored = status.Stored(c.schema.ID)
		c.storedKnown = true
	}
	return c.stored
}

// isStored reports whether block has been converted.
func (c *Columns) isStored(block uint32) bool { return block < c.storedBlocks() }

// idleSets pools the sets of closed Columns to reduce garbage: a set of ten million items takes a megabyte.
var idleSets = sync.Pool{New: func() any { return new(text.Set) }}

const blockWords = len(column.Bits{})

// NewSet returns an empty item set that is valid until Close. Its capacity is a whole number of blocks.
func (c *Columns) NewSet() text.Set {
	set := idleSets.Get().(*text.Set)
	c.sets = append(c.sets, set)

	words := int(c.Blocks()) * blockWords
	if cap(*set) < words {
		*set = make(text.Set, words, words+words/8) // Leave space for the collection to grow.
	} else {
		clear((*set)[:words])
	}
	return (*set)[:c.index.Next/64+1]
}

// BitsOf returns one block's bits in set, which must come from NewSet. The result aliases set.
func BitsOf(set text.Set, block uint32) *column.Bits {
	first := int(block) * blockWords
	return (*column.Bits)(set[first : first+blockWords])
}

// idBytes is the approximate memory per item in the id column.
const idBytes = 40

// ID returns the id of item n, or "" if there is no such item.
//
// Loading a block of ids pays off only if it is reused, so in a large collection ids are looked up
// individually unless access is sequential.
func (c *Columns) ID(n uint32) string {
	if c.err != nil {
		return ""
	}

	ids, block := c.IDs(), n/column.BlockItems
	allFit := c.err == nil && int64(c.index.Next)*idBytes <= c.cache.account.Share()/8
	inOrder := ids.held.index == block+1 || c.lastLookup == block+1
	if (allFit || inOrder) && block < c.storedBlocks() {
		b := ids.BlockOf(n)
		for _, code := range b.Codes(n % column.BlockItems) {
			quoted := b.Value(code)
			return entity.Unescaped(quoted[1 : len(quoted)-1])
		}
		return ""
	}

	c.lastLookup = block + 1
	c.key = entity.AppendNumberKey(c.key[:0], c.schema.ID, n)
	id, _, err := Get(c.view, c.key)
	c.fail(err)
	return string(id)
}

// never is a revision that no view reaches.
const never = math.MaxUint64

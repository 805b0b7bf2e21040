// Package columns gives searches and feeds what they need of many items by item number, exactly as their view has it. No read depends
// on what is in memory, so less memory only makes reads slower.
//
//   - Ids and the values of attributes are stored by package filter/column. Their blocks are cached and evicted one by one (attribute.go),
//     and so is what a condition selects in them (condition.go), also one on the elements of an array (element.go).
//   - The values that a block lacks are derived from the items, and cached in smaller parts (derived.go).
//   - The places of items are parsed from their values, and cached by block (places.go).
//   - The bounds of blocks, the sets of existing and of pending items (sets.go), and the most popular items (top.go) are small summaries.
//     They are read once, and then follow the commits (tracker.go).
//   - Masses change with every signal, so they are stored only in the rows. One scan copies them into memory in the background, and
//     commits keep them current (signals.go). Until then they are read from the rows. Only trends wait for that scan (trends.go).
//   - The records of the items, embeddings and collections that were read last are cached too (records.go).
//
// A deleted item may still have values in the column of an attribute, so readers begin with a set of items that exist.
//
// An item without a number is in no column. An older binary has created it, and it counts as not indexed yet.
//
// Callers: query.
package columns

import (
	"fmt"
	"math"
	"sync"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/text"
)

// Columns are the columns of one collection in one view. They are owned by the goroutine of the view.
//
// Their methods are called in inner loops, and return no errors. After an error of the store they return empty results, and Err and
// Close report it.
type Columns struct {
	Scores Scores

	view   *state.View
	schema *entity.Collection
	cache  *cache
	index  entity.Index
	err    error

	stored, current uint32 // see column.Status
	storedKnown     bool

	attributes map[column.ID]*Attribute // those used so far
	sets       []*text.Set              // see NewSet

	held, charged int // bytes, see Hold

	lastLookup uint32 // the block of the last id that was looked up in the store, plus 1
	key        []byte // scratch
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

// Close ends the use of the sets. If a read has failed, it replaces *err, because any later result or error may follow from that.
func (c *Columns) Close(err *error) {
	for _, set := range c.sets {
		idleSets.Put(set)
	}
	c.sets = nil
	c.view.Turn().Release(c.charged)
	c.charged = 0
	if c.err != nil {
		*err = c.err
	}
}

// Err returns the first error of a read. It is a step of the view's turn, so long loops call it.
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

// unchargedBytes is the working memory that a reader has without asking its budget. The blocks of ordinary attributes need far less.
const unchargedBytes = 1 << 20

// Hold records that the reader keeps so many bytes more in memory, or fewer if the number is negative. The most that it has kept at once
// is charged to its turn until Close. If the budget refuses that, the read fails.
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

// Items returns about how many items have a number.
func (c *Columns) Items() int { return int(c.index.Items) + int(c.index.Pending) }

// Numbered reports whether every item is sure to have a number.
func (c *Columns) Numbered() bool { return c.index.Next != 0 && c.index.Left == 0 }

// Blocks returns the number of blocks that a column or a set has.
func (c *Columns) Blocks() uint32 { return c.index.Next/column.BlockItems + 1 }

// Converted reports whether all blocks are stored. The others are derived from the items for each reader.
func (c *Columns) Converted() bool { return c.storedBlocks() == column.AllBlocks }

func (c *Columns) storedBlocks() uint32 {
	if !c.storedKnown {
		record, _, err := Get(c.view, entity.ColumnStatusKey())
		c.fail(err)
		status, err := column.DecodeStatus(record, c.view.Position().Digest)
		c.fail(err)
		c.stored, c.current = status.Stored(c.schema.ID), status.Current(c.schema.ID)
		c.storedKnown = true
	}
	return c.stored
}

// isCurrent reports whether a block is stored as this release writes it.
func (c *Columns) isCurrent(block uint32) bool { return block < c.storedBlocks() && block < c.current }

// idleSets has the sets of closed Columns. A set of ten million items takes a megabyte, which the collector would otherwise pay for.
var idleSets = sync.Pool{New: func() any { return new(text.Set) }}

const blockWords = len(column.Bits{})

// NewSet returns an empty set of items that is valid until Close. Its capacity has whole blocks.
func (c *Columns) NewSet() text.Set {
	set := idleSets.Get().(*text.Set)
	c.sets = append(c.sets, set)

	words := int(c.Blocks()) * blockWords
	if cap(*set) < words {
		*set = make(text.Set, words, words+words/8) // It then still fits when the collection has grown.
	} else {
		clear((*set)[:words])
	}
	return (*set)[:c.index.Next/64+1]
}

// BitsOf returns the part of a set of NewSet that is in a block. Changing it changes the set.
func BitsOf(set text.Set, block uint32) *column.Bits {
	first := int(block) * blockWords
	return (*column.Bits)(set[first : first+blockWords])
}

// idBytes is about the memory that an item takes in the column of ids.
const idBytes = 40

// ID returns the id of item n; empty: there is no such item.
//
// A block of ids pays off if it is used again. So the ids of a large collection are looked up one by one, unless neighbours are needed.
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

// never is the revision of something that is in no view.
const never = math.MaxUint64

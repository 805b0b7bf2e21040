// Package corpus gives the stages of a search or feed access to one collection in one view: its items, their
// columns, and the part of the search index that the request may see.
//
// It holds no intermediate results, so stages cannot affect each other through it. Everything in it is owned
// by the view's goroutine.
package corpus

import (
	"fmt"
	"iter"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
)

// Corpus provides a collection's items, columns and postings.
type Corpus struct {
	Items
	Columns *columns.Columns

	// These are nil until they are used, which a plain feed never does.
	postings *postings.Cached
	analyzer *text.Analyzer
}

// Open returns the corpus of a collection whose items are stored in view. It must be closed before the view.
func Open(view *state.View, schema *entity.Collection) *Corpus {
	return &Corpus{Items: Items{View: view, Schema: schema}, Columns: columns.Open(view, schema)}
}

// Close releases all sets and the analyzer. If a column read failed, its error replaces *err.
func (c *Corpus) Close(err *error) {
	c.Columns.Close(err)
	if c.analyzer != nil {
		c.analyzer.Release()
		c.analyzer = nil
	}
}

// NewSet returns an empty set of items that is valid until Close.
func (c *Corpus) NewSet() text.Set { return c.Columns.NewSet() }

// CopySet returns a copy of items.
func (c *Corpus) CopySet(items text.Set) text.Set {
	set := c.NewSet()
	copy(set, items)
	return set
}

// Blocks iterates over the non-empty blocks of set, which must come from NewSet.
func (c *Corpus) Blocks(set text.Set) iter.Seq2[uint32, *column.Bits] {
	return func(yield func(uint32, *column.Bits) bool) {
		for block := range c.Columns.Blocks() {
			if items := columns.BitsOf(set, block); *items != (column.Bits{}) && !yield(block, items) {
				return
			}
		}
	}
}

// checkedPending is the maximum number of pending items whose changes Unindexed inspects. More than that
// indicates a bulk load, which adds new words anyway.
const checkedPending = 200_000

// Unindexed returns the approximate number of items that are unindexed or were indexed with previous
// settings. It returns 0 if that cannot affect results: an item whose text is unchanged is found and scored
// as before, and its columns already hold the new values.
func (c *Corpus) Unindexed() uint64 {
	stored := c.Columns.Index()
	if stored.Left == 0 && stored.Pending <= checkedPending && !c.Columns.AnyOutdated(column.Words) {
		return 0
	}
	return stored.Unindexed()
}

// AllPostings returns the postings of all items, regardless of the request's scope.
func (c *Corpus) AllPostings() (_ *postings.Cached, err error) {
	if c.postings == nil {
		c.postings, err = postings.NewCached(c.View, c.Schema.ID)
	}
	return c.postings, err
}

// Analyzer returns the analyzer of the collection, which is valid until Close.
func (c *Corpus) Analyzer() *text.Analyzer {
	if c.analyzer == nil {
		c.analyzer = text.BorrowAnalyzer(c.Schema.Searched().Language, c.Schema.Analysis)
	}
	return c.analyzer
}

// Attrs returns the attributes of the item with the given number, or nil if it was deleted. The caller must
// not modify them.
func (c *Corpus) Attrs(number uint32) ([]byte, error) {
	_, item, _, err := c.ItemAt(number)
	return item.Attrs, err
}

// Item is like Items.Item, but is faster for a request that reads many uncached items.
func (c *Corpus) Item(id string) (_ entity.Item, exists bool, _ error) {
	var key [keyBytes]byte
	record, _, err := c.Columns.Record(entity.AppendItemKey(key[:0], c.Schema.ID, id))
	if err != nil {
		return entity.Item{}, false, err
	}
	return decodeItem(id, record)
}

// ItemAt is like Item, but looks up the item by number and also returns its id.
func (c *Corpus) ItemAt(number uint32) (id string, _ entity.Item, exists bool, _ error) {
	id, record, err := c.Columns.Item(number)
	if err != nil {
		return id, entity.Item{}, false, err
	}

	item, exists, err := decodeItem(id, record)
	return id, item, exists, err
}

// Numbered returns a new set of the items with the given ids, skipping any that do not exist or have no
// number.
func (c *Corpus) Numbered(ids []string) (text.Set, error) {
	items := c.NewSet()
	var row entity.Row
	for _, id := range ids {
		found, err := c.FindRow(id, &row)
		if err != nil {
			return nil, err
		}
		if found && row.Number != 0 {
			items.Add(row.Number)
		}
	}
	return items, nil
}

// Terms returns the terms that an item is indexed under. They are valid until the next read from the view.
func (c *Corpus) Terms(number uint32) ([]text.Term, error) {
	record, _, err := c.View.Get(entity.AppendTermsKey(nil, c.Schema.ID, number))
	if err != nil {
		return nil, err
	}
	terms, err := text.DecodeTerms(nil, record)
	if err != nil {
		return nil, fmt.Errorf("terms of item number %d: %w", number, err)
	}
	return terms, nil
}

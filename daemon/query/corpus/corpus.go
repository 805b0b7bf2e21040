// Package corpus is one collection in one view, as the stages of a search or a feed read it: its items, their columns, and the part of
// its search index that the request may see.
//
// It has no results of a stage, so a stage can change nothing through it that another one depends on. All of it is owned by the goroutine
// of the view.
//
// Callers: query and its stages.
package corpus

import (
	"fmt"
	"iter"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// Corpus is the items of a collection with their columns and their postings.
type Corpus struct {
	Items
	Columns *columns.Columns

	// These are nil until they are used, which a plain feed never does.
	postings *postings.Cached
	analyzer *text.Analyzer
}

// Open returns the corpus of a collection whose items the view has. It must be closed before the view.
func Open(view *state.View, schema *entity.Collection) *Corpus {
	return &Corpus{Items: Items{View: view, Schema: schema}, Columns: columns.Open(view, schema)}
}

// Close ends the use of all sets, and of the analyzer. If a read of the columns has failed, it replaces *err.
func (c *Corpus) Close(err *error) {
	c.Columns.Close(err)
	if c.analyzer != nil {
		c.analyzer.Release()
		c.analyzer = nil
	}
}

// NewSet returns an empty set of items that is valid until Close.
func (c *Corpus) NewSet() text.Set { return c.Columns.NewSet() }

// CopySet returns a new set with the items of another one.
func (c *Corpus) CopySet(items text.Set) text.Set {
	set := c.NewSet()
	copy(set, items)
	return set
}

// Blocks iterates over the blocks of the columns in which a set of NewSet has items.
func (c *Corpus) Blocks(set text.Set) iter.Seq2[uint32, *column.Bits] {
	return func(yield func(uint32, *column.Bits) bool) {
		for block := range c.Columns.Blocks() {
			if items := columns.BitsOf(set, block); *items != (column.Bits{}) && !yield(block, items) {
				return
			}
		}
	}
}

// checkedPending is the most pending items of which Unindexed looks at the changes. More are a load, which brings new words anyway.
const checkedPending = 200_000

// Unindexed returns about how many items are not indexed yet, or with former settings. It is 0 if no result depends on that: an item
// whose words have stayed the same is found and scored as ever, and its columns have its new values.
func (c *Corpus) Unindexed() uint64 {
	stored := c.Columns.Index()
	if stored.Left == 0 && stored.Pending <= checkedPending && !c.Columns.AnyOutdated(column.Words) {
		return 0
	}
	return stored.Unindexed()
}

// AllPostings returns the postings of all items, whatever the scope of the request is. Errors: that of the view.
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

// Attrs returns the attributes of the item with a number; nil: it is deleted. The caller must not change them. Errors: those of the store.
func (c *Corpus) Attrs(number uint32) ([]byte, error) {
	_, item, _, err := c.ItemAt(number)
	return item.Attrs, err
}

// ItemAt is Item for the item with a number, and also returns its id.
func (c *Corpus) ItemAt(number uint32) (id string, _ entity.Item, exists bool, _ error) {
	id, record, err := c.Columns.Item(number)
	if err != nil || record == nil {
		return id, entity.Item{}, false, err
	}
	item, err := entity.DecodeItem(record)
	if err != nil {
		return id, entity.Item{}, false, fmt.Errorf("read item %q: %w", id, err)
	}
	return id, item, true, nil
}

// Numbered returns a new set of the items with these ids, as far as they exist and have numbers. Errors: those of the store.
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

// Terms returns the terms with which the index has an item. They are valid until the next read of the view. Errors: those of the store.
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

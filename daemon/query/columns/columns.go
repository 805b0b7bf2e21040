// Package columns holds what searches and feeds need of many items at once in arrays by item number: ids, masses, ranks and
// the values of attributes. The arrays are derived from the state, and are never in the log, the digest or a snapshot. A
// reader sees them exactly as its view has the items.
//
// An item without a number is in no column. An older binary has created it, and it counts as not indexed yet.
//
// Callers: query.
package columns

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// Columns are the columns of one collection in one view. They are owned by the goroutine of the view, and valid until it
// is closed.
type Columns struct {
	view       *state.View
	collection entity.CollectionID
	rows       *rows
	created    *created              // nil: not used yet
	attributes map[string]*Attribute // those used so far
}

// Of returns the columns of a collection. Errors: those of the store.
func Of(view *state.View, collection entity.CollectionID) (*Columns, error) {
	c := &Columns{view: view, collection: collection}
	var err error
	if c.rows, err = buildRows(c); err != nil {
		return nil, fmt.Errorf("read the columns: %w", err)
	}
	return c, nil
}

// Next returns the bound of the item numbers, as in entity.Index. Every set of this package has the size of text.NewSet(Next()).
func (c *Columns) Next() uint32 { return c.rows.next }

// Exists returns the numbers of all items, including those that are not indexed yet. The caller may change the set.
func (c *Columns) Exists() text.Set {
	set := text.NewSet(c.rows.next)
	copy(set, c.rows.exists)
	return set
}

// Has reports whether an item has the number n.
func (c *Columns) Has(n uint32) bool { return c.rows.exists.Has(n) }

// ID returns the id of item n; empty: there is no such item.
func (c *Columns) ID(n uint32) string { return c.rows.ids.get(n) }

// Mass returns entity.Row.Mass of item n; zero if there is no such item.
func (c *Columns) Mass(n uint32) entity.Mass { return c.rows.signals.get(n).mass }

// Rank returns entity.Row.Rank of item n; zero if there is no such item.
func (c *Columns) Rank(n uint32) entity.Mass { return c.rows.signals.get(n).rank }

// Created returns the index of the entry that created item n; 0 if there is no such item. Only the first call can fail,
// with an error of the store.
func (c *Columns) Created(n uint32) (uint64, error) {
	if c.created == nil {
		column, err := buildCreated(c)
		if err != nil {
			return 0, fmt.Errorf("read when the items were created: %w", err)
		}
		c.created = column
	}
	return c.created.indexes.get(n), nil
}

// Attribute returns the column of the values at a path, as filter.Values finds them. Errors: those of the store.
func (c *Columns) Attribute(path string) (*Attribute, error) {
	if a, ok := c.attributes[path]; ok {
		return a, nil
	}
	a, err := buildAttribute(c, path)
	if err != nil {
		return nil, fmt.Errorf("read the values of attribute %q: %w", path, err)
	}
	a.next = c.rows.next
	if c.attributes == nil {
		c.attributes = map[string]*Attribute{}
	}
	c.attributes[path] = a
	return a, nil
}

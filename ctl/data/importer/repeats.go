package importer

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// A request whose response was lost can reach the cluster after later requests. To make the result
// independent of request order, values that a later row overwrites are never sent.

// override is a row with a duplicate id.
type override struct {
	row      uint64
	replaces shape // the attributes whose final value in a merge comes from this row
}

// noteRepeat records that row, which has the given row number, is a duplicate of id.
func (c *Catalog) noteRepeat(id string, number uint64, row table.Row) {
	var replaced strings.Builder
	for _, f := range row.Fields {
		isMergedInto := f.JSON[0] == '{'
		if f.Name != c.mapping.idColumn() && !isMergedInto {
			replaced.WriteRune(c.runeOf(f.Name))
		}
	}
	latest := override{row: number, replaces: shape(replaced.String())}

	// Drop superseded overrides, so that an id keeps at most one per attribute however often it repeats.
	var kept []override
	for _, o := range c.overrides[id] {
		o.replaces = o.replaces.without(latest.replaces)
		if o.replaces != "" {
			kept = append(kept, o)
		}
	}
	c.overrides[id] = append(kept, latest)
}

// nextFinal is like nextItem, but skips items that a later row replaces. In a merge, it omits only the
// replaced attributes.
func (f *File) nextFinal() (table.Row, error) {
	for {
		row, err := f.nextItem()
		if err != nil {
			return row, err
		}

		later := f.laterRows(row)
		if len(later) == 0 || f.check(row) != nil { // Return an invalid row so that the caller reports it.
			return row, nil
		}
		if f.choices.Merge {
			return f.catalog.withoutReplaced(row, later), nil
		}
	}
}

// laterRows returns the overrides that follow the item that nextItem has just returned.
func (f *File) laterRows(row table.Row) []override {
	id := row.Field(f.idColumn())
	if f.catalog == nil || id == nil {
		return nil
	}

	later := f.catalog.overrides[string(id.Text)]
	for len(later) > 0 && later[0].row <= f.rows {
		later = later[1:]
	}
	return later
}

// withoutReplaced returns row without the attributes that later rows replace. Every row either sets or
// removes the --clear-empty attributes.
func (c *Catalog) withoutReplaced(row table.Row, later []override) table.Row {
	row.Fields = slices.DeleteFunc(slices.Clone(row.Fields), func(f table.Field) bool {
		replaces := func(o override) bool { return o.replaces.has(c.runes[f.Name]) }
		return slices.ContainsFunc(later, replaces) || slices.Contains(c.mapping.cleared, f.Name)
	})
	return row
}

package importer

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/importer/table"
)

// A request whose response was lost can reach the cluster after the requests that follow it. So the values that a later row replaces
// are not sent at all, and the order of the requests does not matter.

// override is a row that repeats an id.
type override struct {
	row      uint64
	replaces shape // the attributes that a merge takes from this row, and from no later one
}

// noteRepeat records that the row with a number repeats an id.
func (c *Catalog) noteRepeat(id string, number uint64, row table.Row) {
	var replaced strings.Builder
	for _, f := range row.Fields {
		isMergedInto := f.JSON[0] == '{'
		if f.Name != c.mapping.idColumn() && !isMergedInto {
			replaced.WriteRune(c.runeOf(f.Name))
		}
	}
	latest := override{row: number, replaces: shape(replaced.String())}

	// An id thus has at most one override for each attribute, however often it is repeated.
	var kept []override
	for _, o := range c.overrides[id] {
		o.replaces = o.replaces.without(latest.replaces)
		if o.replaces != "" {
			kept = append(kept, o)
		}
	}
	c.overrides[id] = append(kept, latest)
}

// nextFinal is nextItem without the items that a later row replaces. In a merge, it leaves out only the attributes that are replaced.
func (f *File) nextFinal() (table.Row, error) {
	for {
		row, err := f.nextItem()
		if err != nil {
			return row, err
		}

		later := f.laterRows(row)
		if len(later) == 0 || f.check(row) != nil { // The caller refuses a bad row.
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

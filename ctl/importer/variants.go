package importer

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/tidaldb/tidal/ctl/importer/table"
)

// variantsName is the attribute that holds an item's rows.
const variantsName = "variants"

// Follow makes Lines return one line for the rows of each item. c must be the catalog of another pass over the same file.
func (f *File) Follow(c *Catalog) { f.catalog = c }

// nextItem is next, but returns the rows of an item as one row.
func (f *File) nextItem() (table.Row, error) {
	for f.catalog != nil {
		if f.group != nil && f.rows >= f.groupEnd {
			row := f.catalog.fold(f.group)
			f.group = nil
			return row, nil
		}
		row, err := f.next()
		f.rows++
		if reason, ok := f.catalog.strays[f.rows]; ok && err == nil {
			err = refuseRow(row, "%s", reason)
		}
		if err == nil && f.group != nil {
			err = f.check(row)
		}
		end, begins := f.catalog.lastRow[f.rows]
		if err != nil {
			return row, err
		}
		if !begins && f.group == nil {
			return f.catalog.fold([]table.Row{row}), nil
		}
		f.group, f.groupEnd = append(f.group, row.Clone()), max(f.groupEnd, end)
	}
	return f.next()
}

// fold returns the first row with the first value of each column, so a column has one type in all items. If any item has variants, it
// adds the attribute variants, with an object for each row, so that one filter finds all items.
func (c *Catalog) fold(rows []table.Row) table.Row {
	item := rows[0]
	item.Fields = slices.Clone(item.Fields)
	for _, row := range rows[1:] {
		for _, f := range row.Fields {
			if item.Field(f.Name) == nil {
				item.Fields = append(item.Fields, f)
			}
		}
	}

	if variants := c.variantsOf(rows); len(variants) > 0 {
		item.Fields = append(item.Fields, table.Field{Name: variantsName, JSON: slices.Concat([]byte("["), bytes.Join(variants, []byte(",")), []byte("]"))})
	}
	for _, name := range c.mapping.cleared {
		if item.Field(name) == nil {
			item.Fields = append(item.Fields, table.Field{Name: name, JSON: []byte("null")})
		}
	}
	return item
}

// hasVariants reports whether an item with these attributes gets variants.
func (c *Catalog) hasVariants(given shape) bool {
	for name, varies := range c.varying {
		if varies && given.has(c.runes[name]) {
			return true
		}
	}
	return false
}

// variantsOf returns the objects in the attribute variants of the item with these rows.
func (c *Catalog) variantsOf(rows []table.Row) (objects [][]byte) {
	if id := rows[0].Field(c.mapping.idColumn()); id != nil && len(rows) == 1 {
		if stored, ok := c.merged[string(id.Text)]; ok {
			return c.mergeVariant(stored, rows[0])
		}
	}

	for _, row := range rows {
		if object := appendObject(nil, row, func(name string) bool { return c.varying[name] }); len(object) > len("{}") {
			objects = append(objects, object)
		}
	}
	return objects
}

// mergeVariant returns the only variant of a stored item after the merge of a row; none if the row does not concern it.
func (c *Catalog) mergeVariant(stored []byte, row table.Row) [][]byte {
	var variant map[string]json.RawMessage
	if json.Unmarshal(stored, &variant) != nil {
		return nil // A single row cannot update an item with several variants.
	}

	concerned := false
	for _, name := range c.mapping.cleared {
		concerned = concerned || variant[name] != nil
		delete(variant, name)
	}
	for _, f := range row.Fields {
		if variant[f.Name] != nil || c.varied[f.Name] {
			variant[f.Name], concerned = f.JSON, true
		}
	}
	if !concerned {
		return nil
	}
	object, _ := json.Marshal(variant) // Its values are valid.
	return [][]byte{object}
}

// KeepVariants makes the file's variants use the same attributes as the variants of earlier items. Call it
// before Compare.
func (c *Catalog) KeepVariants(earlier *Stock) {
	if c.kinds.Has(variantsName) {
		return
	}
	c.varied = earlier.varying
	for name := range earlier.varying {
		c.varying[name] = true
	}
}

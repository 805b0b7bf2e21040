package importer

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// variantsName is the attribute that holds an item's rows.
const variantsName = "variants"

// Follow makes Lines combine each item's rows into one line. c must come from an earlier pass over the same
// file.
func (f *File) Follow(c *Catalog) { f.catalog = c }

// nextItem is like next, but combines all of an item's rows into one.
func (f *File) nextItem() (table.Row, error) {
	for f.catalog != nil {
		if f.group != nil && f.rows >= f.groupEnd {
			row := f.catalog.fold(f.group)
			f.group = nil
			return row, nil
		}
		row, err := f.next()
		f.rows++
		if f.catalog.copies[f.rows] && err == nil {
			continue
		}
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

// fold combines an item's rows. Each attribute takes the first value in its column, so that it has the same
// type in every item. If any item has variants, fold also adds a variants attribute with one object per row.
// It does so even for single-row items, so that one filter works for all of them.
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

// addNamedVariantColumns makes every column with a name such as "Variant Compare At Price" a variant column, if the file has
// variants. Otherwise a sale on first variants alone would be missing from the variants attribute.
func (c *Catalog) addNamedVariantColumns() {
	if len(c.varying) == 0 {
		return
	}

	for name := range c.runes {
		if strings.HasPrefix(strings.ToLower(name), "variant ") && name != c.mapping.idColumn() {
			c.varying[name] = true
		}
	}
}

// hasVariants reports whether an item with the given attributes gets a variants attribute.
func (c *Catalog) hasVariants(given shape) bool {
	for name, varies := range c.varying {
		if varies && given.has(c.runes[name]) {
			return true
		}
	}
	return false
}

// variantsOf builds the elements of the variants attribute from an item's rows.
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

// mergeVariant merges row into stored, an existing item's only variant. It returns nil if row does not affect
// the variant.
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
	object, _ := json.Marshal(variant) // All values are valid JSON.
	return [][]byte{object}
}

// KeepVariants makes the file's variants use the same attributes as the variants of earlier items. Call it
// before Compare. It has no effect if a file without variants replaces the whole collection, since no filter on
// variants then needs to match.
func (c *Catalog) KeepVariants(earlier *Stock) {
	choices := &c.mapping.choices
	replacesAll := choices.Replace && choices.DeleteMissing && !choices.Merge
	if c.kinds.Has(variantsName) || replacesAll && c.Continued.Count == 0 {
		return
	}
	c.varied = earlier.varying
	for name := range earlier.varying {
		c.varying[name] = true
	}
}

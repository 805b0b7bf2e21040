package importer

import (
	"bytes"
	"slices"

	"github.com/tidaldb/tidal/ctl/importer/table"
)

// variantsName is the attribute that has the rows of an item whose rows differ.
const variantsName = "variants"

// Follow makes Lines return one line for the rows of each item. c must be the catalog of another pass over the same file.
func (f *File) Follow(c *Catalog) { f.catalog = c }

// nextItem is next, but returns the rows of an item as one row.
func (f *File) nextItem() (table.Row, error) {
	for f.catalog != nil {
		if f.group != nil && f.rows >= f.groupEnd {
			row := fold(f.group, f.idColumn())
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
		if err != nil || !begins && f.group == nil {
			return row, err
		}
		f.group, f.groupEnd = append(f.group, row.Clone()), max(f.groupEnd, end)
	}
	return f.next()
}

// fold returns the first row with the first value of each column. If a column has several values, it adds the attribute
// variants: an object for each row, with the columns that the later rows fill. So a column has one type in all items.
func fold(rows []table.Row, idColumn string) table.Row {
	item := rows[0]
	item.Fields = slices.Clone(item.Fields)
	later, differ := map[string]bool{}, false
	for _, row := range rows[1:] {
		for _, f := range row.Fields {
			later[f.Name] = f.Name != idColumn
			if first := item.Field(f.Name); first == nil {
				item.Fields = append(item.Fields, f)
			} else if later[f.Name] && !bytes.Equal(first.JSON, f.JSON) {
				differ = true
			}
		}
	}
	if !differ {
		return item
	}
	var objects [][]byte
	for _, row := range rows {
		if object := appendObject(nil, row, func(name string) bool { return later[name] }); len(object) > len("{}") {
			objects = append(objects, object)
		}
	}
	item.Fields = append(item.Fields, table.Field{Name: variantsName, JSON: slices.Concat([]byte("["), bytes.Join(objects, []byte(",")), []byte("]"))})
	return item
}

package importer

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// wooColumns holds the columns that link the products in a WooCommerce export. A product with variations has a row of its own,
// whose parent is empty. Unless it gets their parent, distinct=parent returns the product twice.
type wooColumns struct {
	id, kind, sku, parent table.Column
}

// wooColumnsOf returns nil if columns are not those of a WooCommerce export.
func wooColumnsOf(columns []table.Column) *wooColumns {
	var w wooColumns
	for name, column := range map[string]*table.Column{"id": &w.id, "type": &w.kind, "sku": &w.sku, "parent": &w.parent} {
		i := slices.IndexFunc(columns, func(c table.Column) bool { return bare(c.Name) == name })
		if i < 0 {
			return nil
		}
		*column = columns[i]
	}
	return &w
}

// isVariable reports whether row is a product with variations. w may be nil.
func (w *wooColumns) isVariable(row table.Row) bool {
	if w == nil {
		return false
	}
	kind := row.Field(w.kind.Name)
	return kind != nil && bytes.HasPrefix(kind.Text, []byte("variable"))
}

// withParent returns row with the parent that its variations have, if it is a variable product. w may be nil.
func (w *wooColumns) withParent(row table.Row) table.Row {
	if !w.isVariable(row) || row.Field(w.parent.Name) != nil {
		return row
	}

	// A variation refers to its product by SKU, or else by id.
	parent := table.Field{Name: w.parent.Name}
	switch sku, id := row.Field(w.sku.Name), row.Field(w.id.Name); {
	case sku != nil:
		parent.Text = sku.Text
	case id != nil:
		parent.Text = append([]byte("id:"), id.Text...)
	default:
		return row
	}

	parent.JSON = appendQuoted(nil, parent.Text)
	if w.parent.Type == table.Number && json.Valid(parent.Text) {
		parent.JSON = parent.Text
	}
	row.Fields = append(slices.Clip(row.Fields), parent)
	return row
}

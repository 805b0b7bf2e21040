package importer

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
)

// An empty cell says that an item has no such attribute. A missing column says nothing: the file could be a
// partial update, or a catalogue from which the attribute has been removed.

// hasColumn reports whether the file has a column or JSON field for an attribute, even an empty one.
func (c *Catalog) hasColumn(attribute string) bool {
	if m := c.mapping; !m.isAttribute(attribute) {
		return m.choices.KeepID != nil // The id column replaces such an attribute only on request.
	}
	return c.kinds.Has(attribute) || slices.Contains(c.mapping.present, attribute)
}

// noteLacking records the attributes of a replaced item for which the file has no column.
func (c *Comparison) noteLacking(values map[string]json.RawMessage) {
	for name, value := range values {
		// The import builds the variants from columns whose first values are attributes too.
		isBuilt := name == variantsName && c.file.hasVariantColumns(value)
		if !c.file.hasColumn(name) && !isBuilt {
			c.lacking[name] = true
		}
	}
}

// hasVariantColumns reports whether the file has a column for every attribute of the stored variants.
func (c *Catalog) hasVariantColumns(variants []byte) bool {
	names := variantNames(variants)
	for name := range names {
		if !c.hasColumn(name) {
			return false
		}
	}
	return len(names) > 0
}

// respelled returns the file's new attribute whose name differs from a stored one only in case and separators,
// or "".
func (c *Comparison) respelled(stored string) string {
	if c.file.hasColumn(stored) {
		return ""
	}

	for _, name := range c.file.kinds.names() {
		if bare(name) == bare(stored) && !c.stock.Has(name) {
			return name
		}
	}
	return ""
}

// Doubts describes the losses that the user has not asked for, each with the flag that decides it. text lists
// the columns that were passed to --text.
func (c *Comparison) Doubts(text []string) (doubts []string) {
	doubt := func(format string, args ...any) { doubts = append(doubts, fmt.Sprintf(format, args...)) }
	choices := &c.file.mapping.choices

	if c.outdated > 0 && choices.Repeats != RepeatsLast {
		doubt("the variants of %s would keep their old %s; give such an item a row for each variant, or pass --repeated-ids last to update only the item",
			words.Plural(c.outdated, "item"), quoted(slices.Sorted(maps.Keys(c.stale))))
	}
	if choices.Replace {
		return doubts
	}

	lacking := maps.Clone(c.lacking)
	for _, name := range c.stock.names() {
		if column := c.respelled(name); column != "" {
			doubt("the column %q would become a separate attribute from the collection's %q; %s, or pass --replace to accept that", column, name, spellingRemedy(column, name))
			delete(lacking, name)
		}
	}
	for _, name := range c.file.kinds.names() {
		isText := slices.ContainsFunc(text, func(column string) bool { return bare(column) == bare(name) })
		if remedy := c.typeRemedy(name); remedy != "" && !isText {
			doubt("the attribute %q would become text; pass %s to keep its type, or --text %s", name, remedy, words.Quote(name))
		}
	}

	if id := c.file.mapping.Columns[ID]; lacking[id] {
		doubt("existing items have an attribute %q, like the id column; pass --keep-id to keep it, or --keep-id=false to drop it", id)
		delete(lacking, id)
	}

	switch names := quoted(slices.Sorted(maps.Keys(lacking))); {
	case len(lacking) == 0:
	case choices.Merge:
		doubt("the rows replace all variants of their items, and the variants lose %s; add these columns, or pass --replace to accept that", names)
	default:
		doubt("the file has no column for %s, which existing items have; pass --merge to keep these attributes, or --replace to drop them", names)
	}
	return doubts
}

func spellingRemedy(column, stored string) string {
	if strings.EqualFold(column, stored) && column == strings.ToLower(column) {
		return "spell it the same way and pass --keep-case"
	}
	return "rename it"
}

// typeRemedy returns the flag that keeps a stored attribute's type if the file would turn it into text, or "".
func (c *Comparison) typeRemedy(name string) string {
	if now, _ := c.file.kinds.usual(name); now != table.Text {
		return ""
	}

	kind, _ := c.stock.usual(name)
	switch kind {
	case table.Number:
		return "--number " + words.Quote(name)
	case table.List:
		return "--list " + words.Quote(name)
	case objectKind:
		return "--notation json"
	default:
		return ""
	}
}

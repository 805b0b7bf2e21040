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
// partial update, or a catalogue from which the attribute has been removed. A column that is suddenly empty for
// most items is just as doubtful, because that is what a broken export looks like.

// minMassLoss is the number of items that must lose a value before the loss counts as more than an ordinary edit.
const minMassLoss = 2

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

// noteEmptied records the stored values that an item loses although the file has a column for them. e describes the
// item in the file.
func (c *Comparison) noteEmptied(e entry, values map[string]json.RawMessage) {
	m := c.file.mapping
	for name, value := range values {
		attribute := c.file.runes[name]
		isRemoved := !m.choices.Merge && !e.shape.Value().has(attribute)
		isLost := isRemoved || e.blank.Value().has(attribute)
		if !isLost || isBlank(value) {
			continue
		}

		// noteMissingVariants covers the variants.
		if name != variantsName && m.isAttribute(name) && c.file.hasColumn(name) {
			c.emptied[name]++
		}
	}
}

// noteMissingVariants compares the number of an item's stored variants with the number in the file, which e describes.
// Variants have no ids, so a variant that another one replaces is not missing.
func (c *Comparison) noteMissingVariants(e entry, list []byte) {
	stored, given := countVariants(list), uint64(e.variants)
	c.Variants += stored

	variants := c.file.runes[variantsName]
	isKept := c.file.mapping.choices.Merge && !e.shape.Value().has(variants)
	isUndecoded := c.file.kinds.kinds[variantsName][table.Text] > 0 // typeRemedy names the flag for this case.
	if isKept || isUndecoded || given >= stored {
		return
	}

	c.MissingVariants += stored - given
	c.shrinking++
}

// massLosses describes the attributes and variants that most items would lose. It disregards an attribute that only a
// minority of the collection has, such as a sale price, even if the file lists only those items.
func (c *Comparison) massLosses() (losses []string) {
	for _, name := range slices.Sorted(maps.Keys(c.emptied)) {
		losing := c.emptied[name]
		isUsual := 2*c.stock.filled[name] > c.stock.items
		if isUsual && losing >= minMassLoss && 2*losing > c.Existing {
			losses = append(losses, fmt.Sprintf("%s of %s would lose their value for %q",
				words.Count(losing), words.Plural(c.Existing, "existing item"), name))
		}
	}

	if c.shrinking >= minMassLoss && 2*c.MissingVariants > c.stock.variants {
		losses = append(losses, fmt.Sprintf("%s of %s would be removed", words.Count(c.MissingVariants), words.Plural(c.Variants, "variant")))
	}
	return losses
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

	if losses := c.massLosses(); losses != nil {
		doubt("%s; check that the export is complete, or pass --replace to accept that", strings.Join(losses, ", and "))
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

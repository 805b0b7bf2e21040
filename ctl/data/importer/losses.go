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
// most items is just as doubtful, because that is what a broken export looks like. JSON has no header, and exporters
// omit empty fields, so a field that no object has counts as a missing column only if most stored items have it.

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

// valueTally counts the values that some existing items have, and those that they lose.
type valueTally struct {
	items uint64
	// filled counts the items that have each attribute, and emptied those in which an empty cell or a placeholder replaces it.
	filled, emptied map[string]uint64
}

func newValueTally() valueTally {
	return valueTally{filled: map[string]uint64{}, emptied: map[string]uint64{}}
}

// noteEmptied records the stored values that an item loses although the file has a column for them. e describes the
// item in the file.
func (c *Comparison) noteEmptied(id string, e entry, values map[string]json.RawMessage) {
	if !c.file.parents[id] {
		c.tally(&c.offers, e, values)
	}
	if e.parent == 0 || c.file.parents[id] {
		c.tally(&c.products, e, values)
	} else {
		c.tally(&c.children, e, values)
	}
}

// tally adds an item with the given stored values to t.
func (c *Comparison) tally(t *valueTally, e entry, values map[string]json.RawMessage) {
	m := c.file.mapping
	t.items++

	for name, value := range values {
		// noteVariantLosses covers the variants.
		if isBlank(value) || name == variantsName || !m.isAttribute(name) || !c.file.hasColumn(name) {
			continue
		}
		t.filled[name]++

		attribute := c.file.runes[name]
		isRemoved := !m.choices.Merge && !e.shape.Value().has(attribute)
		if isRemoved || e.blank.Value().has(attribute) {
			t.emptied[name]++
		}
	}
}

// variantLoss describes how the variants of existing items lose their values for one attribute.
type variantLoss struct {
	variants, items uint64 // the variants that lose a value, and their items
	// flattened counts the items that lose a value and had several. keepsSeveral is set if any item still has several.
	flattened    uint64
	keepsSeveral bool
}

// noteVariantLosses compares an item's stored variants with those in the file, which e describes. It reports whether it
// has added to c.Dropped. Variants have no ids, so only numbers are compared, and a variant that another one
// replaces is not missing.
func (c *Comparison) noteVariantLosses(e entry, list []byte) (dropsValues bool) {
	stored := tallyVariants(list)
	c.Variants += stored.variants

	isMerge := c.file.mapping.choices.Merge
	isKept := isMerge && !e.shape.Value().has(c.file.runes[variantsName])
	isUndecoded := c.file.kinds.kinds[variantsName][table.Text] > 0 // typeRemedy names the flag for this case.
	if isKept || isUndecoded {
		return false
	}

	// An item without a list of its own stands for its only variant.
	given := uint64(e.variants)
	if !c.file.hasOwnList(e) {
		given = max(given, 1)
	}
	missing := stored.variants - min(given, stored.variants)
	if missing > 0 {
		c.MissingVariants += missing
		c.shrinking++
	}

	// If a whole column goes, or the list that the import has built from the columns, other checks report it.
	hasListColumn := c.file.hasColumn(variantsName)
	if !hasListColumn && !c.file.hasVariants(e.shape.Value()) {
		return false
	}

	for name, before := range stored.filled {
		if !hasListColumn && !c.file.hasColumn(name) {
			continue
		}

		// A merge has its own warning about the variants that it replaces.
		isLosing := c.noteVariantValues(name, before, c.file.variantValues(e, name), missing)
		if isLosing && !isMerge {
			c.Dropped[variantsName+"."+name]++
			dropsValues = true
		}
	}
	return dropsValues
}

// noteVariantValues records that the number of an item's variants with a value for an attribute goes from before to after.
// It reports whether more values are lost than the item's missing variants account for.
func (c *Comparison) noteVariantValues(attribute string, before, after, missing uint64) bool {
	loss := c.variantLosses[attribute]
	loss.keepsSeveral = loss.keepsSeveral || after > 1

	isLosing := before > after+missing
	if isLosing {
		loss.variants += before - after - missing
		loss.items++
		if before > 1 {
			loss.flattened++
		}
	}

	c.variantLosses[attribute] = loss
	return isLosing
}

// exceedsLimit reports whether Choices.MaxMissing forbids losing some of the values that filled of all items or variants
// have. It only protects attributes that nearly all of them have, because others, such as a sale price, come and go.
func (c *Comparison) exceedsLimit(losing, filled, all uint64) bool {
	limit := c.file.mapping.choices.MaxMissing
	return limit != nil && isNearlyAll(filled, all) && losing >= minMassLoss && float64(losing) > *limit*float64(filled)
}

// emptiedItems describes the items that would lose an attribute, or returns "" if that looks like an ordinary edit. It
// disregards an attribute that only a minority of the collection has, even if the file lists only those items.
func (c *Comparison) emptiedItems(name string) string {
	// losesMany reports whether too many of the all items that t describes lose the attribute.
	losesMany := func(t valueTally, all uint64, isUsual bool) bool {
		losing := t.emptied[name]
		losesMost := isUsual && losing >= minMassLoss && 2*losing > all
		return losesMost || c.exceedsLimit(losing, t.filled[name], all)
	}
	describe := func(losing, all uint64, noun string) string {
		return fmt.Sprintf("%s of %s would lose their value for %q", words.Count(losing), words.Plural(all, noun), name)
	}

	hasParentRows := c.offers.items < c.Existing
	switch {
	case isParentColumn(name):
		// However few items are variants, they do not stop being so.
		if all := c.offers.filled[name]; losesMany(c.offers, all, true) {
			return describe(c.offers.emptied[name], all, "variant")
		}
	case losesMany(c.offers, c.offers.items, hasParentRows || c.stock.isUsual(name)):
		return describe(c.offers.emptied[name], c.Existing, "existing item")
	case hasParentRows && losesMany(c.products, c.products.items, true):
		return describe(c.products.emptied[name], c.products.items, "existing product")
	case losesMany(c.children, c.children.items, false):
		return describe(c.children.emptied[name], c.children.items, "variant")
	}
	return ""
}

// massLosses describes the attributes and variants that too many items would lose.
func (c *Comparison) massLosses() (losses []string) {
	isOptional := c.file.mapping.isOptional
	for _, name := range c.stock.names() {
		if loss := c.emptiedItems(name); loss != "" && !isOptional(name) {
			losses = append(losses, loss)
		}
	}
	losses = append(losses, c.emptiedFields()...)

	all := c.stock.variants
	for _, name := range slices.Sorted(maps.Keys(c.variantLosses)) {
		if isOptional(variantsName + "." + name) {
			continue
		}

		loss := c.variantLosses[name]
		isUsual := 2*all.filled[name] > all.variants
		affectsMost := loss.items >= minMassLoss && 2*loss.variants > c.Variants

		// Continuation rows can be a minority of the variants, and still lose every value.
		emptiesContinuations := loss.flattened >= minMassLoss && !loss.keepsSeveral
		exceedsLimit := loss.items >= minMassLoss && c.exceedsLimit(loss.variants, all.filled[name], all.variants)
		if isUsual && (affectsMost || emptiesContinuations) || exceedsLimit {
			losses = append(losses, fmt.Sprintf("%s of %s would lose their value for %q",
				words.Count(loss.variants), words.Plural(c.Variants, "variant"), name))
		}
	}

	if c.shrinking >= minMassLoss && 2*c.MissingVariants > all.variants {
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
		doubt("%s; check that the export is complete, then pass --clear-empty with the columns that may be empty, or --replace to accept all losses", strings.Join(losses, ", and "))
	}

	for _, p := range c.zeroed() {
		doubt("%s of %s for %q would be 0; check the export, or pass --clear-empty %s to accept that",
			words.Count(p.after.zeros), words.Plural(p.after.values, "value"), p.name(), words.Quote(p.name()))
	}

	if paths := c.pathsThat(pathChange.isGarbled); paths != nil {
		doubt("accents or other non-ASCII characters in %s would be garbled, as if the file had been read or saved in the wrong encoding; check the export and --encoding, or pass --replace to accept that", quoted(paths))
	}
	if paths := c.pathsThat(pathChange.isRounded); paths != nil {
		doubt("most values for %s would be in scientific notation, in which a spreadsheet drops the digits of long codes; export the file again, or pass --replace to accept that", quoted(paths))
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
	if paths := c.nestedNumbersAsText(); paths != nil {
		doubt("the numbers in %s would become text; export them without quotes, or pass --replace to accept that", quoted(paths))
	}

	if id := c.file.mapping.Columns[ID]; lacking[id] {
		doubt("existing items have an attribute %q, like the id column; pass --keep-id to keep it, or --keep-id=false to drop it", id)
		delete(lacking, id)
	}

	if m := c.file.mapping; m.isJSON && !choices.Merge {
		maps.DeleteFunc(lacking, func(name string, _ bool) bool { return !c.stock.isUsual(name) || m.isOptional(name) })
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

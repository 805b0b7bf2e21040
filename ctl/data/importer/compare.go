package importer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Comparison describes how importing a file would affect a collection's existing items, which are passed to
// Add.
type Comparison struct {
	// Existing counts the file's items that are already in the collection, and Losing counts how many of them
	// lose an attribute.
	Existing, Losing uint64
	// Dropped counts the items that lose each attribute. An attribute of their variants is named as in "variants.price".
	Dropped map[string]uint64
	// Missing lists the ids that are not in the file, if Choices.DeleteMissing is set.
	Missing []string
	// Variants counts the stored variants of the Existing items. MissingVariants is how many fewer they have in
	// the file.
	Variants, MissingVariants uint64
	// Shortened describes the file's last cell if a cut could have produced it from the stored value. Otherwise it is empty.
	Shortened string

	file  *Catalog
	stock Stock
	// census counts the values of the Existing items.
	census census
	// stored describes the existing items that the file has, and unchanged counts those that Changed has left out.
	stored    fingerprints
	unchanged atomic.Uint64
	// outdated counts the items in which a merge changes an attribute but not its copies in the variants.
	// stale holds those attributes.
	outdated uint64
	stale    map[string]bool
	// replaced counts the items whose variants a merge replaces.
	replaced uint64
	// unvaried holds the attributes that the file puts in variants, but that other items have only at the top
	// level.
	unvaried map[string]bool
	// uncleared counts, for each attribute, the items that keep their value in a merge despite an empty cell.
	uncleared map[string]uint64
	// lacking holds the attributes that items or their variants lose because the file has no such column.
	lacking map[string]bool
	// offers tallies the Existing items that are not another item's parent, products those that have no parent, and children
	// the rest. Typically, only offers have a price, only products a category, and only children a size.
	offers, products, children valueTally
	// shrinking counts the items that have fewer variants in the file.
	shrinking uint64
	// variantLosses describes, for each attribute of the stored variants, the values that the file empties.
	variantLosses map[string]variantLoss
}

// Compare returns an empty Comparison for c.
func (c *Catalog) Compare() *Comparison {
	return &Comparison{
		file: c, stored: newFingerprints(), Dropped: map[string]uint64{}, uncleared: map[string]uint64{},
		stale: map[string]bool{}, lacking: map[string]bool{}, unvaried: map[string]bool{},
		offers: newValueTally(), products: newValueTally(), children: newValueTally(), variantLosses: map[string]variantLoss{},
	}
}

// IDs iterates over the file's ids that are greater than after, in no particular order.
func (c *Catalog) IDs(after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for id := range c.items {
			if id > after && !yield(id) {
				return
			}
		}
	}
}

// Add compares an existing item with the file. It must be called at most once per id.
func (c *Comparison) Add(id string, attrs []byte) {
	choices := &c.file.mapping.choices
	e, listed := c.file.items[id]
	if !listed {
		if choices.DeleteMissing {
			c.Missing = append(c.Missing, id)
		}
		if c.stock.items < api.MaxListLimit { // A sample is enough to find the typical attributes.
			c.noteUnvaried(c.stock.Add(attrs))
		}
		return
	}
	c.Existing++
	given, values := e.shape.Value(), c.stock.Add(attrs)
	c.remember(id, attrs, given)
	for name, value := range values {
		c.census.add(name, value)
	}
	c.census.endItem()

	hasRows := given.has(c.file.runes[variantsName])
	if choices.Merge && !hasRows {
		c.compareVariants(id, values[variantsName], given)
	} else if choices.Merge && !c.file.kinds.Has(variantsName) {
		c.noteReplaced(values[variantsName])
	}
	if !choices.Merge {
		c.noteLacking(values)
	}
	c.noteEmptied(id, e, values)
	if id == c.file.end.id {
		c.Shortened = c.file.end.shortens(values)
	}

	loses := c.noteVariantLosses(e, values[variantsName])
	for name := range values {
		isKept := name == variantsName && c.file.hasVariants(given) || given.has(c.file.runes[name])
		switch {
		case isKept:
		case !choices.Merge || slices.Contains(c.file.mapping.cleared, name):
			c.Dropped[name]++
			loses = true
		case slices.Contains(c.file.mapping.columns, name):
			c.uncleared[name]++
		}
	}
	if loses {
		c.Losing++
	}
}

// noteUnvaried examines an existing item that is not in the file, and records the attributes that a filter on
// variants would miss.
func (c *Comparison) noteUnvaried(values map[string]json.RawMessage) {
	varied := variantNames(values[variantsName])
	for name, varies := range c.file.varying {
		if varies && values[name] != nil && !varied[name] && !c.file.mapping.choices.DeleteMissing {
			c.unvaried[name] = true
		}
	}
}

// noteReplaced records the attributes that are lost when a merge replaces an item's variants. Variants cannot
// be merged individually, because there is no way to match them to rows.
func (c *Comparison) noteReplaced(variants []byte) {
	names := variantNames(variants)
	if len(names) > 0 {
		c.replaced++
	}
	for name := range names {
		if !c.file.hasColumn(name) {
			c.lacking[name] = true
		}
	}
}

// compareVariants prepares to merge a single row into an item that has variants. A lone variant is saved so
// that it can be updated too. Multiple variants are left unchanged, so it records which of their attributes
// become stale.
func (c *Comparison) compareVariants(id string, text []byte, given shape) {
	var variants []map[string]json.RawMessage
	if json.Unmarshal(text, &variants) != nil || len(variants) == 0 || c.file.kinds.Has(variantsName) {
		return
	}
	if len(variants) == 1 {
		c.file.merged[id], _ = json.Marshal(variants[0]) // It was just unmarshalled, so this cannot fail.
		return
	}

	c.file.merged[id] = nil
	outdated := false
	for _, variant := range variants {
		for name := range variant {
			if given.has(c.file.runes[name]) || slices.Contains(c.file.mapping.cleared, name) {
				c.stale[name], outdated = true, true
			}
		}
	}
	if outdated {
		c.outdated++
	}
}

// loss returns a warning about the attributes that existing items would lose, or "" if there are none.
func (c *Comparison) loss() string {
	const most = 10
	names := slices.SortedFunc(maps.Keys(c.Dropped), func(a, b string) int { return cmp.Or(cmp.Compare(c.Dropped[b], c.Dropped[a]), cmp.Compare(a, b)) })
	if len(names) == 0 {
		return ""
	}
	var parts []string
	for _, name := range names[:min(len(names), most)] {
		parts = append(parts, fmt.Sprintf("%q from %s", api.Shortened(name), words.Plural(c.Dropped[name], "item")))
	}
	if len(names) > most {
		parts = append(parts, fmt.Sprintf("and %d more", len(names)-most))
	}
	if c.file.mapping.choices.Merge {
		return "the empty cells remove " + strings.Join(parts, ", ")
	}
	return "the import drops attributes that are missing from the file: " + strings.Join(parts, ", ")
}

// Warnings describes the ways in which the file's items differ from the collection's.
func (c *Comparison) Warnings() (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	if loss := c.loss(); loss != "" {
		warn("%s", loss)
	}
	for _, name := range slices.Sorted(maps.Keys(c.uncleared)) {
		warn("an empty cell leaves %q unchanged in %s; --clear-empty %s removes it", name, words.Plural(c.uncleared[name], "item"), words.Quote(name))
	}
	if c.replaced > 0 {
		warn("the rows replace all variants of %s, even in a merge, so each variant keeps only the non-empty cells of its row", words.Plural(c.replaced, "item"))
	}
	if len(c.unvaried) > 0 {
		warn("other items have %s only outside of %q, so a filter on variants misses them; import their file again after this one",
			quoted(slices.Sorted(maps.Keys(c.unvaried))), variantsName)
	}
	var lacking []string
	for _, name := range c.stock.names() {
		before, values := c.stock.usual(name)
		switch now, given := c.file.kinds.usual(name); {
		case given > 0 && before != "" && now != before:
			warn("the attribute %q has the type %s in the collection, but %s in the file (--text, --number, --date, --list)", name, before, cmp.Or(now, "several"))
		case given > 0:
		case c.respelled(name) != "":
			warn("the column %q becomes a separate attribute from the collection's existing %q", c.respelled(name), name)
		case 2*values > c.stock.items && name != variantsName:
			lacking = append(lacking, name)
		}
	}
	if n := c.file.Len() - c.Existing; n > 0 && lacking != nil {
		warn("the file adds %s without %s, which most items have; check that its ids are spelled the same way as the collection's", words.Plural(n, "new item"), quoted(lacking))
	}
	return warnings
}

// Deletions returns the POST /ingest lines that delete the missing items, but keep what users did with them.
func (c *Comparison) Deletions() iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		start := append(appendQuoted([]byte(`{"kind":"delete","keep_activity":true,"collection":`), c.file.mapping.choices.Collection), `,"item":`...)
		for _, id := range c.Missing {
			if !yield(load.Line{Text: append(appendQuoted(start, id), '}'), Raw: []byte(id)}, nil) {
				return
			}
		}
	}
}

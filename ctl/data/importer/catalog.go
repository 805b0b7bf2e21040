package importer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unique"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// The values of Choices.Repeats.
const (
	// RepeatsVariants treats adjacent rows with the same id as variants of one item.
	RepeatsVariants = "variants"
	// RepeatsLast treats each row as a whole item, so the last row with a given id wins.
	RepeatsLast = "last"
)

// shape is a set of attributes, encoded as a string with one rune per attribute so that it can be interned.
type shape string

// firstRune represents a file's first attribute. It is above the surrogate range, so the runes after it are
// valid in strings.
const firstRune = 0x10000

func (s shape) has(attribute rune) bool { return strings.ContainsRune(string(s), attribute) }

// without returns the attributes of s that other lacks.
func (s shape) without(other shape) shape {
	return shape(strings.Map(func(r rune) rune {
		if other.has(r) {
			return -1
		}
		return r
	}, string(s)))
}

// entry describes one item in a file.
type entry struct {
	line  int
	shape unique.Handle[shape]
	// blank holds the attributes of shape that the item empties, as isBlank defines it.
	blank unique.Handle[shape]
	// filled counts, for each attribute, the variants that have a value for it.
	filled unique.Handle[counters]
	// variants counts the item's rows, or the elements of the file's own variants column, except for images.
	variants uint32
	// parent is the attribute that refers to the item's parent product, or 0 if the item is not a variant.
	parent rune
}

// Catalog summarizes a whole file of items or embeddings. It stores each item's id and which attributes it
// has, rather than the rows themselves.
type Catalog struct {
	// Rows counts all rows. Refused counts those that cannot be imported, and FirstRefused is the first of them.
	Rows, Refused uint64
	FirstRefused  *table.RowError
	// Continued counts continuation rows, which extend the item above them. Repeated counts other rows with a
	// duplicate id. In both, Value is the id.
	Continued, Repeated Tally
	// overwriting counts the rows of Repeated that directly follow a different row with their id, and the rows of
	// Continued that could be such duplicates.
	overwriting Tally
	// oversized counts the rows that exceed the size limit of an item on their own. Value is the id.
	oversized Tally
	// omissions tallies the first continuation rows of untitled items, by the attributes that they leave empty.
	omissions map[shape]Tally

	mapping *Mapping
	items   map[string]entry
	runes   map[string]rune // by attribute name
	kinds   Stock
	census  census // of the rows

	counterIndex map[string]int // the index of each attribute in entry.filled

	// parents holds the ids of the rows that only describe a product whose variants are separate items. It may also hold
	// group names that are no ids.
	parents       map[string]bool
	parentColumns map[string]bool // whether an attribute's name suggests that it refers to a parent product

	// varying holds the variant columns: the ones that continuation rows fill, plus varied, which earlier
	// variants use.
	varying, varied map[string]bool
	// merged holds the single variant of each stored item that is being merged, or nil if the item has
	// several.
	merged map[string][]byte

	// These maps are keyed by row number rather than line, because JSON rows can share a line. Rows are
	// numbered from 1, including rejected ones.
	lastRow map[uint64]uint64 // last row of each multi-row item, by its first row
	strays  map[uint64]string // reasons for rows that are rejected only because of other rows
	copies  map[uint64]bool   // continuation rows that are left out because their item already has an identical row

	overrides map[string][]override // by id, in row order

	end openEnd
}

// head is the first row of the current item.
type head struct {
	id      string
	row     uint64
	raw     string // the row as written
	entry          // Its shape covers only this row.
	refused bool
	// rows holds all of the item's rows as written. It is nil until a continuation row follows.
	rows map[string]bool
}

// Catalog reads and summarizes an entire file of items or embeddings.
func (f *File) Catalog() (*Catalog, error) {
	c := &Catalog{
		mapping: f.Mapping, items: map[string]entry{}, runes: map[string]rune{}, lastRow: map[uint64]uint64{}, strays: map[uint64]string{},
		varying: map[string]bool{}, merged: map[string][]byte{}, overrides: map[string][]override{}, parentColumns: map[string]bool{},
		omissions: map[shape]Tally{}, counterIndex: map[string]int{}, parents: map[string]bool{}, copies: map[uint64]bool{},
	}
	var above head
	var last table.Row
	e := newEncoder(f.Mapping, Types{})
	for {
		row, err := f.next()
		if errors.Is(err, io.EOF) {
			c.checkOverwriting()
			c.addNamedVariantColumns()
			c.end = openEndOf(last, f.idColumn(), f.reader.OpenColumn())
			return c, f.finish()
		}
		c.Rows++
		if f.reader.OpenColumn() != "" { // The reader has reached the last row, and will reuse its memory.
			last = row.Clone()
		}
		if err == nil {
			err = c.checkRow(e, row)
		}
		bad, refused := errors.AsType[*table.RowError](err)
		if err != nil && !refused {
			return nil, err
		}
		if id := row.Field(f.idColumn()); id != nil {
			item := c.entryOf(row, string(id.Text))
			now := head{id: string(id.Text), row: c.Rows, raw: string(row.Raw), entry: item, refused: refused}
			if reason := c.add(&above, now, row); reason != "" {
				c.strays[c.Rows], bad = reason, &table.RowError{Line: row.Line, Reason: reason}
			}
		}
		if bad != nil {
			c.Refused++
			if c.FirstRefused == nil {
				c.FirstRefused = bad
			}
		}
	}
}

// checkRow returns a *table.RowError if row cannot be converted to a line, and records a row that the cluster will refuse for its size.
func (c *Catalog) checkRow(e *encoder, row table.Row) error {
	line, err := e.line(row)

	mayBeOversized := c.mapping.Kind == Items && len(line) > api.MaxItemBytes
	if mayBeOversized && len(appendObject(nil, row, c.mapping.isAttribute)) > api.MaxItemBytes {
		c.oversized.add(row, c.mapping.idColumn())
	}
	return err
}

// entryOf describes the item with the given id as row alone defines it, and tallies its value types in c.kinds.
func (c *Catalog) entryOf(row table.Row, id string) entry {
	var given, blank strings.Builder
	for _, f := range row.Fields {
		if c.mapping.Kind != Items || !c.mapping.isAttribute(f.Name) {
			continue
		}

		given.WriteRune(c.runeOf(f.Name))
		c.kinds.addValue(f.Name, f.JSON)
		c.census.add(f.Name, f.JSON)

		isMergedInto := c.mapping.choices.Merge && f.JSON[0] == '{'
		if !isMergedInto && isBlank(f.JSON) {
			blank.WriteRune(c.runeOf(f.Name))
		}
	}
	c.census.endItem()

	var variants uint64
	var filled counters
	if c.mapping.Kind == Items {
		variants, filled = c.countVariants(row)
	}

	return entry{
		line:     row.Line,
		shape:    unique.Make(shape(given.String())),
		blank:    unique.Make(shape(blank.String())),
		filled:   unique.Make(filled),
		variants: uint32(variants),
		parent:   c.parentOf(row, id),
	}
}

// parentOf returns the attribute in which row refers to a product other than id, or 0 if there is none. It records that
// product in c.parents.
func (c *Catalog) parentOf(row table.Row, id string) rune {
	if c.mapping.woo.isVariable(row) {
		c.parents[id] = true // Its variations may refer to it by SKU.
		return 0
	}

	for _, f := range row.Fields {
		if !c.parentColumns[f.Name] {
			continue
		}

		switch parent := strings.TrimSpace(string(f.Text)); parent {
		case "", "0", "false", "[]", "{}", id: // Exports use these for a product without a parent.
		default:
			c.parents[parent] = true
			return c.runes[f.Name]
		}
	}
	return 0
}

// isParentColumn reports whether a column's name suggests that it refers to a parent product.
func isParentColumn(name string) bool {
	return slices.Contains([]string{"parent", "parentsku", "itemgroupid"}, bare(name))
}

func (c *Catalog) runeOf(attribute string) rune {
	if c.runes[attribute] == 0 {
		c.runes[attribute] = firstRune + rune(len(c.runes))
		c.parentColumns[attribute] = isParentColumn(attribute)
	}
	return c.runes[attribute]
}

// add records row as either a new item or a continuation of the item above. If it can be neither, add returns
// the reason for rejecting it.
func (c *Catalog) add(above *head, now head, row table.Row) (reason string) {
	choices, given := &c.mapping.choices, now.shape.Value()
	earlier, repeated := c.items[now.id]
	folds := c.mapping.Kind == Items && choices.Repeats != RepeatsLast
	switch {
	case folds && now.id == above.id && (above.rows != nil || choices.Repeats == RepeatsVariants || above.shape.Value().without(given) != ""):
		isFirst := above.rows == nil
		if isFirst {
			above.rows = map[string]bool{above.raw: true}
		}
		isCopy := above.rows[now.raw] && choices.Repeats != RepeatsVariants
		above.rows[now.raw] = true

		switch {
		case now.refused:
		case above.refused:
			return fmt.Sprintf("the row continues the item %q of line %d, which is refused", now.id, above.line)
		case c.kinds.Has(variantsName):
			return fmt.Sprintf("the row continues the item %q, but the file has a column %q for such rows already; rename it", now.id, variantsName)
		case isCopy:
			c.Continued.add(row, c.mapping.idColumn())
			c.copies[now.row] = true
		default:
			c.Continued.add(row, c.mapping.idColumn())
			c.checkContinuation(above, now, row, isFirst)
			for _, f := range row.Fields {
				c.varying[f.Name] = f.Name != c.mapping.idColumn()
			}
			all := earlier.shape.Value() + (given + shape(c.runeOf(variantsName))).without(earlier.shape.Value())
			earlier.shape = unique.Make(all)
			earlier.filled = unique.Make(earlier.filled.Value().plus(now.filled.Value()))
			earlier.variants += now.variants
			c.lastRow[above.row], c.items[now.id] = now.row, earlier
		}
		return ""
	case now.refused:
	case !repeated:
		c.items[now.id] = now.entry
	case folds && !choices.Merge && (choices.Repeats == RepeatsVariants || earlier.shape.Value().without(given) != ""):
		now.refused = true
		reason = fmt.Sprintf("the id %q is repeated from line %d, and the row would erase attributes of that item; "+
			"move it below that line to continue the item, or pass --repeated-ids last", now.id, earlier.line)
	default:
		c.Repeated.add(row, c.mapping.idColumn())
		if now.id == above.id && now.raw != above.raw {
			c.overwriting.add(row, c.mapping.idColumn())
		}
		c.noteRepeat(now.id, now.row, row)
		c.items[now.id] = now.entry
	}
	*above = now
	return reason
}

// checkContinuation records whether a continuation row could also be a duplicate with an empty optional cell. If the item
// has a title, a real continuation row omits it. Otherwise, the answer depends on the other items, so checkOmissions
// decides. isFirst is set if row directly follows the item's first row.
func (c *Catalog) checkContinuation(above *head, now head, row table.Row, isFirst bool) {
	first, given := above.shape.Value(), now.shape.Value()
	title := cmp.Or(c.runes["title"], c.runes["name"])
	isID := title == c.runes[c.mapping.idColumn()] // Every row repeats the id.

	switch {
	case first.has(title) && !isID:
		if given.has(title) && !now.blank.Value().has(title) {
			c.overwriting.add(row, c.mapping.idColumn())
		}
	case isFirst:
		omitted := first.without(given)
		tally := c.omissions[omitted]
		tally.add(row, c.mapping.idColumn())
		c.omissions[omitted] = tally
	}
}

// checkOmissions adds continuation rows to c.overwriting if they omit only attributes that some whole items lack too.
func (c *Catalog) checkOmissions() {
	if len(c.omissions) == 0 {
		return
	}

	shapes := map[unique.Handle[shape]]bool{}
	for _, e := range c.items {
		shapes[e.shape] = true
	}
	isOptional := map[rune]bool{}
	for s := range shapes {
		for _, attribute := range c.runes {
			isOptional[attribute] = isOptional[attribute] || !s.Value().has(attribute)
		}
	}

	for omitted, tally := range c.omissions {
		if strings.ContainsFunc(string(omitted), func(attribute rune) bool { return !isOptional[attribute] }) {
			continue
		}

		if c.overwriting.Count == 0 || tally.Line < c.overwriting.Line {
			c.overwriting.Line, c.overwriting.Value = tally.Line, tally.Value
		}
		c.overwriting.Count += tally.Count
	}
}

// checkOverwriting records a doubt if adjacent rows could be either an item's variants or its versions.
func (c *Catalog) checkOverwriting() {
	c.checkOmissions()
	if t := c.overwriting; t.Count > 0 && c.mapping.Kind == Items && c.mapping.choices.Repeats == "" {
		c.mapping.doubt("line %d repeats the id %q of the row above with other values (%s); pass --repeated-ids variants to keep all of them, or --repeated-ids last to keep the last",
			t.Line, t.Value, words.Plural(t.Count, "such row"))
	}
}

// Len returns the number of distinct ids to import.
func (c *Catalog) Len() uint64 { return uint64(len(c.items)) }

// count tallies the items for which matches returns true. Value is the first such item's id.
func (c *Catalog) count(matches func(entry) bool) (t Tally) {
	for id, e := range c.items {
		if matches(e) {
			t.Count++
			if t.Count == 1 || e.line < t.Line || e.line == t.Line && id < t.Value {
				t.Line, t.Value = e.line, api.Shortened(id)
			}
		}
	}
	return t
}

// Warnings returns warnings about oversized rows, continuation rows, duplicate ids, and items that look like variants of
// other items.
func (c *Catalog) Warnings() (warnings []string) {
	warn := func(t Tally, noun, format string, args ...any) {
		if t.Count > 0 {
			warnings = append(warnings, fmt.Sprintf("%s (the first is %q on line %d): ", words.Plural(t.Count, noun), t.Value, t.Line)+fmt.Sprintf(format, args...))
		}
	}
	warn(c.oversized, "oversized row", "the cluster refuses an item of more than %d bytes", api.MaxItemBytes)
	warn(c.Continued, "continuation row", "each adds to the item above it; a column's first value becomes the attribute, and all its values are kept in %q, so filter by %[1]s.COLUMN (--repeated-ids)", variantsName)
	if c.mapping.Kind != Items {
		warn(c.Repeated, "repeated id", "only the last row of an item counts")
	} else {
		warn(c.Repeated, "repeated id", "the later row replaces the values of the earlier one (--repeated-ids)")
	}
	for _, name := range c.kinds.names() {
		attribute := c.runes[name]
		switch {
		case bare(name) == "title", bare(name) == "name":
			if other := c.runes["title"]; !c.mapping.choices.Merge && (other == 0 || other == attribute) {
				untitled := c.count(func(e entry) bool { return !e.shape.Value().has(attribute) })
				warn(untitled, "item", "the column %q is empty; if these rows are variants, pass the column that identifies their product as --id-column", name)
			}
		case c.parentColumns[name]:
			variants := c.count(func(e entry) bool { return e.parent == attribute })
			warn(variants, "variant", "the column %q refers to another product, but each such row becomes a separate item; search with distinct=%s to list each product once", name, name)
		}
	}
	return warnings
}

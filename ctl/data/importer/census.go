package importer

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// A broken export can keep every attribute and still ruin its contents: the prices are all 0, or a field inside an object is
// quoted or gone. That happens to all items at once, so totals show it without comparing the items one by one.

const (
	// maxPaths is the number of paths that a census tracks within one attribute. Only a map keyed by name has more.
	maxPaths = 200
	// maxAmountLength is the length of the longest JSON value that is taken for an amount, such as "1299.00 USD".
	maxAmountLength = 24
)

// census counts the values in a set of items by attribute and by path, such as ".amount". The empty path stands for the
// attribute itself. The zero value is ready to use.
type census struct {
	counts map[string]map[string]*valueCounts
	items  uint64

	// These are reused for all values.
	input   bytes.Buffer
	decoder jsontext.Decoder
}

// valueCounts describes the values at one path that are neither null nor blank.
type valueCounts struct {
	items, lastItem        uint64 // the number of items that have a value, and the last of them
	values, numbers, texts uint64
	zeros, nonzeros        uint64 // amounts, whether they are numbers or text
	textCounts
}

// add counts the value of one of the current item's attributes. It must be valid JSON.
func (c *census) add(attribute string, value []byte) {
	if c.counts == nil {
		c.counts = map[string]map[string]*valueCounts{}
	}
	paths := c.counts[attribute]
	if paths == nil {
		paths = map[string]*valueCounts{}
		c.counts[attribute] = paths
	}

	if value[0] != '{' && value[0] != '[' {
		c.count(paths, nil, value)
		return
	}

	c.input.Reset()
	c.input.Write(value)
	c.decoder.Reset(&c.input, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_ = c.walk(paths, nil) // The value is valid.
}

// walk counts the scalars in the decoder's next value. A list's elements share its path.
func (c *census) walk(paths map[string]*valueCounts, path []byte) error {
	d := &c.decoder
	kind := d.PeekKind()
	if kind != '{' && kind != '[' {
		value, err := d.ReadValue()
		if err == nil {
			c.count(paths, path, value)
		}
		return err
	}

	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != '}' && d.PeekKind() != ']' {
		if kind == '{' {
			err = c.walkField(paths, path)
		} else {
			err = c.walk(paths, path)
		}
	}
	if err != nil {
		return err
	}

	_, err = d.ReadToken()
	return err
}

// walkField is walk for the next member of the object at path.
func (c *census) walkField(paths map[string]*valueCounts, path []byte) error {
	name, err := c.decoder.ReadValue()
	if err != nil {
		return err
	}

	// The two sides may escape the same name differently.
	field, _ := jsontext.AppendUnquote(append(path, '.'), name) // Invalid UTF-8 is replaced.

	if isMapKey(field[len(path)+1:]) {
		return c.decoder.SkipValue()
	}
	return c.walk(paths, field)
}

// isMapKey reports whether a field's name looks like an id or a date, which come and go. A single digit after a word, as
// in "lvl1", only numbers the field.
func isMapKey(name []byte) bool {
	const digits = "0123456789"
	first := bytes.IndexAny(name, digits)
	return first == 0 || first != bytes.LastIndexAny(name, digits)
}

func (c *census) count(paths map[string]*valueCounts, path, value []byte) {
	if value[0] == 'n' || isBlank(value) {
		return
	}

	counts := paths[string(path)]
	if counts == nil {
		if len(paths) == maxPaths {
			return
		}
		counts = &valueCounts{}
		paths[string(path)] = counts
	}

	if counts.values == 0 || counts.lastItem != c.items {
		counts.items++
		counts.lastItem = c.items
	}

	counts.values++
	counts.add(value)
	switch value[0] {
	case '"':
		counts.texts++
	case 't', 'f':
	default:
		counts.numbers++
	}

	switch {
	case len(value) > maxAmountLength:
	case bytes.ContainsAny(value, "123456789"):
		counts.nonzeros++
	case bytes.ContainsRune(value, '0'):
		counts.zeros++
	}
}

// endItem separates the current item's values from the next one's.
func (c *census) endItem() { c.items++ }

// pathChange describes one path of the stored items, and the same path in the file.
type pathChange struct {
	attribute, path string
	before, after   valueCounts
}

func (p pathChange) name() string { return p.attribute + p.path }

// pathChanges iterates over the stored items' paths in order. It omits those that the file's census had no room for.
func (c *Comparison) pathChanges() iter.Seq[pathChange] {
	return func(yield func(pathChange) bool) {
		for _, attribute := range slices.Sorted(maps.Keys(c.census.counts)) {
			stored, given := c.census.counts[attribute], c.file.census.counts[attribute]

			for _, path := range slices.Sorted(maps.Keys(stored)) {
				change := pathChange{attribute: attribute, path: path, before: *stored[path]}
				if after := given[path]; after != nil {
					change.after = *after
				} else if len(given) == maxPaths {
					continue
				}

				if !yield(change) {
					return
				}
			}
		}
	}
}

// nestedNumbersAsText returns the nested fields that are numbers in the collection, but text in the file.
func (c *Comparison) nestedNumbersAsText() (fields []string) {
	for p := range c.pathChanges() {
		wasNumber := isNearlyAll(p.before.numbers, p.before.values)
		isText := p.after.values > 0 && isNearlyAll(p.after.texts, p.after.values)
		newTexts := excess(p.after.texts, p.before.texts)
		if p.path != "" && wasNumber && (isText || c.exceedsLimit(newTexts, p.before.values, p.before.values)) {
			fields = append(fields, p.name())
		}
	}
	return fields
}

// emptiedFields describes the nested fields that most items would lose although they keep the attribute.
func (c *Comparison) emptiedFields() (losses []string) {
	m := c.file.mapping
	if m.choices.Merge {
		return nil
	}

	for p := range c.pathChanges() {
		if c.isJudgedAsWhole(p) || m.isOptional(p.name()) {
			continue
		}

		// New items can make up for lost values, so this is a lower bound.
		losing := excess(p.before.items, p.after.items)
		losesMost := losing >= minMassLoss && 2*losing > c.Existing
		if losesMost || c.exceedsLimit(losing, p.before.items, c.Existing) {
			losses = append(losses, fmt.Sprintf("%s of %s would lose their value for %q",
				words.Count(losing), words.Plural(c.Existing, "existing item"), p.name()))
		}
	}
	return losses
}

// isJudgedAsWhole reports whether other checks cover the loss of a path: it is an attribute of the items or their variants, or
// lies within one that is lost or becomes text.
func (c *Comparison) isJudgedAsWhole(p pathChange) bool {
	if p.attribute == variantsName && strings.Count(p.path, ".") == 1 {
		return true
	}

	isGone := len(c.file.census.counts[p.attribute]) == 0 || c.emptiedItems(p.attribute) != ""
	return p.path == "" || isGone || c.typeRemedy(p.attribute) != ""
}

// zeroed returns the paths with an amount that is usually not 0, but too often 0 in the file. It only examines a whole catalogue,
// because a partial file may well list nothing but the items that have sold out.
func (c *Comparison) zeroed() (changes []pathChange) {
	m := c.file.mapping
	if !m.choices.DeleteMissing {
		return nil
	}

	for p := range c.pathChanges() {
		wasNonzero := 2*p.before.nonzeros > p.before.values
		if wasNonzero && c.hasTooManyZeros(p) && !m.isOptional(p.name()) {
			changes = append(changes, p)
		}
	}
	return changes
}

func (c *Comparison) hasTooManyZeros(p pathChange) bool {
	if p.after.zeros < minMassLoss {
		return false
	}

	// Much of the stock can sell out in a day, but a price of 0 gives an item away. If 0 is common already, it means "no such price".
	isPrice := strings.Contains(strings.ToLower(p.name()), "price")
	if !isPrice || !isNearlyAll(p.before.nonzeros, p.before.values) {
		isUsual := 2*p.before.items > c.offers.items
		return isUsual && p.after.nonzeros == 0
	}

	newZeros := excess(p.after.zeros, c.storedZeros(p))
	all := max(p.after.values, c.offers.items)
	return 2*newZeros > all || c.exceedsLimit(newZeros, all, all)
}

// storedZeros returns the number of stored zeros that correspond to the file's values at a path. If the file has a row for
// each variant, those are in the variants.
func (c *Comparison) storedZeros(p pathChange) uint64 {
	if inVariants := c.census.counts[variantsName]["."+p.name()]; inVariants != nil {
		return p.before.zeros + inVariants.zeros
	}
	return p.before.zeros
}

// isNearlyAll reports whether part is at least 90% of all.
func isNearlyAll(part, all uint64) bool { return 10*part >= 9*all }

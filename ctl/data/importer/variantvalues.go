package importer

import (
	"encoding/binary"
	"encoding/json"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// variantTally counts variants and their values. It disregards image rows, which shop exports list like variants.
type variantTally struct {
	variants uint64
	filled   map[string]uint64 // the number of variants in which each attribute is neither null nor blank
}

// isImageColumn reports whether an attribute describes an image, as Shopify's "Image Src" and "Image Position" do.
func isImageColumn(name string) bool { return strings.Contains(strings.ToLower(name), "image") }

// tallyVariants tallies a JSON list of variants. Any other value has none.
func tallyVariants(list []byte) (t variantTally) {
	var variants []map[string]json.RawMessage
	if len(list) == 0 || json.Unmarshal(list, &variants) != nil {
		return t
	}

	t.filled = map[string]uint64{}
	for _, variant := range variants {
		if isImage(variant) {
			continue
		}

		t.variants++
		for name, value := range variant {
			if value[0] != 'n' && !isBlank(value) {
				t.filled[name]++
			}
		}
	}
	return t
}

// isImage reports whether an element of a variants list has nothing but image attributes.
func isImage(variant map[string]json.RawMessage) bool {
	for name := range variant {
		if !isImageColumn(name) {
			return false
		}
	}
	return true
}

// counters is a list of 32-bit counters, encoded as a string so that it can be interned.
type counters string

// counterSize is the number of bytes per counter.
const counterSize = 4

// at returns the counter with index i, which is 0 beyond the end of the list.
func (c counters) at(i int) uint64 {
	if len(c) <= i*counterSize {
		return 0
	}
	return uint64(binary.LittleEndian.Uint32([]byte(c[i*counterSize : (i+1)*counterSize])))
}

// plus returns the element-wise sum of c and other.
func (c counters) plus(other counters) counters {
	var sum []byte
	for i := range max(len(c), len(other)) / counterSize {
		sum = binary.LittleEndian.AppendUint32(sum, uint32(c.at(i)+other.at(i)))
	}
	return counters(sum)
}

// countVariants returns the number of variants that row contributes to its item, and how many of them have a value for
// each attribute, indexed by c.counterIndex. A row is a single variant unless it has a variants list of its own.
func (c *Catalog) countVariants(row table.Row) (variants uint64, filled counters) {
	var encoded []byte
	set := func(name string, n uint64) {
		i, isKnown := c.counterIndex[name]
		if !isKnown {
			i = len(c.counterIndex)
			c.counterIndex[name] = i
		}

		missing := max(0, (i+1)*counterSize-len(encoded))
		encoded = append(encoded, make([]byte, missing)...)
		binary.LittleEndian.PutUint32(encoded[i*counterSize:], uint32(n))
	}

	if list := row.Field(variantsName); list != nil {
		tally := tallyVariants(list.JSON)
		for name, n := range tally.filled {
			set(name, n)
		}
		return tally.variants, counters(encoded)
	}

	isVariant := false
	for _, f := range row.Fields {
		if f.Name == c.mapping.idColumn() {
			continue
		}

		isVariant = isVariant || !isImageColumn(f.Name)
		if !isBlank(f.JSON) {
			set(f.Name, 1)
		}
	}
	if !isVariant {
		return 0, ""
	}
	return 1, counters(encoded)
}

// variantValues returns how many variants of the file's item e have a value for an attribute.
func (c *Catalog) variantValues(e entry, attribute string) uint64 {
	i, isKnown := c.counterIndex[attribute]
	if !isKnown || !c.hasOwnList(e) && !c.varying[attribute] {
		return 0
	}
	return e.filled.Value().at(i)
}

// hasOwnList reports whether the file gives item e's variants as a list, rather than as rows.
func (c *Catalog) hasOwnList(e entry) bool {
	return c.kinds.Has(variantsName) && e.shape.Value().has(c.runes[variantsName])
}

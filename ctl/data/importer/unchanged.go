package importer

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/load"
)

// fingerprints remembers the stored items by their hashes, so that an import can skip the lines that would change nothing.
// Values are compared as text, apart from escapes and the order of keys, so at worst a number that is spelled differently is
// written again.
type fingerprints struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

// fact is something that is true of a stored item.
type fact struct {
	id, name, value string
	kind            factKind
	sum             uint64 // of the hashes of all its attributes, which makes their order irrelevant
}

type factKind uint8

const (
	factExists factKind = iota
	factHasAttribute
	factHasValue
	factHasOnly
)

func newFingerprints() fingerprints {
	return fingerprints{seed: maphash.MakeSeed(), hashes: map[uint64]struct{}{}}
}

func (p fingerprints) add(f fact) { p.hashes[maphash.Comparable(p.seed, f)] = struct{}{} }

func (p fingerprints) has(f fact) bool {
	_, isKnown := p.hashes[maphash.Comparable(p.seed, f)]
	return isKnown
}

// whole returns the fact that an item has exactly these attributes.
func (p fingerprints) whole(id string, attrs map[string]json.RawMessage) fact {
	f := fact{id: id, kind: factHasOnly}
	for name, value := range attrs {
		f.sum += maphash.Comparable(p.seed, [2]string{name, sortedText(value)})
	}
	return f
}

// sortedText returns a JSON value with the keys of its objects in order, and without needless escapes. The cluster does not
// always keep the file's order or spelling.
func sortedText(value []byte) string {
	if !bytes.ContainsAny(value, `{\`) {
		return string(value)
	}

	sorted, err := jsontext.AppendFormat(nil, value, jsontext.ReorderRawObjects(true))
	if err != nil { // An object with a repeated key has no defined order.
		return string(value)
	}
	return string(sorted)
}

// remember records what Changed needs to know about a stored item. A replacement needs one hash, and a merge
// one for each attribute that the file has.
func (c *Comparison) remember(id string, text []byte, given shape) {
	var attrs map[string]json.RawMessage
	if json.Unmarshal(text, &attrs) != nil {
		return
	}
	if !c.file.mapping.choices.Merge {
		c.stored.add(c.stored.whole(id, attrs))
		return
	}

	// Several rows of a merge can build on each other, so none of them can be judged alone.
	if c.file.overrides[id] != nil {
		return
	}

	c.stored.add(fact{id: id, kind: factExists})
	for name, value := range attrs {
		if slices.Contains(c.file.mapping.cleared, name) {
			c.stored.add(fact{id: id, name: name, kind: factHasAttribute})
		}
		if given.has(c.file.runes[name]) || name == variantsName {
			c.stored.add(fact{id: id, name: name, value: sortedText(value), kind: factHasValue})
		}
	}
}

// Changed returns the lines that would change the collection.
func (c *Comparison) Changed(lines iter.Seq2[load.Line, error]) iter.Seq2[load.Line, error] {
	if c.Existing == 0 {
		return lines
	}

	return func(yield func(load.Line, error) bool) {
		for line, err := range lines {
			if err == nil && c.isStored(line.Text) {
				c.unchanged.Add(1)
			} else if !yield(line, err) {
				return
			}
		}
	}
}

// Unchanged returns the number of lines that Changed has left out so far. It is safe for concurrent use.
func (c *Comparison) Unchanged() uint64 { return c.unchanged.Load() }

// isStored reports whether the item is already as an ingest line would leave it.
func (c *Comparison) isStored(line []byte) bool {
	var item struct {
		ID    string
		Attrs map[string]json.RawMessage
	}
	if json.Unmarshal(line, &item) != nil {
		return false
	}
	if !c.file.mapping.choices.Merge {
		return c.stored.has(c.stored.whole(item.ID, item.Attrs))
	}

	for name, value := range item.Attrs {
		if !c.isMergedAlready(item.ID, name, value) {
			return false
		}
	}
	return c.stored.has(fact{id: item.ID, kind: factExists})
}

// isMergedAlready reports whether one member of a JSON Merge Patch would leave an item as it is.
func (c *Comparison) isMergedAlready(id, name string, value []byte) bool {
	null := []byte("null")
	switch {
	case bytes.Equal(value, null):
		return slices.Contains(c.file.mapping.cleared, name) && !c.stored.has(fact{id: id, name: name, kind: factHasAttribute})
	case value[0] == '{' && bytes.Contains(value, null):
		return false // A null inside an object removes its key, even if the stored object has the same null.
	}
	return c.stored.has(fact{id: id, name: name, value: sortedText(value), kind: factHasValue})
}

package shapes

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

type object = map[string]any

// Shape describes an item structure to test.
type Shape struct {
	Name string
	// Largest is the maximum size to test: either where an item approaches the 64 KiB limit, or the largest
	// realistic size for this shape. Size counts keys, elements or bytes, depending on the shape, and an
	// item's byte size is proportional to it.
	Largest int
	// Path is the attribute to query.
	Path string

	attributes func(d draw) object
}

// draw holds the inputs from which a shape generates an item's attributes.
type draw struct {
	*rand.Rand
	item, size int
}

// All lists every shape.
var All = []Shape{
	{"user_maps", 4000, "ratings.ann", userMap},
	{"small_user_maps", 40, "ratings.ann", userMap},
	{"shared_maps", 3000, "stock.s7", sharedMap},
	{"different_names", 3000, "ann", ratings},
	{"sparse_names", 100, "spec7", sparseNames},
	{"long_lists", 5000, "tags", longList},
	{"nested_lists", 8000, "history.days", nestedList},
	{"lists_of_objects", 1500, "variants.size", listOfObjects},
	{"long_texts", 60_000, "body", longText},
	{"hashes", 6000, "codes", hashes},
	{"similar_texts", 60_000, "link", similarText},
	{"similar_texts_in_lists", 5000, "mixed", similarTextInList},
	{"deep_nesting", 3000, strings.Repeat("a.", depth) + "ann", deepNesting},
	{"long_names", 2000, "ann", longName},
	{"changing_types", 3000, "value", changingType},
}

// Item generates an item's attributes. Each revision has different values, and different keys if the shape
// randomizes them.
func (s Shape) Item(item, size, revision int) map[string]any {
	d := draw{rand.New(rand.NewPCG(uint64(item), uint64(revision))), item, size}
	attributes := s.attributes(d)
	attributes["title"] = fmt.Sprint("Oak chair ", item)
	attributes["price"] = d.IntN(1000)
	attributes["batch"] = item % 4
	return attributes
}

// ratings generates a map keyed by user. Almost every key is unique to its item, except for one user who has
// rated every tenth item.
func ratings(d draw) object {
	byUser := make(object, d.size)
	for range d.size {
		byUser[fmt.Sprintf("u%08d", d.IntN(100_000_000))] = 1 + d.IntN(5)
	}
	if d.item%10 == 3 {
		byUser["ann"] = 1 + d.IntN(5)
	}
	return byUser
}

func userMap(d draw) object { return object{"ratings": ratings(d)} }

// sharedMap generates a map with the same keys in every item.
func sharedMap(d draw) object {
	byStore := make(object, d.size)
	for store := range d.size {
		byStore[fmt.Sprint("s", store)] = d.IntN(20)
	}
	return object{"stock": byStore}
}

// sparseNames picks attribute names from a large pool, as in a catalogue where each category has its own
// attributes.
func sparseNames(d draw) object {
	const names = 2000
	specs := object{}
	for range d.size {
		specs[fmt.Sprint("spec", d.IntN(names))] = d.IntN(50)
	}
	if d.item%10 == 3 {
		specs["spec7"] = d.IntN(50)
	}
	return specs
}

func longList(d draw) object {
	tags := make([]any, d.size)
	for i := range tags {
		tags[i] = fmt.Sprintf("tag%04d", d.IntN(9000))
	}
	return object{"tags": tags}
}

// nestedList generates numbers that are not in the full-text index, which isolates the cost of maintaining
// columns.
func nestedList(d draw) object {
	days := make([]any, d.size)
	for i := range days {
		days[i] = 100_000 + d.IntN(9000)
	}
	return object{"history": object{"days": days}}
}

func listOfObjects(d draw) object {
	variants := make([]any, d.size)
	for i := range variants {
		variants[i] = object{"size": 30 + d.IntN(20), "code": d.IntN(1_000_000_000)}
	}
	return object{"variants": variants}
}

// prose returns the given number of bytes of words from a large vocabulary.
func prose(d draw, bytes int) string {
	var text strings.Builder
	for text.Len() < bytes {
		word := d.IntN(1 + d.IntN(20_000))
		for range 5 {
			text.WriteByte(byte('a' + word%26))
			word /= 26
		}
		text.WriteByte(' ')
	}
	return text.String()[:bytes]
}

func longText(d draw) object { return object{"body": prose(d, d.size)} }

// hashes generates text whose words are unique to the item: one third hexadecimal hashes, and the rest
// twelve-letter codes.
func hashes(d draw) object {
	var text strings.Builder
	for text.Len() < d.size {
		for range 2 {
			for range 12 {
				text.WriteByte(byte('a' + d.IntN(codeLetters)))
			}
			text.WriteByte(' ')
		}
		fmt.Fprintf(&text, "%016x%016x ", d.Uint64(), d.Uint64())
	}
	return object{"codes": text.String()[:d.size], "serial": fmt.Sprint("s", d.item)}
}

// codeLetters is the size of the alphabet, starting at "a", for the codes that hashes generates.
const codeLetters = 16

// similarText generates long strings that differ only in their last few bytes.
func similarText(d draw) object {
	const ending = 8
	return object{"link": strings.Repeat("lorem ", d.size)[:d.size-ending] + fmt.Sprintf("%08d", d.IntN(100_000_000))}
}

// similarTextInList generates a string that can only be told apart by reading its item, in a list of values
// that must be skipped.
func similarTextInList(d draw) object {
	text := strings.Repeat("lorem ", 50) + fmt.Sprintf("%08d", d.IntN(100_000_000))
	mixed := []any{text}
	for range d.size {
		mixed = append(mixed, d.IntN(9000))
	}
	return object{"mixed": mixed}
}

// depth is the nesting limit of 32 levels, minus two for the item itself and its innermost object.
const depth = 30

func deepNesting(d draw) object {
	nested := ratings(d)
	for range depth {
		nested = object{"a": nested}
	}
	return nested
}

// longName generates many paths under one long key, so that their total length is quadratic in the size.
func longName(d draw) object {
	return object{strings.Repeat("n", 15*d.size): ratings(d), "ann": d.IntN(5)}
}

// changingType varies the type of one attribute between items and between revisions.
func changingType(d draw) object {
	var value any
	switch d.IntN(8) {
	case 0:
		value = d.IntN(100)
	case 1:
		value = fmt.Sprint(d.IntN(100))
	case 2:
		value = d.IntN(2) == 0
	case 3:
		value = prose(d, 14*d.size)
	case 4:
		value = ratings(d)
	case 5:
		value = longList(d)["tags"]
	case 6:
		value = []any{d.IntN(100), []any{"unknown", nil}, ratings(d)}
	}
	return object{"value": value}
}

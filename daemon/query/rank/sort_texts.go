package rank

import (
	"bytes"

	"github.com/tidaldb/tidal/daemon/query/columns"
)

// maxWholeBytes bounds the whole texts that a sort keeps, at half of what a request may hold. That is a thousand of the longest.
const maxWholeBytes = 64 << 20

// cutTexts decides between the items of a sort whose texts are equal as far as their columns have them.
type cutTexts struct {
	columns []*columns.Attribute // of each key; nil: it has none
	bytes   int                  // in sortable.wholes of all items
}

// isCut reports whether an item's value for key i may be only the beginning of a text. t may be nil.
func (t *cutTexts) isCut(item *sortable, i int) bool {
	return t != nil && t.columns[i] != nil && t.columns[i].MayBeCut(item.values[i])
}

// whole returns the text by which k, which is key i, places an item. An item is compared many times, so it keeps a copy of the text
// while there is room for that, and is read only once.
func (t *cutTexts) whole(item *sortable, i int, k SortKey) (first []byte) {
	if item.wholes == nil {
		item.wholes = make([][]byte, len(t.columns))
	}
	if len(item.wholes[i]) > 0 {
		return item.wholes[i]
	}

	beginning := bytes.TrimSuffix(item.values[i], []byte(`"`))
	for value := range t.columns[i].Whole(item.number) {
		if bytes.HasPrefix(value, beginning) {
			first = k.first(first, value)
		}
	}

	room := cap(item.wholes[i])
	if len(first) > room && t.bytes >= maxWholeBytes {
		return first
	}
	item.wholes[i] = append(item.wholes[i], first...)
	grown := cap(item.wholes[i]) - room
	t.bytes += grown
	item.table.Hold(grown)
	return item.wholes[i]
}

package rank

import (
	"bytes"

	"github.com/tidaldb/tidal/daemon/query/columns"
)

// maxWholeBytes limits the full strings that a sort caches to half of a request's memory budget, or a
// thousand maximum-length strings.
const maxWholeBytes = 64 << 20

// cutTexts breaks ties between strings whose truncated column values are equal.
type cutTexts struct {
	columns []*columns.Attribute // one per key; nil for keys without a column
	bytes   int                  // total size of all sortable.wholes
}

// isCut reports whether item's value for key i may be truncated. t may be nil.
func (t *cutTexts) isCut(item *sortable, i int) bool {
	return t != nil && t.columns[i] != nil && t.columns[i].MayBeCut(item.values[i])
}

// whole returns item's full sort value for k, which is key i. An item is compared many times, so the value is
// cached while memory allows.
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

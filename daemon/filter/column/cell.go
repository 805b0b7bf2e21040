package column

import (
	"bytes"

	"github.com/tidaldb/tidal/daemon/filter/value"
)

// The cell of an item is its values in one column. Whole descriptions and long lists would double the size of the state, and are rarely
// filtered, so a cell is bounded.
const (
	// maxValueBytes is the size of a scalar in JSON above which only its beginning is stored.
	maxValueBytes = 256
	// maxCellBytes is the sum of the sizes of distinct values above which the cell is a reference.
	maxCellBytes = 2048
)

// reference is the cell that sends readers to the item. It has one empty value.
var reference = [][]byte{nil}

func isReference(cell [][]byte) bool { return len(cell) == 1 && len(cell[0]) == 0 }

// MayBeCut reports whether a value in the column of an attribute may stand for any text that begins with it.
//
// Such a value compares with every different value of a column as the whole text would, and so it does with the values and bounds of
// a filter, unless Beginning makes them equal to it. In these two cases readers need the item.
func MayBeCut(raw []byte) bool { return len(raw) > maxValueBytes }

// Beginning returns the shortest beginning of a text in canonical JSON that has more than maxValueBytes, again as JSON. A text without
// such a beginning is returned as it is.
func Beginning(text []byte) []byte {
	end := 1
	for end < maxValueBytes && end < len(text)-1 {
		switch {
		case text[end] != '\\':
			end++
		case text[end+1] == 'u':
			end += len(`\u0000`)
		default:
			end += len(`\n`)
		}
	}
	if end >= len(text)-1 {
		return text
	}
	return append(text[:end:end], '"')
}

// cut returns the form in which a column has a scalar, or false if no short form would compare like it.
func cut(raw []byte) ([]byte, bool) {
	if len(raw) <= maxValueBytes {
		return raw, true
	}
	if raw[0] != '"' {
		return nil, false
	}

	// Numbers and times are not compared by their bytes. So long a text can be one only if it consists of their characters.
	beginning := Beginning(raw)
	mayBeNumberOrTime := len(bytes.Trim(beginning, `"0123456789+-.,:eEtTzZ`)) == 0
	if !mayBeNumberOrTime {
		return beginning, true
	}
	return beginning, value.Of(beginning).Kind == value.KindText && value.Of(raw).Kind == value.KindText
}

// cellMaker turns the values of items into cells. The zero cellMaker is ready.
type cellMaker struct {
	distinct valueSet
	values   [][]byte
}

// cellAt returns the cell for the present values at a node, and the sum of its sizes. It is valid until the next call.
func (m *cellMaker) cellAt(p *paths, at int32) (cell [][]byte, size int) {
	m.distinct.reset()
	m.values = m.values[:0]
	for i := p.nodes[at].newest[present]; i != 0; i = p.leaves[i].earlier {
		if _, added := m.distinct.add(p.leaves[i].raw); !added {
			continue
		}
		short, ok := cut(p.leaves[i].raw)
		size += len(short)
		if !ok || size > maxCellBytes {
			return reference, 0
		}
		m.values = append(m.values, short)
	}
	return m.values, size
}

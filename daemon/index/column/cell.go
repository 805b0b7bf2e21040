package column

import (
	"bytes"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// A cell holds one item's values in one column. Its size is limited, because full descriptions and long lists
// would double the size of the state and are rarely filtered on.
const (
	// maxValueBytes is the JSON size above which a scalar is truncated.
	maxValueBytes = 256
	// maxCellBytes is the total size of distinct values above which a cell is replaced by a reference.
	maxCellBytes = 2048
)

// reference is a placeholder cell meaning that the values must be read from the item. It consists of one
// empty value.
var reference = [][]byte{nil}

func isReference(cell [][]byte) bool { return len(cell) == 1 && len(cell[0]) == 0 }

// MayBeCut reports whether raw, a value in an attribute column, may be a truncated string.
//
// A truncated value compares with other column values, and with a filter's values and bounds, just as the
// full string would. The exception is when the two are equal after truncation by Beginning, in which case
// readers must load the item.
func MayBeCut(raw []byte) bool { return len(raw) > maxValueBytes }

// Beginning truncates a canonical JSON string to its shortest prefix that exceeds maxValueBytes, and returns
// it as JSON. A shorter string is returned unchanged.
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

// cut returns raw as a column stores it, or false if truncating it would change how it compares.
func cut(raw []byte) ([]byte, bool) {
	if len(raw) <= maxValueBytes {
		return raw, true
	}
	if raw[0] != '"' {
		return nil, false
	}

	// Numbers and timestamps are not compared bytewise. A string this long can be one only if it consists
	// entirely of their characters.
	beginning := Beginning(raw)
	mayBeNumberOrTime := len(bytes.Trim(beginning, `"0123456789+-.,:eEtTzZ`)) == 0
	if !mayBeNumberOrTime {
		return beginning, true
	}
	return beginning, value.Of(beginning).Kind == value.KindText && value.Of(raw).Kind == value.KindText
}

// cellMaker builds cells from an item's values. The zero value is ready to use.
type cellMaker struct {
	distinct valueSet
	values   [][]byte
}

// cellAt returns the cell for the new values of node at, and its size in bytes. The cell is valid until the
// next call.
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

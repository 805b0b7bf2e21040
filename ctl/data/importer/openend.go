package importer

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// openEnd is the last cell of a file in which nothing marks the end of that cell. The zero value means that there is none.
type openEnd struct {
	id    string // of its item
	line  int
	field table.Field
}

// openEndOf returns the cell in the named column of last, the file's last row.
func openEndOf(last table.Row, idColumn, column string) openEnd {
	id, field := last.Field(idColumn), last.Field(column)
	if id == nil || field == nil {
		return openEnd{}
	}
	return openEnd{id: string(id.Text), line: last.Line, field: *field}
}

// shortens describes e if it is only the beginning of a value that its item or one of the variants has stored. Otherwise it
// returns "".
func (e openEnd) shortens(stored map[string]json.RawMessage) (description string) {
	var variants []map[string]json.RawMessage
	_ = json.Unmarshal(stored[variantsName], &variants) // Anything else is not a list of variants.

	beginning := bytes.TrimRight(e.field.JSON, `"]`) // of a string or a list
	for _, values := range append(variants, stored) {
		switch value := values[e.field.Name]; {
		case bytes.Equal(value, e.field.JSON):
			return ""
		case bytes.HasPrefix(value, beginning):
			description = fmt.Sprintf("line %d ends with %q where the collection has %s", e.line, api.Shortened(e.field.Text), api.Shortened([]byte(value)))
		}
	}
	return description
}

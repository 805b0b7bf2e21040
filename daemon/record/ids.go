package record

import (
	"fmt"
	"strings"
)

// IDs is a JSON array of ids, each spelled as in a record.
type IDs []string

// UnmarshalJSON implements json.Unmarshaler.
func (ids *IDs) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		return nil
	}
	var d Decoder
	d.reset(text)
	if err := d.open('['); err != nil {
		return err
	}
	for d.json.PeekKind() != ']' {
		value, err := d.value()
		if err != nil {
			return err
		}
		id, err := d.id(field{fmt.Sprintf("ids[%d]", len(*ids)), value})
		if err != nil {
			return err
		}
		*ids = append(*ids, strings.Clone(id)) // id aliases text, which the caller may reuse
	}
	return nil
}

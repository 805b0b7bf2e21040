package importer

import (
	"encoding/json"

	"github.com/tidaldb/tidal/ctl/data/table"
)

const (
	// nestedSample is the number of items whose nested fields are tallied. An exporter changes a field's type in all items
	// at once, so a sample shows it.
	nestedSample = 1000
	// maxNestedFields bounds the tally for objects that are keyed by user or by date.
	maxNestedFields = 1000
)

// addFields tallies the fields of an attribute that is an object or a list of objects, under paths such as "variants.price".
func (s *Stock) addFields(attribute string, v []byte) {
	// Other values have no fields, so decoding errors do not matter.
	var objects []map[string]json.RawMessage
	switch v[0] {
	case '[':
		_ = json.Unmarshal(v, &objects)
	case '{':
		objects = make([]map[string]json.RawMessage, 1)
		_ = json.Unmarshal(v, &objects[0])
	}

	for _, object := range objects {
		for name, value := range object {
			path := attribute + "." + name
			hasRoom := s.Has(path) || len(s.kinds) < maxNestedFields
			if hasRoom && value[0] != 'n' && !isBlank(value) {
				s.addValue(path, value)
			}
		}
	}
}

// nestedNumbersAsText returns the paths of the nested fields that are numbers in the collection, but text in the file.
func (c *Comparison) nestedNumbersAsText() (paths []string) {
	for _, path := range c.nested.names() {
		before, _ := c.nested.usual(path)
		after, _ := c.file.nested.usual(path)
		if before == table.Number && after == table.Text {
			paths = append(paths, path)
		}
	}
	return paths
}

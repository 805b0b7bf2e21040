package importer

import (
	"bytes"
	"encoding/json"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// Spellings collects the stored strings that an import must keep as written. The zero value is ready to use.
type Spellings struct {
	stored table.Spellings
}

// Add records the strings of a stored item and its variants.
func (s *Spellings) Add(attrs []byte) {
	// Most items have no such string, and need not be parsed.
	if !bytes.Contains(attrs, []byte(`.0"`)) && !bytes.Contains(attrs, []byte(`\\n`)) {
		return
	}

	var values map[string]any
	_ = json.Unmarshal(attrs, &values) // The cluster always returns a valid object.
	s.addStrings(values)

	variants, _ := values[variantsName].([]any)
	for _, variant := range variants {
		values, _ := variant.(map[string]any)
		s.addStrings(values)
	}
}

func (s *Spellings) addStrings(values map[string]any) {
	for name, value := range values {
		if text, isString := value.(string); isString {
			s.stored.Add(name, text)
		}
	}
}

// KeepSpellings calls table.Reader.KeepSpellings. It must be called before any rows are read.
func (f *File) KeepSpellings(s Spellings) { f.reader.KeepSpellings(s.stored) }

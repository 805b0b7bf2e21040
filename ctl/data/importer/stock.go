package importer

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// objectKind is the kind of a JSON object. Package table has no column type for it.
const objectKind table.Type = "object"

// Stock tallies the value types of each attribute across a set of items. The zero value is ready to use.
type Stock struct {
	items   uint64
	kinds   map[string]map[table.Type]uint64
	varying map[string]bool // attributes that occur in variants

	filled   map[string]uint64 // the number of items in which each attribute is not blank
	variants variantTally      // of all items
}

// Add tallies an item's non-null attributes and returns them.
func (s *Stock) Add(attrs []byte) (values map[string]json.RawMessage) {
	_ = json.Unmarshal(attrs, &values) // The cluster always returns a valid object.
	maps.DeleteFunc(values, func(_ string, v json.RawMessage) bool { return v[0] == 'n' })
	if s.items == 0 {
		s.varying, s.filled = map[string]bool{}, map[string]uint64{}
		s.variants.filled = map[string]uint64{}
	}

	s.items++
	for name, v := range values {
		s.addValue(name, v)
		if !isBlank(v) {
			s.filled[name]++
		}
	}

	tally := tallyVariants(values[variantsName])
	s.variants.variants += tally.variants
	for name, n := range tally.filled {
		s.variants.filled[name] += n
	}

	maps.Copy(s.varying, variantNames(values[variantsName]))
	return values
}

// isBlank reports whether a JSON value is an empty string, a placeholder such as "#N/A", or a list or an object that contains
// nothing but such values and nulls.
func isBlank(v []byte) bool {
	switch v[0] {
	case '"':
		return table.IsMissing(v[1 : len(v)-1])
	case '[', '{':
		return !containsValue(v)
	}
	return false
}

// containsValue reports whether a JSON list or object has an element, at any depth, that is neither null nor blank.
func containsValue(v []byte) bool {
	d := jsontext.NewDecoder(bytes.NewBuffer(v))
	for {
		token, err := d.ReadToken()
		if err != nil {
			return !errors.Is(err, io.EOF)
		}

		switch token.Kind() {
		case '0', 't', 'f':
			return true
		case '"':
			container, length := d.StackIndex(d.StackDepth())
			isName := container == '{' && length%2 == 1
			if !isName && !table.IsMissing([]byte(token.String())) {
				return true
			}
		}
	}
}

// isUsual reports whether most items have a value for an attribute.
func (s *Stock) isUsual(name string) bool { return 2*s.filled[name] > s.items }

// variantNames returns the attribute names used in a JSON list of variants.
func variantNames(list []byte) map[string]bool {
	var variants []map[string]json.RawMessage
	_ = json.Unmarshal(list, &variants) // Anything else is not a list of variants.

	names := map[string]bool{}
	for _, variant := range variants {
		for name := range variant {
			names[name] = true
		}
	}
	return names
}

func (s *Stock) addValue(name string, v []byte) {
	kind := table.Number
	switch v[0] {
	case '"':
		kind = table.Text
		if len(v) >= len(`"2025-04-03"`) && v[5] == '-' && value.Of(v).Kind == value.KindTime {
			kind = table.Date
		}
	case 't', 'f':
		kind = table.Boolean
	case '[':
		kind = table.List
	case '{':
		kind = objectKind
	}
	if s.kinds == nil {
		s.kinds = map[string]map[table.Type]uint64{}
	}
	if s.kinds[name] == nil {
		s.kinds[name] = map[table.Type]uint64{}
	}
	s.kinds[name][kind]++
}

func (s *Stock) names() []string { return slices.Sorted(maps.Keys(s.kinds)) }

// Has reports whether any item has the named attribute.
func (s *Stock) Has(name string) bool { return s.kinds[name] != nil }

// usual returns the kind shared by 90% of an attribute's values, if any, and the number of values.
func (s *Stock) usual(name string) (usual table.Type, values uint64) {
	for _, n := range s.kinds[name] {
		values += n
	}
	for kind, n := range s.kinds[name] {
		if isNearlyAll(n, values) {
			usual = kind
		}
	}
	return usual, values
}

// Types returns the column types that keep a file consistent with the items in s and with the declared
// attributes.
func (s *Stock) Types(columns []table.Column, declared map[string]string) map[string]table.Type {
	types := map[string]table.Type{}
	for _, c := range columns {
		kind, _ := s.usual(c.Name)
		if t, ok := declared[c.Name]; ok && c.Type != table.Date {
			kind = map[string]table.Type{"string": table.Text, "number": table.Number, "bool": table.Boolean, "strings": table.List}[t]
		}
		if kind != "" && kind != table.Date && kind != objectKind {
			types[c.Name] = kind
		}
	}
	return types
}

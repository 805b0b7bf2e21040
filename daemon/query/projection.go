package query

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Projection selects a subset of an item's attributes.
type Projection []projected

// projected is a member of an object that a Projection may choose.
type projected struct {
	key    []byte     // its name, as a JSON string
	whole  bool       // all of its value is chosen
	within Projection // otherwise, these parts are
}

// NewProjection returns the Projection for names of attributes, or paths into objects such as brand.name. Because a name may
// itself contain dots, a path chooses every attribute that it can mean.
func NewProjection(paths []string) Projection {
	whole, within := map[string]bool{}, map[string][]string{}
	for _, path := range paths {
		whole[path] = true
	}
	for _, path := range paths {
		if name, rest, ok := strings.Cut(path, "."); ok && !whole[name] {
			within[name] = append(within[name], rest)
		}
	}
	for name := range within {
		whole[name] = false
	}
	var p Projection
	for _, name := range slices.Sorted(maps.Keys(whole)) {
		p = append(p, projected{key: entity.AppendString(nil, name), whole: whole[name], within: NewProjection(within[name])})
	}
	return p
}

// Of returns the JSON object attrs with only the chosen attributes.
func (p Projection) Of(attrs []byte) []byte { return p.appendObject(nil, attrs) }

func (p Projection) appendObject(b, object []byte) []byte {
	b = append(b, '{')
	start := len(b)
	for _, m := range p {
		value, _ := entity.AttributeOf(object, m.key)
		if len(value) == 0 || !m.whole && value[0] != '{' && value[0] != '[' {
			continue
		}
		if len(b) > start {
			b = append(b, ',')
		}
		b = append(append(b, m.key...), ':')
		switch {
		case m.whole:
			b = append(b, value...)
		case value[0] == '{':
			b = m.within.appendObject(b, value)
		default:
			b = m.within.appendArray(b, value)
		}
	}
	return append(b, '}')
}

// appendArray appends the chosen parts of the objects in an array.
func (p Projection) appendArray(b, array []byte) []byte {
	b = append(b, '[')
	start := len(b)
	for element := range entity.Elements(array) {
		if element[0] != '{' {
			continue
		}
		if len(b) > start {
			b = append(b, ',')
		}
		b = p.appendObject(b, element)
	}
	return append(b, ']')
}

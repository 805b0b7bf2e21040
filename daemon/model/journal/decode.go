package journal

import (
	"encoding/json"
	"reflect"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

var factTypes = sync.OnceValue(func() map[Kind]reflect.Type {
	types := map[Kind]reflect.Type{}
	for _, spec := range Kinds() {
		types[spec.Fact.Kind()] = reflect.TypeOf(spec.Fact)
	}
	return types
})

// Decode returns the fact in an event from the API, as a value of the type that Kinds lists for its kind. Fields that
// the event's version did not have are zero. It returns nil if the kind is unknown or the fields are malformed.
func Decode(e api.Event) Fact {
	factType, known := factTypes()[Kind(e.Kind)]
	if !known {
		return nil
	}

	decoded := reflect.New(factType)
	if json.Unmarshal(e.Fields, decoded.Interface()) != nil {
		return nil
	}
	return decoded.Elem().Interface().(Fact)
}

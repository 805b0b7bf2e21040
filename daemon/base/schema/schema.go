// Package schema makes JSON Schemas (draft 2020-12) of Go types, as encoding/json writes them.
//
// What a schema says: every field that is always there is required; a pointer, a list or a map that may
// be unknown may be null; numbers that Go keeps without a sign are not negative. What it does not say:
// which words an enumeration has, and that there are no other fields, for both may grow. A field of a request states its
// limits in the tags enum, minimum, maximum, minLength and maxLength.
//
// It is pure. Callers: package openapi, and the command schema of tidalctl.
package schema

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// draft names the dialect.
const draft = "https://json-schema.org/draft/2020-12/schema"

// Schema is a schema, or a part of one. The zero Schema admits everything.
type Schema struct {
	Dialect     string      `json:"$schema,omitempty"`
	ID          string      `json:"$id,omitempty"`
	Ref         string      `json:"$ref,omitempty"`
	AnyOf       []*Schema   `json:"anyOf,omitempty"`
	Description string      `json:"description,omitempty"`
	Const       string      `json:"const,omitempty"`
	Type        Types       `json:"type,omitempty"`
	Format      string      `json:"format,omitempty"`
	Enum        []string    `json:"enum,omitempty"`
	Minimum     json.Number `json:"minimum,omitempty"`
	Maximum     json.Number `json:"maximum,omitempty"`
	MinLength   json.Number `json:"minLength,omitempty"`
	MaxLength   json.Number `json:"maxLength,omitempty"`
	MinItems    json.Number `json:"minItems,omitempty"`
	MaxItems    json.Number `json:"maxItems,omitempty"`
	Properties  *Properties `json:"properties,omitempty"`
	Required    []string    `json:"required,omitempty"`
	Items       *Schema     `json:"items,omitempty"`
	// Values is the *Schema of what a map holds, or a bool: whether an object may have other fields.
	Values any `json:"additionalProperties,omitempty"`
}

// Types is one name of a type, or several.
type Types []string

// MarshalJSON writes one name alone.
func (t Types) MarshalJSON() ([]byte, error) {
	if len(t) == 1 {
		return json.Marshal(t[0])
	}
	return json.Marshal([]string(t))
}

// Properties are the fields of an object, in the order in which they are written.
type Properties []Property

// Property is one field.
type Property struct {
	Name   string
	Schema *Schema
}

// MarshalJSON writes an object that keeps the order.
func (p Properties) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, x := range p {
		if i > 0 {
			b.WriteByte(',')
		}
		part, err := json.Marshal(x.Schema)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&b, "%q:%s", x.Name, part)
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

// Document makes the schema of a document: an object that begins with the field "schema", which is id,
// followed by the fields of value, a struct. It panics on a type that has no schema, which a test
// finds.
func Document(id, description string, value any) *Schema {
	s := Components(nil).of(reflect.TypeOf(value))
	s.Dialect, s.ID, s.Description = draft, id, description
	*s.Properties = append(Properties{{"schema", &Schema{Const: id}}}, *s.Properties...)
	s.Required = append([]string{"schema"}, s.Required...)
	return s
}

// Components has the schemas of structs, by type, for the section components/schemas of an OpenAPI document. Other schemas refer
// to them, and numbers have their size: generators of clients need both. A nil Components does neither.
type Components map[reflect.Type]*Schema

// Name returns the name of a struct in an OpenAPI document.
func Name(t reflect.Type) string { return strings.ToUpper(t.Name()[:1]) + t.Name()[1:] }

// Of returns the schema of the type of value, and adds its structs to c. It panics as Document does.
func (c Components) Of(value any) *Schema { return c.of(reflect.TypeOf(value)) }

// of makes the schema of a value of type t that is there.
func (c Components) of(t reflect.Type) *Schema {
	switch {
	case t.Kind() == reflect.Pointer:
		return c.of(t.Elem())
	case t == reflect.TypeFor[time.Time]():
		return &Schema{Type: Types{"string"}, Format: "date-time"}
	case t == reflect.TypeFor[json.RawMessage](), t.Kind() == reflect.Interface:
		return &Schema{}
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return &Schema{Type: Types{"string"}}
	}
	switch t.Kind() {
	case reflect.Bool:
		return &Schema{Type: Types{"boolean"}}
	case reflect.String:
		return &Schema{Type: Types{"string"}}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return &Schema{Type: Types{"integer"}, Format: c.format(t, "int32", "int64")}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return &Schema{Type: Types{"integer"}, Format: c.format(t, "int32", "int64"), Minimum: "0"}
	case reflect.Float32, reflect.Float64:
		return &Schema{Type: Types{"number"}, Format: c.format(t, "float", "double")}
	case reflect.Slice, reflect.Array:
		return &Schema{Type: Types{"array"}, Items: c.of(t.Elem())}
	case reflect.Map:
		return &Schema{Type: Types{"object"}, Values: c.of(t.Elem())}
	case reflect.Struct:
		return c.object(t)
	}
	panic(fmt.Sprintf("schema: %s has none", t))
}

// format returns the name for the size of a number: small up to 32 bits.
func (c Components) format(t reflect.Type, small, large string) string {
	switch {
	case c == nil:
		return ""
	case t.Bits() <= 32:
		return small
	}
	return large
}

func (c Components) object(t reflect.Type) *Schema {
	s := &Schema{Type: Types{"object"}, Properties: &Properties{}}
	if c == nil || t.Name() == "" {
		c.addFields(s, t)
		return s
	}
	if c[t] == nil {
		c[t] = s // first, because a field may have the same type
		c.addFields(s, t)
	}
	return &Schema{Ref: "#/components/schemas/" + Name(t)}
}

// addFields adds the fields of a struct, and in the place of an embedded struct the fields of that.
func (c Components) addFields(s *Schema, t reflect.Type) {
	for f := range t.Fields() {
		tag, tagged := f.Tag.Lookup("json")
		name, options, _ := strings.Cut(tag, ",")
		switch {
		case f.Anonymous && !tagged:
			c.addFields(s, f.Type)
			continue
		case !f.IsExported() || tag == "-":
			continue
		case name == "":
			name = f.Name
		}
		part := c.of(f.Type)
		if hasOption(options, "string") {
			part = &Schema{Type: Types{"string"}}
		}
		part.limit(f.Tag)
		if !hasOption(options, "omitempty") && !hasOption(options, "omitzero") {
			s.Required = append(s.Required, name)
			if mayBeNil(f.Type) {
				part = part.orNull()
			}
		}
		*s.Properties = append(*s.Properties, Property{name, part})
	}
}

// limit adds the limits in the tag of a field.
func (s *Schema) limit(tag reflect.StructTag) {
	if words, ok := tag.Lookup("enum"); ok {
		s.Enum = strings.Split(words, ",")
	}
	s.Minimum, s.Maximum = cmp.Or(json.Number(tag.Get("minimum")), s.Minimum), json.Number(tag.Get("maximum"))
	s.MinLength, s.MaxLength = json.Number(tag.Get("minLength")), json.Number(tag.Get("maxLength"))
}

func (s *Schema) orNull() *Schema {
	if s.Ref != "" {
		return &Schema{AnyOf: []*Schema{s, {Type: Types{"null"}}}}
	}
	if len(s.Type) > 0 {
		s.Type = append(s.Type, "null")
	}
	return s
}

func hasOption(options, want string) bool {
	for o := range strings.SplitSeq(options, ",") {
		if o == want {
			return true
		}
	}
	return false
}

// mayBeNil reports whether encoding/json may write a value of type t as null.
func mayBeNil(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		return true
	}
	return false
}

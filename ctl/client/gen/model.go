package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// model is a language-independent description of the declarations to generate.
type model struct {
	objects []object // in dependency order
	tables  []table
}

// object is a named type with fields.
type object struct {
	name, doc string
	fields    []field
	input     bool // applications pass it to a client
	generic   bool // it contains the attributes of an item
}

type field struct {
	name, doc string
	optional  bool
	types     union
}

// union lists the types that a value may have.
type union []term

type term struct {
	kind    kind
	name    string // the type name for kindObject, or the enum value for kindWord
	generic bool   // whether a kindObject has a type parameter
	element union  // the element type for kindList and kindMap
}

type kind int

const (
	kindAny kind = iota
	kindNull
	kindString
	kindInteger
	kindNumber
	kindBoolean
	kindWord // one value of an enumeration
	kindList
	kindMap
	kindObject
	kindAttrs // the attributes of an item

	// For these kinds, the clients convert native values such as UUIDs, datetimes and NumPy arrays.
	kindID
	kindTime
	kindVector
)

func (u union) isGeneric() bool {
	return slices.ContainsFunc(u, func(t term) bool { return t.kind == kindAttrs || t.generic || t.element.isGeneric() })
}

func (u union) withoutNull() union {
	return slices.DeleteFunc(slices.Clone(u), func(t term) bool { return t.kind == kindNull })
}

var (
	// inputs and outputs are the components that the methods of the clients take and return.
	inputs  = []string{"Signal", "Embedding", "Schema"}
	outputs = []string{"SearchAnswer", "FeedAnswer", "ItemList", "ItemAnswer", "UserHistory", "Collections", "CollectionAnswer", "Change", "Problem"}

	// pageLists are the lists that applications loop over. The document permits null there, and the clients return an empty list.
	pageLists = []string{"collections", "hidden", "interactions", "items", "results"}
)

// builder collects a model.
type builder struct {
	doc   *document
	model model
	seen  map[string]bool
	err   error
}

func modelOf(doc *document) (model, error) {
	b := &builder{doc: doc, seen: map[string]bool{}}
	for _, name := range inputs {
		b.component(name, true)
	}
	for _, name := range outputs {
		b.component(name, false)
	}
	for _, r := range routes {
		b.parameters(r)
	}
	b.settings()
	return b.model, b.err
}

// component adds a schema of the document to the model, unless it has been added, and returns a reference to it.
func (b *builder) component(name string, input bool) term {
	s := b.doc.Components.Schemas[name]
	if s == nil {
		b.err = errors.Join(b.err, fmt.Errorf("the document has no schema %s", name))
		return term{}
	}
	if !b.seen[name] {
		b.seen[name] = true
		o := b.objectOf(name, s, input)
		b.model.objects = append(b.model.objects, o)
	}

	generic := slices.ContainsFunc(b.model.objects, func(o object) bool { return o.name == name && o.generic })
	return term{kind: kindObject, name: name, generic: generic}
}

func (b *builder) objectOf(name string, s *schema, input bool) object {
	o := object{name: name, doc: s.Description, input: input}
	for _, key := range slices.Sorted(maps.Keys(s.Properties)) {
		if input && key == "collection" {
			continue // The client adds it.
		}

		property := s.Properties[key]
		f := field{name: key, doc: property.Description, optional: !slices.Contains(s.Required, key), types: b.unionOf(property, input)}
		switch {
		case key == "attrs":
			f.types = union{{kind: kindAttrs}}
		case name == "Problem" && key == "code": // Newer servers may add error codes.
			f.types = union{{kind: kindString}}
		case name == "Rule" && key == "hide": // A member also accepts integers.
			f.types = union{{kind: kindList, element: union{{kind: kindID}}}}
		case name == "RulePreview" && key == "rules": // Null leaves a rule out.
			f.types = union{{kind: kindMap, element: union{b.component("Rule", input), {kind: kindNull}}}}
		case slices.Contains(outputs, name) && slices.Contains(pageLists, key):
			f.types = f.types.withoutNull()
		}
		o.fields = append(o.fields, f)
		o.generic = o.generic || f.types.isGeneric()
	}
	return o
}

// unionOf returns the types of the values that satisfy s.
func (b *builder) unionOf(s *schema, input bool) union {
	if s == nil {
		return union{{kind: kindAny}}
	}
	if s.Ref != "" {
		return union{b.component(s.target(), input)}
	}

	var u union
	for _, alternative := range slices.Concat(s.OneOf, s.AnyOf) {
		u = append(u, b.unionOf(alternative, input)...)
	}
	u = append(u, b.termsOf(s, input)...)
	if s.is("null") {
		u = append(u, term{kind: kindNull})
	}
	if len(u) == 0 {
		return union{{kind: kindAny}}
	}
	return u
}

// termsOf returns the types other than null that the keywords "type" and "enum" of s permit.
func (b *builder) termsOf(s *schema, input bool) (u union) {
	for _, value := range s.Enum {
		if word, ok := value.(string); ok {
			u = append(u, term{kind: kindWord, name: word})
		}
	}
	switch {
	case len(u) > 0:
		return u
	case input && s.is("string") && s.is("integer"):
		return union{{kind: kindID}}
	case input && s.is("string") && s.is("number"):
		return union{{kind: kindTime}}
	case input && s.Items != nil && s.Items.Format == "float":
		return union{{kind: kindVector}}
	}

	scalars := map[string]kind{"string": kindString, "integer": kindInteger, "number": kindNumber, "boolean": kindBoolean}
	for _, name := range s.Type {
		switch name {
		case "null":
		case "array":
			u = append(u, term{kind: kindList, element: b.unionOf(s.Items, input)})
		case "object":
			u = append(u, term{kind: kindMap, element: b.unionOf(s.AdditionalProperties, input)})
		default:
			u = append(u, term{kind: scalars[name]})
		}
	}
	return u
}

package main

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
)

// document is the part of an OpenAPI document that the generator reads.
type document struct {
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]*schema }
}

type operation struct {
	Parameters  []parameter
	RequestBody struct {
		Content map[string]struct{ Schema *schema }
	}
}

type parameter struct {
	Name, In, Description string
	Explode               *bool // defaults to true, which repeats the parameter for each array element
	Schema                *schema
}

type schema struct {
	Ref                  string `json:"$ref"`
	Type                 typeNames
	Format, Description  string
	Enum                 []any
	OneOf, AnyOf         []*schema
	Items                *schema
	Properties           map[string]*schema
	Required             []string
	AdditionalProperties *schema
}

// UnmarshalJSON also accepts the schemas true and false, and reads both as a schema without constraints.
func (s *schema) UnmarshalJSON(raw []byte) error {
	if text := string(raw); text == "true" || text == "false" {
		return nil
	}
	type fields schema
	return json.Unmarshal(raw, (*fields)(s))
}

func (s *schema) is(typeName string) bool { return slices.Contains(s.Type, typeName) }

// target returns the name of the component that s refers to.
func (s *schema) target() string { return path.Base(s.Ref) }

// typeNames is the value of the "type" keyword: either one name or a list of names.
type typeNames []string

func (t *typeNames) UnmarshalJSON(raw []byte) error {
	var name string
	if json.Unmarshal(raw, &name) == nil {
		*t = typeNames{name}
		return nil
	}
	return json.Unmarshal(raw, (*[]string)(t))
}

func parseDocument(raw []byte) (*document, error) {
	var doc document
	if err := json.Unmarshal(raw, &doc); err != nil {
		return nil, fmt.Errorf("parse the OpenAPI document: %w", err)
	}
	return &doc, nil
}

// bodyOf returns the properties of the JSON body of an operation, or nil if it has no body.
func (d *document) bodyOf(op operation) map[string]*schema {
	body := op.RequestBody.Content["application/json"].Schema
	if body == nil {
		return nil
	}
	if body.Ref != "" {
		body = d.Components.Schemas[body.target()]
	}
	return body.Properties
}

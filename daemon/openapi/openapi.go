// Package openapi makes the OpenAPI 3.1 document of the HTTP surface from the table of routes, the types of package api, and the
// texts in descriptions.go.
//
// Callers: httpd serves the document, and its tests compare the document with real responses.
package openapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// Route is what the document needs of a row in the table of routes.
type Route struct {
	Method, Path string
	Like         string    // the path whose description applies: Path or, for the sharded collection, Path without its prefix
	Params       []string  // of the query
	Role         auth.Role // that a key needs; empty: the route needs no key
	Stream       bool      // the body has one JSON object a line
}

// Document returns the document as JSON. maxTimeout is the largest value of api.HeaderTimeout. It fails if a route or a parameter
// has no description, and if a description or an example has no route.
func Document(routes []Route, maxTimeout time.Duration) ([]byte, error) {
	const prefix = "#/components/schemas/"
	reg := huma.NewMapRegistry(prefix, schemaName)
	described, params := descriptions(), parameters()
	for name := range described {
		if !slices.ContainsFunc(routes, func(rt Route) bool { return rt.Method+" "+rt.Path == name }) {
			return nil, fmt.Errorf("%s is described and is no route", name)
		}
	}
	for name := range examples() {
		if described[name].body == nil {
			return nil, fmt.Errorf("%s has an example and is no route with a body", name)
		}
	}
	paths := object{}
	for _, rt := range routes {
		d, ok := described[rt.Method+" "+rt.Like]
		if rt.Like != rt.Path {
			d.summary += ", in the collection \"" + api.ShardedCollection + "\" by default"
		}
		if !ok {
			return nil, fmt.Errorf("route %s %s is not described", rt.Method, rt.Path)
		}
		path, ok := paths[rt.Path].(object)
		if !ok {
			path = object{}
			paths[rt.Path] = path
		}
		op, err := operationOf(reg, rt, d, params)
		if err != nil {
			return nil, err
		}
		path[strings.ToLower(rt.Method)] = op
	}
	problem := reg.Schema(reflect.TypeFor[api.Problem](), true, "")
	schemas := reg.Map()
	schemas["Problem"].Properties["code"].Enum = codeWords()
	for name, s := range schemas {
		finish(s, reg.TypeFromRef(prefix+name))
	}
	header := func(description string) object {
		return object{"description": description, "schema": object{"type": "string"}}
	}
	return json.Marshal(object{
		"openapi": "3.1.0",
		"info": object{
			"title": "Tidal", "version": "1",
			"description": "Any member answers for the whole cluster. Fields are only added; what is not known is null. Every error is a problem with one of the codes.",
			"license":     object{"name": "Apache 2.0", "identifier": "Apache-2.0"},
		},
		"servers": []object{{"url": "/", "description": "the member that serves this document, or any other one"}},
		"tags":    tags(),
		"paths":   paths,
		"components": object{
			"schemas": schemas,
			"responses": object{"Problem": object{
				"description": "An error", "content": object{api.ProblemType: object{"schema": problem}},
			}},
			"parameters": object{
				"Cluster": object{"name": api.HeaderCluster, "in": "header", "description": "the cluster that the request is meant for", "schema": object{"type": "string"}},
				"Timeout": object{
					"name": api.HeaderTimeout, "in": "header", "description": "how long the caller waits, in milliseconds",
					"schema": object{"type": "integer", "minimum": 1, "maximum": maxTimeout.Milliseconds()},
				},
			},
			"headers": object{
				"Member": header("who answered"), "Term": header("in which term"),
				"Index": header("the applied index that the answer reflects; of an acknowledged write, that of its entry"),
			},
			"securitySchemes": object{"key": object{"type": "http", "scheme": "bearer", "description": "An API key, if the cluster has any. The roles that a route lists are those that the key needs: " +
				"read (data, change feeds and the status), write (data), operate (changes of the cluster), publish (events to a fleet hub). Without a valid key the answer is 401 unauthorized, without the role 403 not_allowed."}},
		},
	})
}

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

// operationOf describes one route.
func operationOf(reg huma.Registry, rt Route, d described, known map[string]object) (object, error) {
	op := object{"summary": d.summary, "operationId": operationID(rt), "tags": []string{tagOf(rt)}}
	list := []object{}
	for _, m := range pathParameter.FindAllStringSubmatch(rt.Path, -1) {
		list = append(list, object{"name": m[1], "in": "path", "required": true, "schema": object{"type": "string", "minLength": 1, "maxLength": api.MaxIDBytes}})
	}
	for _, name := range rt.Params {
		p, ok := known[name]
		if !ok {
			return nil, fmt.Errorf("parameter %s of %s %s is not described", name, rt.Method, rt.Path)
		}
		list = append(list, object{"name": name, "in": "query", "description": p["description"], "schema": p["schema"]})
	}
	if rt.Role != "" {
		list = append(list, object{"$ref": "#/components/parameters/Cluster"}, object{"$ref": "#/components/parameters/Timeout"})
	}
	if len(list) > 0 {
		op["parameters"] = list
	}
	if d.body != nil {
		schema := any(reg.Schema(reflect.TypeOf(d.body), true, ""))
		if d.array {
			schema = object{"oneOf": []any{schema, object{"type": "array", "minItems": 1, "maxItems": api.MaxRecords, "items": schema}}}
		}
		media := "application/json"
		if rt.Stream {
			media = api.NDJSONType
		}
		content := object{"schema": schema}
		if example, ok := examples()[rt.Method+" "+rt.Path]; ok {
			content["example"] = json.RawMessage(example)
		}
		op["requestBody"] = object{"required": true, "content": object{media: content}}
	}
	if rt.Role != "" {
		op["security"] = []object{{}, {"key": []auth.Role{rt.Role}}}
	}
	answers := object{"default": object{"$ref": "#/components/responses/Problem"}}
	for status, value := range d.answers {
		a := object{"description": http.StatusText(status), "headers": object{
			api.HeaderMember: object{"$ref": "#/components/headers/Member"},
			api.HeaderTerm:   object{"$ref": "#/components/headers/Term"},
			api.HeaderIndex:  object{"$ref": "#/components/headers/Index"},
		}}
		if value != nil {
			media := "application/json"
			if d.lines {
				media = api.NDJSONType
			}
			a["content"] = object{media: object{"schema": schemaOf(reg, value)}}
			if value == (aFile{}) {
				a["content"] = object{"application/octet-stream": object{}}
			}
		}
		answers[strconv.Itoa(status)] = a
	}
	op["responses"] = answers
	return op, nil
}

func schemaOf(reg huma.Registry, value any) any {
	shapes, ok := value.(oneOf)
	if !ok {
		return reg.Schema(reflect.TypeOf(value), true, "")
	}
	var all []any
	for _, shape := range shapes {
		all = append(all, reg.Schema(reflect.TypeOf(shape), true, ""))
	}
	return object{"oneOf": all}
}

// operationID is a name for generated clients: "getItem" of GET /items/{id}.
func operationID(rt Route) string {
	words := strings.FieldsFunc(pathParameter.ReplaceAllString(rt.Path, "By-$1"), func(r rune) bool { return r == '/' || r == '-' || r == '.' })
	id := strings.ToLower(rt.Method)
	for _, w := range words {
		id += strings.ToUpper(w[:1]) + w[1:]
	}
	return id
}

// schemaName gives the types of this package a name for readers.
func schemaName(t reflect.Type, hint string) string {
	switch t {
	case reflect.TypeFor[anyItem]():
		return "Item"
	case reflect.TypeFor[anyLine]():
		return "Line"
	}
	return huma.DefaultSchemaNamer(t, hint)
}

func codeWords() []any {
	var words []any
	for _, c := range api.Codes() {
		words = append(words, string(c.Code))
	}
	return words
}

// finish says of a schema what the registry does not know: answers may get more fields, and a part that
// is a pointer may be null.
func finish(s *huma.Schema, t reflect.Type) {
	if !requestOf(t) {
		s.AdditionalProperties = nil
	}
	if t == nil || t.Kind() != reflect.Struct {
		return
	}
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		p := s.Properties[name]
		if p != nil && p.Ref != "" && f.Type.Kind() == reflect.Pointer && !strings.Contains(options, "omitempty") {
			s.Properties[name] = &huma.Schema{AnyOf: []*huma.Schema{{Ref: p.Ref}, {Type: "null"}}}
		}
	}
}

// requestOf reports whether t is sent to a member, which takes no field that it does not know.
func requestOf(t reflect.Type) bool {
	for _, d := range descriptions() {
		if d.body != nil && reflect.TypeOf(d.body) == t {
			return true
		}
	}
	return t == reflect.TypeFor[api.SignalType]()
}

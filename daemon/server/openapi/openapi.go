// Package openapi makes the OpenAPI 3.1 document of the HTTP surface from the table of routes, the types of package api, and
// four tables of its own: routes and parameters in descriptions.go, what differs by route in operations.go, the texts of fields in
// fields.txt, and their limits in limits.go.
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

	"github.com/tidaldb/tidal/daemon/base/schema"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// Route is what the document needs of a row in the table of routes.
type Route struct {
	Method, Path string
	Like         string    // the path whose description applies: Path or, for the sharded collection, Path without its prefix
	Params       []string  // of the query
	Role         auth.Role // that a key needs; empty: the route needs no key
	NarrowRole   auth.Role // permits it, too; empty: no other role does
	Stream       bool      // the body has one JSON object a line
	MaxBody      int64     // the largest body in bytes, unless it is a stream
}

// Document returns the document as JSON. maxTimeout is the largest value of api.HeaderTimeout. It fails if a route or a parameter
// has no description, and if a description or an example has no route.
func Document(routes []Route, maxTimeout time.Duration) ([]byte, error) {
	components := schema.Components{}
	described, params := descriptions(), parameters()
	for name := range described {
		if !slices.ContainsFunc(routes, func(rt Route) bool { return rt.Method+" "+rt.Path == name }) {
			return nil, fmt.Errorf("%s is described, but is not a route", name)
		}
	}
	for name := range examples() {
		if described[name].body == nil {
			return nil, fmt.Errorf("%s has an example, but is not a route with a body", name)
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
		op, err := operationOf(components, rt, d, params)
		if err != nil {
			return nil, err
		}
		path[strings.ToLower(rt.Method)] = op
	}
	problem := components.Of(api.Problem{})
	components.Of(api.RankRequest{}) // Only a rule refers to it.
	schemas, err := byName(components)
	if err != nil {
		return nil, err
	}
	return json.Marshal(object{
		"openapi": "3.1.0",
		"info": object{
			"title": "Tidal", "version": "1",
			"description": "Tidal is a replicated database for search and recommendations. You can send requests to any member of the cluster. New versions only add fields, and unknown values are null. Every error is an RFC 9457 problem with a stable code.",
			"license":     object{"name": "Apache 2.0", "identifier": "Apache-2.0"},
		},
		"servers": []object{{"url": "/", "description": "the member that serves this document; any other member works too"}},
		"tags":    tags(),
		"paths":   paths,
		"components": object{
			"schemas": schemas,
			"responses": object{"Problem": object{
				"description": "An error", "content": object{api.ProblemType: object{"schema": problem}},
				"headers": object{"Retry-After": anyText("the number of seconds to wait before retrying")},
			}},
			"parameters": object{
				"IdempotencyKey": object{
					"name": "Idempotency-Key", "in": "header", "schema": object{"type": "string", "minLength": 1, "maxLength": api.MaxIDBytes},
					"description": "makes the request safe to retry for at least 12 hours: it is applied once, and a retry gets the original response. " +
						"A different request with the same key fails with 422 idempotency_mismatch.",
				},
				"Duplex":      inHeader("Tidal-Duplex", choice("when the response starts: immediately (full), or after the request body has ended (half)", "full", "half")),
				"LastEventID": inHeader("Last-Event-ID", anyText("equivalent to the after parameter, for server-sent events")),
				"IfNoneMatch": inHeader("If-None-Match", anyText("entity tags, or * for any: if one matches, a read returns 304 and a write fails with 412 precondition_failed")),
				"IfMatch":     inHeader("If-Match", anyText("entity tags, or * for any: unless one matches, the request fails with 412 precondition_failed")),
				"Cluster":     inHeader(api.HeaderCluster, anyText("the cluster that the request is meant for")),
				"Timeout":     inHeader(api.HeaderTimeout, number("the caller's timeout in milliseconds", 1, uint64(maxTimeout.Milliseconds()))),
			},
			"headers": object{
				"Member": anyText("the member that responded"), "Term": anyText("the responding member's Raft term"),
				"Index": anyText("the applied index that the response reflects, or the log index of an acknowledged write"),
			},
			"securitySchemes": object{"key": object{"type": "http", "scheme": "bearer", "description": "An API key, if the cluster uses them. Each route lists the roles that grant access to it: " +
				"read (data, change feeds and status), search (searches and ranked feeds only), backup (snapshots), write (data), operate (cluster changes) and publish (fleet events). A request without a valid key fails with 401 unauthorized, and one without the required role with 403 not_allowed."}},
		},
	})
}

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

// operationOf describes one route.
func operationOf(components schema.Components, rt Route, d described, known map[string]object) (object, error) {
	op := object{"summary": d.summary, "operationId": operationID(rt), "tags": []string{tagOf(rt)}, "description": details(rt, d)}
	list := []object{}
	for _, m := range pathParameter.FindAllStringSubmatch(rt.Path, -1) {
		list = append(list, object{"name": m[1], "in": "path", "required": true, "description": "the " + m[1] + ", percent-encoded as a single path segment", "schema": object{"type": "string", "minLength": 1, "maxLength": api.MaxIDBytes}})
	}
	for _, name := range rt.Params {
		p, ok := parameterOf(rt, name, known)
		if !ok {
			return nil, fmt.Errorf("parameter %s of %s %s is not described", name, rt.Method, rt.Path)
		}
		list = append(list, object{"name": name, "in": "query", "description": p["description"], "schema": p["schema"]})
	}
	headers, conditional := headersOf(rt), slices.Contains(rt.Params, api.ParamConditional)
	if conditional {
		headers = append(headers, "IfMatch", "IfNoneMatch")
	}
	if rt.Role != "" {
		headers = append(headers, "Cluster", "Timeout")
	}
	for _, name := range headers {
		list = append(list, object{"$ref": "#/components/parameters/" + name})
	}
	if len(list) > 0 {
		op["parameters"] = list
	}
	if d.body != nil {
		body := any(components.Of(d.body))
		if d.array {
			body = object{"oneOf": []any{body, object{"type": "array", "minItems": 1, "maxItems": api.MaxRecords, "items": body}}}
		}
		media := "application/json"
		if rt.Stream {
			media = api.NDJSONType
		}
		content := object{"schema": body}
		if example, ok := examples()[rt.Method+" "+rt.Path]; ok {
			content["example"] = json.RawMessage(example)
		}
		op["requestBody"] = object{"required": true, "content": object{media: content}}
	}
	security := []object{{}}
	for _, role := range []auth.Role{rt.Role, rt.NarrowRole} {
		if role != "" {
			security = append(security, object{"key": []auth.Role{role}})
		}
	}
	op["security"] = security
	answers := object{"default": object{"$ref": "#/components/responses/Problem"}}
	for status, value := range d.answers {
		sent := object{
			api.HeaderMember:    object{"$ref": "#/components/headers/Member"},
			api.HeaderRequestID: anyText("the request id"),
			api.HeaderTerm:      object{"$ref": "#/components/headers/Term"},
			api.HeaderIndex:     object{"$ref": "#/components/headers/Index"},
		}
		if conditional && rt.Method == http.MethodGet {
			sent["ETag"] = anyText("the entity tag to use in If-Match and If-None-Match")
		}
		a := object{"description": http.StatusText(status), "headers": sent}
		if value == (aFile{}) {
			a["content"] = object{"application/octet-stream": object{}}
		} else if value != nil {
			media := "application/json"
			if d.lines {
				media = api.NDJSONType
			}
			a["content"] = object{media: object{"schema": schemaOf(components, value)}}
		}
		answers[strconv.Itoa(status)] = a
	}
	op["responses"] = answers
	return op, nil
}

func schemaOf(components schema.Components, value any) any {
	shapes, ok := value.(oneOf)
	if !ok {
		return components.Of(value)
	}
	var all []any
	for _, shape := range shapes {
		all = append(all, components.Of(shape))
	}
	return object{"oneOf": all}
}

// operationID is a name for generated clients: "getItemsById" of GET /items/{id}.
func operationID(rt Route) string {
	words := strings.FieldsFunc(pathParameter.ReplaceAllString(rt.Path, "By-$1"), func(r rune) bool { return r == '/' || r == '-' || r == '.' })
	id := strings.ToLower(rt.Method)
	for _, w := range words {
		id += strings.ToUpper(w[:1]) + w[1:]
	}
	return id
}

// byName completes the schemas of structs, and returns them by name. Responses may get more fields; requests have no others.
func byName(components schema.Components) (map[string]*schema.Schema, error) {
	all, texts := map[string]*schema.Schema{}, parseTexts(fieldsText)
	for t, s := range components {
		texts.describe(t, s)
		if all[schema.Name(t)] != nil {
			return nil, fmt.Errorf("two types have the name %s", schema.Name(t))
		}
		if all[schema.Name(t)] = s; requestOf(t) {
			s.Values = t == reflect.TypeFor[item]() || t == reflect.TypeFor[line]()
		}
	}
	for _, p := range *all["Problem"].Properties {
		if p.Name == "code" {
			for _, c := range api.Codes() {
				p.Schema.Enum = append(p.Schema.Enum, string(c.Code))
			}
		}
	}
	return all, applyRules(all)
}

// requestOf reports whether t is sent to a member, which takes no field that it does not know.
func requestOf(t reflect.Type) bool {
	for _, d := range descriptions() {
		if d.body != nil && reflect.TypeOf(d.body) == t {
			return true
		}
	}
	nested := []reflect.Type{
		reflect.TypeFor[api.SignalType](), reflect.TypeFor[api.MultiRead](), reflect.TypeFor[api.RankRequest](), reflect.TypeFor[api.RulePreview](),
	}
	return slices.Contains(nested, t)
}

package httpd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// parsed returns the document as JSON values.
func parsed(t *testing.T) map[string]any {
	t.Helper()
	raw, err := openAPI(new(Server).routes())
	if err != nil {
		t.Fatal(err)
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	return doc.(map[string]any)
}

// testdata/oas31-schema.json is the schema of OpenAPI 3.1 documents as their authors publish it, at
// spec.openapis.org/oas/3.1/schema/2022-10-07.
func TestOpenAPI_IsADocument(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile("testdata/oas31-schema.json")
	if err != nil {
		t.Fatal(err)
	}
	schema, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("oas31.json", schema); err != nil {
		t.Fatal(err)
	}
	s, err := c.Compile("oas31.json")
	if err != nil {
		t.Fatal(err)
	}
	doc := parsed(t)
	if err := s.Validate(doc); err != nil {
		t.Errorf("%v", err)
	}
	doc["paths"].(map[string]any)["/feed"].(map[string]any)["get"].(map[string]any)["responses"] = "nothing"
	if s.Validate(doc) == nil {
		t.Error("a document that is none passes")
	}
}

// Routes and document are the same, both ways, down to parameters and bodies; the codes are the table's.
func TestOpenAPI_IsTheTableOfRoutes(t *testing.T) {
	t.Parallel()
	doc := parsed(t)
	paths := doc["paths"].(map[string]any)
	routes := map[string]bool{}
	for _, rt := range new(Server).routes() {
		if rt.forMembers() {
			continue
		}
		routes[rt.method+" "+rt.path] = true
		path, _ := paths[rt.path].(map[string]any)
		op, ok := path[strings.ToLower(rt.method)].(map[string]any)
		if !ok {
			t.Errorf("%s %s is not in the document", rt.method, rt.path)
			continue
		}
		var names []string
		if list, ok := op["parameters"].([]any); ok {
			for _, p := range list {
				if p := p.(map[string]any); p["in"] == "query" {
					names = append(names, p["name"].(string))
				}
			}
		}
		if !slices.Equal(names, rt.params) {
			t.Errorf("%s %s has parameters %q, the document %q", rt.method, rt.path, rt.params, names)
		}
		if _, body := op["requestBody"]; body != (rt.maxBody != 0) {
			t.Errorf("%s %s: body %t in the document", rt.method, rt.path, body)
		}
		role := ""
		if needs := op["security"].([]any); len(needs) > 1 {
			role = needs[1].(map[string]any)["key"].([]any)[0].(string)
		}
		if role != string(rt.role) {
			t.Errorf("%s %s needs the role %q, the document says %q", rt.method, rt.path, rt.role, role)
		}
	}
	for name, path := range paths {
		for method := range path.(map[string]any) {
			if r := strings.ToUpper(method) + " " + name; !routes[r] {
				t.Errorf("%s is in the document and no route", r)
			}
		}
	}
	if _, err := openAPI(new(Server).routes()[1:]); err == nil {
		t.Error("a description without its route is not noticed")
	}
	var codes []api.Code
	for _, c := range api.Codes() {
		codes = append(codes, c.Code)
	}
	problem := doc["components"].(map[string]any)["schemas"].(map[string]any)["Problem"].(map[string]any)
	words := fmt.Sprint(problem["properties"].(map[string]any)["code"].(map[string]any)["enum"])
	if want := fmt.Sprint(codes); words != want || !strings.Contains(words, string(api.CodeOutcomeUnknown)) {
		t.Errorf("codes %s, want %s", words, want)
	}
}

// Every schema is complete without the others, and each operation has its own name.
func TestOpenAPI_Schemas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	doc := parsed(t)
	c := jsonschema.NewCompiler()
	if err := c.AddResource("openapi.json", doc); err != nil {
		t.Fatal(err)
	}
	for name := range doc["components"].(map[string]any)["schemas"].(map[string]any) {
		if _, err := c.Compile("openapi.json#/components/schemas/" + name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	seen := map[string]bool{}
	for _, methods := range doc["paths"].(map[string]any) {
		for _, op := range methods.(map[string]any) {
			id := op.(map[string]any)["operationId"].(string)
			if seen[id] {
				t.Errorf("two routes are called %s", id)
			}
			seen[id] = true
		}
	}
}

// What a member answers and takes is what the document says.
func TestOpenAPI_DescribesTheAnswers(t *testing.T) {
	t.Parallel()
	doc := parsed(t)
	c := jsonschema.NewCompiler()
	if err := c.AddResource("openapi.json", doc); err != nil {
		t.Fatal(err)
	}
	check := func(schema string, v any) error {
		s, err := c.Compile("openapi.json#/components/schemas/" + schema)
		if err != nil {
			t.Fatal(err)
		}
		raw, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
		if err != nil {
			t.Fatal(err)
		}
		return s.Validate(value)
	}
	for schema, v := range map[string]any{
		"Status":        api.Status{Regions: []api.Region{{}, {LagEvents: new(uint64(3)), Quarantine: &api.Quarantine{}, Error: &api.RowError{}}}},
		"LocalStatus":   api.LocalStatus{Groups: []api.GroupStatus{{}}, Roster: &api.Roster{}},
		"Members":       api.Members{Leader: new("a")},
		"Promoted":      api.Promoted{Checks: []api.Check{{}, {Measured: new(1.5)}}, Transfer: &api.Transfer{}},
		"MemberChanged": api.MemberChanged{Checks: []api.Check{{}}},
		"Joined":        api.Joined{},
		"JoinRequest":   api.JoinRequest{Name: "a"},
		"Why":           api.Why{Questions: []api.Question{{Checks: []api.Check{{}}}}, Pending: &api.Pending{Lag: new(uint64(1))}},
		"Operation":     api.Operation{Result: json.RawMessage(`{"ok":true}`), Problem: api.NewProblem(api.CodeLagTooHigh, "d")},
		"ItemAnswer":    api.ItemAnswer{Attrs: json.RawMessage(`{}`), Signals: map[string]api.SignalTotals{"view": {}}},
		"FeedAnswer":    api.FeedAnswer{Results: []api.FeedItem{{Attrs: json.RawMessage(`{}`)}}},
		"Problem":       api.NewProblem(api.CodeInternal, "d"),
		"Item":          map[string]any{"id": "i", "genre": []string{"a"}},
		"Signal":        api.Signal{Item: "i", Signal: "view", TS: json.RawMessage(`"2026-01-01T00:00:00Z"`)},
	} {
		if err := check(schema, v); err != nil {
			t.Errorf("%s: %v", schema, err)
		}
	}
	for schema, v := range map[string]any{
		"Item":           map[string]any{"genre": "a"},
		"Signal":         map[string]any{"item": "i", "signal": "view", "colour": "red"},
		"Problem":        map[string]any{"code": "made_up"},
		"PromoteRequest": map[string]any{"region": 7},
		"Promoted":       map[string]any{},
	} {
		if check(schema, v) == nil {
			t.Errorf("%s takes %v", schema, v)
		}
	}
}

// Every route is in one of the groups that the document describes, and every example is what its route takes.
func TestOpenAPI_TagsAndExamples(t *testing.T) {
	t.Parallel()
	doc := parsed(t)
	c := jsonschema.NewCompiler()
	if err := c.AddResource("openapi.json", doc); err != nil {
		t.Fatal(err)
	}
	known, found := map[any]bool{}, 0
	for _, tag := range doc["tags"].([]any) {
		known[tag.(map[string]any)["name"]] = true
	}
	for path, methods := range doc["paths"].(map[string]any) {
		for method, op := range methods.(map[string]any) {
			op := op.(map[string]any)
			if tags := op["tags"].([]any); len(tags) != 1 || !known[tags[0]] {
				t.Errorf("%s %s has the tags %v", method, path, tags)
			}
			body, _ := op["requestBody"].(map[string]any)
			content, _ := body["content"].(map[string]any)
			json, _ := content["application/json"].(map[string]any)
			example, ok := json["example"]
			if !ok {
				continue
			}
			found++
			escaped := strings.ReplaceAll(path, "/", "~1")
			s, err := c.Compile("openapi.json#/paths/" + escaped + "/" + method + "/requestBody/content/application~1json/schema")
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Validate(example); err != nil {
				t.Errorf("the example of %s %s: %v", method, path, err)
			}
		}
	}
	if want := 10; found != want {
		t.Errorf("%d examples are in the document, want %d", found, want)
	}
}

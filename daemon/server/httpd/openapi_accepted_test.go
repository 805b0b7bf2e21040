package httpd_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
)

// apiDocument is the part of an OpenAPI document that says what a member takes.
type apiDocument struct {
	Paths map[string]map[string]struct {
		Description string
		Parameters  []apiParameter
		RequestBody struct {
			Content map[string]struct{ Schema apiSchema }
		}
	}
	Components struct {
		Schemas    map[string]apiSchema
		Parameters map[string]apiParameter
	}
}

type apiParameter struct {
	Ref                   string `json:"$ref"`
	Name, In, Description string
	Schema                apiSchema
}

type apiSchema struct {
	Ref                  string `json:"$ref"`
	Description          string
	Type                 any
	Required             []string
	Enum                 []string
	Minimum, Maximum     *float64
	MaxLength, MaxItems  *int
	Items                *apiSchema
	OneOf                []apiSchema
	Properties           map[string]apiSchema
	AdditionalProperties json.RawMessage
}

// has reports whether a schema has several types, and this one among them.
func (s apiSchema) has(name string) bool {
	types, _ := s.Type.([]any)
	return slices.Contains(types, any(name))
}

// documented starts a member with all capabilities of data, and returns the document that it serves.
func documented(t *testing.T) (*node, apiDocument) {
	t.Helper()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch|ident.CapFinding|ident.CapManage)
	return n, decode[apiDocument](t, n.get("/openapi.json"))
}

func TestOpenAPI_ListsBothValuesOfTheDuplexHeader(t *testing.T) {
	t.Parallel()
	_, doc := documented(t)
	if got := doc.Components.Parameters["Duplex"].Schema.Enum; !slices.Equal(got, []string{"full", "half"}) {
		t.Errorf("Tidal-Duplex has the values %q", got)
	}
}

func TestOpenAPI_DescribesEverything(t *testing.T) {
	t.Parallel()
	_, doc := documented(t)
	used := map[string]bool{}
	for name, s := range doc.Components.Schemas {
		used[name+": "+s.Description] = true
		if s.Description == "" {
			t.Errorf("daemon/server/openapi/fields.txt lacks the schema %s", name)
		}
		for field, p := range s.Properties {
			used[field+": "+p.Description] = true
			if p.Description == "" {
				t.Errorf("daemon/server/openapi/fields.txt lacks the field %s.%s", name, field)
			}
		}
	}
	table, err := os.ReadFile("../openapi/fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' && !strings.HasSuffix(line, ":") && !used[line] {
			t.Errorf("daemon/server/openapi/fields.txt has an unused line: %s", line)
		}
	}
	for path, methods := range doc.Paths {
		for method, op := range methods {
			for _, p := range op.Parameters {
				if p.Ref == "" && p.Description == "" {
					t.Errorf("%s %s: the parameter %s has no description", method, path, p.Name)
				}
			}
		}
	}
}

// probe is a value for a parameter or a field, and whether the document allows it.
type probe struct {
	value   any
	allowed bool
}

// probes returns the words and the limits of a schema, and the values just beyond them.
func probes(t *testing.T, s apiSchema) (all []probe) {
	t.Helper()
	for _, word := range s.Enum {
		all = append(all, probe{word, true})
	}
	if len(s.Enum) > 0 {
		all = append(all, probe{"other", false})
	}
	if s.Minimum != nil {
		all = append(all, probe{*s.Minimum, true})
	}
	if s.Maximum != nil {
		all = append(all, probe{*s.Maximum, true})
	}
	if s.Maximum != nil && *s.Maximum < 1<<53 { // beyond that, JSON has no exact integers
		all = append(all, probe{*s.Maximum + 1, false})
	}
	if s.MaxLength != nil {
		all = append(all, probe{strings.Repeat("x", *s.MaxLength), true}, probe{strings.Repeat("x", *s.MaxLength+1), false})
	}
	if s.MaxItems != nil {
		list := make([]any, *s.MaxItems+1)
		for i := range list {
			list[i] = fmt.Sprint("x", i)
			if s.Items.Type == "number" {
				list[i] = 1
			}
			if s.Items.Ref != "" {
				list[i] = map[string]any{}
			}
		}
		all = append(all, probe{list[1:], true}, probe{list, false})
	}
	if s.has("string") && (s.has("integer") || s.has("number")) {
		all = append(all, probe{1_700_000_000, true})
	}
	if strings.HasPrefix(string(s.AdditionalProperties), "{") {
		var values apiSchema
		if err := json.Unmarshal(s.AdditionalProperties, &values); err != nil {
			t.Fatal(err)
		}
		for _, p := range probes(t, values) {
			all = append(all, probe{map[string]any{"x": p.value}, p.allowed})
		}
	}
	return all
}

// check reports a response that contradicts the document. Only bad_request refuses the form of a request: other errors, such as an
// unknown collection, depend on the state.
func (p probe) check(t *testing.T, what string, g got) {
	t.Helper()
	refused := strings.Contains(string(g.body), `"code":"`+string(api.CodeBadRequest)+`"`)
	if refused == p.allowed || g.status == http.StatusInternalServerError {
		t.Errorf("%s = %.60s: allowed by the document: %t; the response is %d %.300s", what, fmt.Sprint(p.value), p.allowed, g.status, g.body)
	}
}

// validBodies has a valid body for each schema whose limits are probed, and for each route with such parameters.
var validBodies = map[string]string{
	"Item":               `{"id":"a"}`,
	"Signal":             `{"item":"a","signal":"view"}`,
	"Embedding":          `{"item":"a","vector":[1]}`,
	"HardNeg":            `{"user":"u","item":"a","op":"hide"}`,
	"Line":               `{"kind":"item","id":"a"}`,
	"Schema":             `{"half_life":"1h","signals":{"view":{"weight":1}}}`,
	"SearchRequest":      `{}`,
	"a patch":            `{"attrs":{"title":"x"}}`,
	"DeletionRequest":    `{"ids":["a"]}`,
	"FeedRequest":        `{}`,
	"Subscription":       `{"sub":"s"}`,
	"PublishedEvent":     `{"cluster":"c","kind":"k","health":"ok"}`,
	"MemberRequest":      `{"name":"nobody","dry_run":true}`,
	"DrainRequest":       `{"name":"nobody"}`,
	"UndrainRequest":     `{"name":"nobody","dry_run":true}`,
	"ProbeRequest":       `{}`,
	"PromoteRequest":     `{"region":"a","dry_run":true}`,
	"ReseedRequest":      `{"region":"a","dry_run":true}`,
	"MultiRequest":       `{"requests":[{"route":"feed"}]}`,
	"BackupReport":       `{}`,
	"BackupPolicyChange": `{"store":"/backups","set_by":"save"}`,
	"BackupOffer":        `{"agent":"a","instance":"1"}`,
	"VerifyRequest":      `{"trust":"nobody"}`,
	"PartitionRequest":   `{"region":"a","duration_ms":1000,"dry_run":true}`,
}

// operation is a route of the document, with a valid request.
type operation struct {
	method, path string
	parameters   []apiParameter
	schema       string // the name of its body; empty: it has none
	maxRecords   int    // of an array; 0: it takes none
}

func operations(doc apiDocument) (all []operation) {
	fill := strings.NewReplacer("/feeds/{name}/events", "/feeds/default/events", "{name}", "probe", "{id}", "a", "{member}", "a", "{file}", "f")
	for _, path := range slices.Sorted(maps.Keys(doc.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(doc.Paths[path])) {
			if method == "post" && strings.HasPrefix(path, "/sharded/") && path != "/sharded/search" {
				continue // the member of these tests cannot create shards
			}
			described := doc.Paths[path][method]
			op := operation{method: strings.ToUpper(method), path: fill.Replace(path), parameters: described.Parameters}
			for _, content := range described.RequestBody.Content {
				s := content.Schema
				if len(s.OneOf) > 0 {
					s, op.maxRecords = s.OneOf[0], *s.OneOf[1].MaxItems
				}
				op.schema = cmp.Or(strings.TrimPrefix(s.Ref, "#/components/schemas/"), "a patch")
			}
			all = append(all, op)
		}
	}
	return all
}

// head is node.do for routes that may be streams: it has a connection of its own, and reads the body only of an error.
func (n *node) head(method, path, body string, header ...string) got {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.addr+path, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	req.Close = true
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := n.http.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var problem json.RawMessage
	if resp.StatusCode >= http.StatusBadRequest {
		if err := json.NewDecoder(resp.Body).Decode(&problem); err != nil {
			n.t.Fatal(err)
		}
	}
	return got{resp.StatusCode, resp.Header, problem, resp.Close}
}

func TestOpenAPI_ParametersAreAccepted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	n, doc := documented(t)
	count := 0
	needs := map[string]string{ // other parameters, without which a route refuses the probed one
		"/api/v2/events/changes": "&after=" + decode[api.EventsPage](t, n.get("/api/v2/events")).NextCursor,
		"/cluster/snapshot":      "&of=log",
	}
	for _, op := range operations(doc) {
		for _, parameter := range op.parameters {
			if parameter.In != "query" {
				continue
			}
			for _, p := range probes(t, parameter.Schema) {
				text := fmt.Sprint(p.value)
				if number, ok := p.value.(float64); ok {
					text = fmt.Sprint(int64(number))
				}
				if parameter.Name == "order" && text == api.OrderNear {
					text += "&near=0,0"
					n.head(http.MethodPost, "/items", placedItem)
				}
				if parameter.Name == "order" && text == api.OrderAgain {
					text += "&user=u"
				}
				if op.method == http.MethodDelete && op.path == "/users/a" && parameter.Name != "collection" {
					text += "&collection=default"
				}
				p.check(t, op.method+" "+op.path+"?"+parameter.Name, n.head(op.method, op.path+"?"+parameter.Name+"="+text+needs[op.path], validBodies[op.schema]))
				count++
			}
		}
	}
	if count < 100 {
		t.Errorf("only %d values were tried", count)
	}
}

// placedItem lets a collection be read with order=near.
const placedItem = `{"id":"placed","lat":0,"lng":0}`

func TestOpenAPI_BodiesAreAccepted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	n, doc := documented(t)
	// within returns the probes of the fields of a schema and of the schemas in it, each as a field of that schema.
	var within func(name string) []probe
	within = func(name string) (all []probe) {
		for field, s := range doc.Components.Schemas[name].Properties {
			found := probes(t, s)
			if s.has("null") && !slices.Contains(doc.Components.Schemas[name].Required, field) {
				found = append(found, probe{nil, true})
			}
			if s.Ref != "" {
				found = within(strings.TrimPrefix(s.Ref, "#/components/schemas/"))
			}
			if strings.Contains(string(s.AdditionalProperties), "/SignalType") {
				for _, p := range within("SignalType") {
					found = append(found, probe{map[string]any{"view": p.value}, p.allowed})
				}
			}
			for _, p := range found {
				all = append(all, probe{map[string]any{field: p.value}, p.allowed})
			}
		}
		return all
	}
	for _, op := range operations(doc) {
		// The fields of a line depend on its kind, and those of a recovery plan and a checkpoint on the cluster.
		if op.schema == "Line" || op.schema == "RecoverPlan" || op.schema == "Checkpoint" {
			continue
		}
		valid := validBodies[op.schema]
		for _, p := range within(op.schema) {
			var body map[string]any
			if err := json.Unmarshal([]byte(valid), &body); err != nil {
				t.Fatalf("validBodies lacks %s: %v", op.schema, err)
			}
			maps.Copy(body, p.value.(map[string]any))
			if body["order"] == api.OrderNear {
				body["near"] = "0,0"
				n.head(http.MethodPost, "/items", placedItem)
			}
			raw, err := json.Marshal(body)
			if err != nil {
				t.Fatal(err)
			}

			// Nothing indexes the items of this member, so a search that requires a complete result waits until its deadline.
			var header []string
			if body["require"] == "complete" {
				header = []string{api.HeaderTimeout, "100"}
			}
			p.check(t, op.method+" "+op.path, n.head(op.method, op.path, string(raw), header...))
		}
		if op.maxRecords > 0 {
			for records, allowed := range map[int]bool{op.maxRecords: true, op.maxRecords + 1: false} {
				body := "[" + strings.Repeat(valid+",", records-1) + valid + "]"
				probe{records, allowed}.check(t, op.method+" "+op.path+" with records", n.head(op.method, op.path, body))
			}
		}
	}
}

// A write is applied once for a key if and only if the document offers the header.
func TestOpenAPI_OffersIdempotencyKeysWhereTheyWork(t *testing.T) {
	t.Parallel()
	n, doc := documented(t)
	for _, op := range operations(doc) {
		offered := slices.ContainsFunc(op.parameters, func(p apiParameter) bool { return strings.HasSuffix(p.Ref, "/IdempotencyKey") })
		writes := slices.ContainsFunc(op.parameters, func(p apiParameter) bool { return p.Name == "ack" })
		if !offered && !writes {
			continue
		}
		n.head(http.MethodPost, "/items", validBodies["Item"])
		first := n.head(op.method, op.path, validBodies[op.schema], "Idempotency-Key", op.method+op.path)
		second := n.head(op.method, op.path, validBodies[op.schema], "Idempotency-Key", op.method+op.path)
		once := first.status < 300 && second.status == first.status && second.header.Get(api.HeaderIndex) == first.header.Get(api.HeaderIndex)
		if once != offered {
			t.Errorf("%s %s: the header is offered: %t; the responses are %d %s and %d %s", op.method, op.path, offered, first.status, first.body, second.status, second.body)
		}
	}
}

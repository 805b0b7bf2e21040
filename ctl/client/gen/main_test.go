package main

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/server/httpd"
)

func realDocument(t *testing.T) *document {
	t.Helper()
	raw, err := httpd.OpenAPI()
	if err != nil {
		t.Fatal(err)
	}
	doc, err := parseDocument(raw)
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

// A new parameter needs no change of the generator or of the clients.
func TestModel_FollowsTheDocument(t *testing.T) {
	doc := realDocument(t)
	text := &schema{Type: typeNames{"string"}}
	texts := &schema{Type: typeNames{"array"}, Items: text}
	feed := doc.Paths["/feed"]["get"]
	feed.Parameters = append(feed.Parameters,
		parameter{Name: "lift", In: "query", Schema: texts},
		parameter{Name: "tags", In: "query", Schema: texts, Explode: new(false)},
		parameter{Name: "mood", In: "query", Schema: &schema{Type: typeNames{"string"}, Enum: []any{"calm", "loud"}}},
	)
	doc.Paths["/feed"]["get"] = feed
	doc.Components.Schemas["SearchRequest"].Properties["pull"] = texts
	doc.Components.Schemas["FeedItem"].Properties["depth_m"] = &schema{Type: typeNames{"number", "null"}}

	m, err := modelOf(doc)
	if err != nil {
		t.Fatal(err)
	}
	all := pythonTypes(m) + pythonTables(m) + typeScriptTypes(m) + typeScriptTables(m)
	for _, want := range []string{
		`"lift": "repeated"`, `lift: "repeated"`, `"tags": "commas"`, `"pull": "strings"`, `"like": "commas"`, `"filter": "text"`,
		"lift: NotRequired[Sequence[str] | None]",
		"lift?: ReadonlyArray<string> | null | undefined;",
		`mood: NotRequired[Literal["calm", "loud"] | None]`,
		"depth_m: NotRequired[float | None]",
		"depth_m?: number | null;",
		"results: Array<FeedItem<T>>;",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("the generated code lacks %s", want)
		}
	}
}

func TestModel_NamesAMissingSchema(t *testing.T) {
	doc := realDocument(t)
	delete(doc.Components.Schemas, "FeedItem")
	if _, err := modelOf(doc); err == nil || !strings.Contains(err.Error(), "FeedItem") {
		t.Errorf("got %v, want an error that names FeedItem", err)
	}
}

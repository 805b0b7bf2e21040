package httpd_test

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The test sends the requests of the shop page in the manual, and compares the fields of the responses that the manual shows.
func TestServer_ShopPageOfTheManual(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	manual, err := os.ReadFile("../../../docs/build/search.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Facets, sorting and pagination\n")
	section, _, _ = strings.Cut(section, "\n## ")
	steps := regexp.MustCompile("(?s)curl (?:-X (\\w+) )?'localhost:\\d+([^']*)'(?: -d '([^']*)')?\n(?:```\n\n```json\n(.*?)```)?").FindAllStringSubmatch(section, -1)
	compared := 0
	for _, step := range steps {
		method, path, body, shown := step[1], step[2], step[3], step[4]
		if method == "" {
			method = "GET"
		}
		got := decode[map[string]any](t, n.do(method, path, body))
		if shown == "" {
			continue
		}
		var want map[string]any
		if err := json.Unmarshal([]byte(shown), &want); err != nil {
			t.Fatal(err)
		}
		for field := range want {
			if results, ok := got[field].([]any); ok {
				for _, r := range results {
					delete(r.(map[string]any), "score")
				}
			}
			if !reflect.DeepEqual(got[field], want[field]) {
				t.Errorf("%s %s: %s is %v, the manual shows %v", method, path, field, got[field], want[field])
			}
		}
		compared++
	}
	if compared != 3 {
		t.Errorf("the manual shows %d responses, want 3", compared)
	}
}

func TestServer_Pages(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	n.do("POST", "/items", `{"id":"b","title":"chair","price":9,"brand":{"name":"N","land":"SE"},"parts":[{"kg":1,"n":2},3],"a.b":1}`)
	n.do("POST", "/items", `{"id":"c","title":"chair","price":null}`)
	n.do("POST", "/items", `{"id":"a","title":"chair","price":10}`)
	n.do("POST", "/hardnegs", `{"user":"u","item":"b","op":"hide"}`)
	ids := func(a api.FeedAnswer) (all string) {
		for _, r := range a.Results {
			all += r.ID
		}
		return all
	}
	for query, want := range map[string]string{
		"sort=price:asc": "bac", "sort=price:desc": "abc", "sort=id:desc": "cba", "order=new": "acb", "order=new&offset=1": "cb",
		"offset=2": "c", "offset=10000": "", "exclude=a,z": "bc", "sort=price:asc&exclude=a": "bc", "sort=price:asc&user=u": "ac",
	} {
		for _, route := range []string{"/feed?", "/search?"} {
			if got := ids(decode[api.FeedAnswer](t, n.get(route+query))); got != want {
				t.Errorf("GET %s%s returns %q, want %q", route, query, got, want)
			}
		}
	}
	for fields, want := range map[string]string{
		"": `{}`, "price,nothing,title.x": `{"price":9}`, "brand.name,a.b,parts.kg": `{"a.b":1,"brand":{"name":"N"},"parts":[{"kg":1}]}`,
		"brand.name,brand": `{"brand":{"land":"SE","name":"N"}}`,
	} {
		if got := decode[api.FeedAnswer](t, n.get("/feed?sort=price:asc&fields="+fields)).Results[0].Attrs; string(got) != want {
			t.Errorf("fields=%s returns %s, want %s", fields, got, want)
		}
	}

	next := decode[api.SearchAnswer](t, n.get("/search?q=chair&sort=price:asc&limit=1&exclude=z&facets=price")).Next
	rest := decode[api.FeedAnswer](t, n.do("POST", "/search", `{"q":"chair","collection":"default","sort":"price:asc","exclude":["z"],"next":"`+next+`"}`))
	if ids(rest) != "ac" || rest.Next != "" {
		t.Errorf("POST continues the list of GET with %+v", rest)
	}
	for path, want := range map[string]string{
		"/search?q=chair&sort=price:desc&exclude=z&next=" + next: "another query",
		"/search?q=chair&sort=price:asc&next=" + next:            "another query",
		"/feed?next=" + next:                         "another query",
		"/search?next=" + next[1:]:                   "damaged",
		"/search?offset=1&next=" + next:              "cannot be combined with next",
		"/search?offset=10001":                       "limit 10000",
		"/search?offset=200&vector=1,0":              "limit 199",
		"/search?sort=price":                         "no direction",
		"/search?sort=a:asc,b:asc,c:asc,d:asc,e:asc": "limit 4",
		"/search?sort=price:asc&vector=1,0":          "cannot be combined with vector",
		"/feed?order=new&like=a":                     "cannot be combined with like",
		"/feed?sort=price:asc&diversity=title:1":     "cannot be combined with diversity",
		"/feed?sort=price:asc&order=score":           "cannot be combined with order",
	} {
		if p := wantProblem(t, n.get(path), api.CodeBadRequest); !strings.Contains(p.Detail, want) {
			t.Errorf("GET %s: %q, want %q", path, p.Detail, want)
		}
	}
}

func TestServer_ListsInParametersAsPeopleTypeThem(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	n.do("POST", "/items", `[{"id":"a"},{"id":"b"},{"id":"c","price":9,"title":"chair"}]`)
	for _, fields := range []string{"title,+price", "*"} {
		got := decode[api.SearchAnswer](t, n.get("/search?exclude=a,+b&facets=price,+title&fields="+fields))
		if len(got.Results) != 1 || string(got.Results[0].Attrs) != `{"price":9,"title":"chair"}` || got.Facets["title"]["chair"] != 1 {
			t.Errorf("fields=%s: got %+v, want c with both attributes, and its title counted", fields, got)
		}
	}
	for query, field := range map[string]string{"snippet=*": "snippet", "facets=*": "facets", "facets=id": "facets"} {
		if p := wantProblem(t, n.get("/search?q=chair&"+query), api.CodeBadRequest); p.Field != field {
			t.Errorf("%s is refused for %q, want %s", query, p.Field, field)
		}
	}
}

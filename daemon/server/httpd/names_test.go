package httpd

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// namingParams has the option of each parameter that names attributes, and returns the first name that it was given.
var namingParams = map[string]struct {
	option string
	name   func(r data.SearchRequest) string
}{
	"facets":      {"", func(r data.SearchRequest) string { return r.Facets[0] }},
	"bounds":      {"", func(r data.SearchRequest) string { return r.Bounds[0] }},
	"highlight":   {"", func(r data.SearchRequest) string { return r.Highlight[0] }},
	"fields":      {"", func(r data.SearchRequest) string { return r.Page.Fields[0] }},
	"distinct":    {"", func(r data.SearchRequest) string { return string(r.Distinct) }},
	"place":       {"", func(r data.SearchRequest) string { return r.Near.Place[0] }},
	"sort":        {":asc", func(r data.SearchRequest) string { return r.Sort[0].Attribute }},
	"snippet":     {":5", func(r data.SearchRequest) string { return r.Snippets[0].Attribute }},
	"diversity":   {":2", func(r data.SearchRequest) string { return r.Diversity.Attribute }},
	"facet_query": {":a:b", func(r data.SearchRequest) string { return r.FacetQuery.Attribute }},
	"filter":      {":x", func(r data.SearchRequest) string { return r.Filter[0].Attribute }},
}

func TestSearchRequest_EveryParameterNamesAttributesAlike(t *testing.T) {
	t.Parallel()
	spellings := map[string]string{" unit price ": "unit price"}
	for _, name := range []string{"unit price", "categories (x,y,z...)", "g:brand", `12" size`, " größe\\", "a.b"} {
		quotedName, _ := json.Marshal(name) // Strings can always be encoded.
		spellings[string(quotedName)] = name
	}

	for param, p := range namingParams {
		for spelling, want := range spellings {
			r, err := searchRequest(params{param: spelling + p.option, "near": "1,2"}, &api.SearchRequest{})
			if err != nil {
				t.Errorf("%s=%s: %v", param, spelling, err)
			} else if got := p.name(r); got != want {
				t.Errorf("%s=%s names %q, want %q", param, spelling, got, want)
			}
		}

		for _, spelling := range []string{`"unit price`, `"brand".name`} {
			_, err := searchRequest(params{param: spelling + p.option, "near": "1,2"}, &api.SearchRequest{})
			if err == nil || !strings.HasPrefix(api.ProblemOf(err).Detail, param+":") {
				t.Errorf("%s=%s: %v", param, spelling, err)
			}
		}
	}
}

func TestSearchRequest_AnArrayHasOneAttributeInEachElement(t *testing.T) {
	t.Parallel()
	names := []string{"size (w,h)", `"a,b"`}
	r, err := searchRequest(params{}, &api.SearchRequest{Facets: names, Fields: names, Bounds: names, Highlight: names, Snippet: names})
	if err != nil {
		t.Fatal(err)
	}

	snippets := []string{r.Snippets[0].Attribute, r.Snippets[1].Attribute}
	for _, got := range [][]string{r.Facets, r.Page.Fields, r.Bounds, r.Highlight, snippets} {
		if want := []string{"size (w,h)", "a,b"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

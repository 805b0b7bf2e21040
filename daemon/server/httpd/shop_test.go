package httpd_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestServer_SearchFillsAProductPage(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	n.do("POST", "/items", `[{"id":"p1","title":"Oak chair","brand":"Alder","price":120},{"id":"p2","title":"Folding chair","brand":"Birch","price":"25.5"},
		{"id":"p3","title":"Office chair","brand":"Birch","price":180},{"id":"p4","title":"Oak table","brand":"Cedar","price":"ask"}]`)
	n.do("POST", "/embeddings", `[{"item":"p1","vector":[1,0]},{"item":"p4","vector":[0,1]}]`)
	for query, want := range map[string]string{
		"q=oak+chair":                      "4 results, 1+3 matches, relaxed true, map[Alder:1] {120 120} []",
		"q=oak+chair&limit=1":              "1 results, 1+3 matches, relaxed false, map[Alder:1] {120 120} []",
		"q=oak+chair&match=all":            "1 results, 1+0 matches, relaxed false, map[Alder:1] {120 120} []",
		"q=oak+sofa&limit=0":               "0 results, 2+0 matches, relaxed true, map[Alder:1 Cedar:1] {120 120} []",
		"q=oak+sofa&match=all":             "0 results, 0+0 matches, relaxed false, map[] {0 0} []",
		"q=chair&facet_limit=1":            "3 results, 3+0 matches, relaxed false, map[Birch:2] {25.5 180} [facets.brand]",
		"q=chair&facet_limit=2":            "3 results, 3+0 matches, relaxed false, map[Alder:1 Birch:2] {25.5 180} []",
		"vector=0,1":                       "2 results, 2+0 matches, relaxed false, map[Alder:1 Cedar:1] {120 120} []",
		"vector=0,1&depth=1":               "1 results, 1+0 matches, relaxed false, map[Cedar:1] {0 0} [results]",
		"q=office&vector=0,1":              "3 results, 3+0 matches, relaxed true, map[Alder:1 Birch:1 Cedar:1] {120 180} []",
		"q=oak&sort=price:desc":            "2 results, 2+0 matches, relaxed false, map[Alder:1 Cedar:1] {120 120} []",
		"filter=brand:Birch":               "2 results, 2+0 matches, relaxed false, map[Birch:2] {25.5 180} []",
		"q=oak+table&vector=1,0&match=all": "1 results, 1+0 matches, relaxed false, map[Cedar:1] {0 0} []",
		"q=chair&filter=brand:Birch,price:100..&selectable=true": "1 results, 1+0 matches, relaxed false, map[Alder:1 Birch:1] {25.5 180} []",
		"q=oak+chair&filter=brand:Birch&selectable=true":         "2 results, 0+2 matches, relaxed true, map[Alder:1] {0 0} []",
		"q=chair&filter=-brand:Birch&selectable=true":            "1 results, 1+0 matches, relaxed false, map[Alder:1] {120 120} []",
	} {
		a := decode[api.SearchAnswer](t, n.get("/search?facets=brand&bounds=price&"+query))
		got := fmt.Sprintf("%d results, %d+%d matches, relaxed %t, %v %v %v",
			len(a.Results), *a.Matches, a.PartialMatches, a.Relaxed, a.Facets["brand"], a.Bounds["price"], a.Truncated)
		if got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	got := decode[api.SearchAnswer](t, n.get("/search?q=chair&vector=1,0&depth=1&match=all&filter=brand:Birch&facets=brand&facet_limit=1&bounds=price&selectable=true"))
	posted := decode[api.SearchAnswer](t, n.do("POST", "/search",
		`{"q":"chair","vector":[1,0],"depth":1,"match":"all","filter":"brand:Birch","facets":["brand"],"facet_limit":1,"bounds":["price"],"selectable":true}`))
	posted.Reflects = got.Reflects
	if !reflect.DeepEqual(posted, got) {
		t.Errorf("POST finds %+v, GET %+v", posted, got)
	}
	for _, query := range []string{"match=most", "depth=0", "depth=10001", "facet_limit=0", "facet_limit=10001", "bounds=id", "selectable=brand"} {
		wantProblem(t, n.get("/search?"+query), api.CodeBadRequest)
	}
	wantProblem(t, n.do("POST", "/search", `{"q":"`+strings.Repeat("a", api.MaxQueryBytes+1)+`"}`), api.CodeBadRequest)
}

func TestServer_SearchSaysWhatItCuts(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	var words []string
	for i := range 1100 {
		words = append(words, fmt.Sprint("w", i))
	}
	for letter := 'a'; letter < 'z'; letter++ {
		words = append(words, "kiw"+string(letter)+"o")
	}
	n.do("POST", "/items", fmt.Sprintf(`{"id":"long","about":%q,"title":%q}`, strings.Join(words, " "), strings.Repeat("oak ", 101)))
	for query, want := range map[string]string{
		"q=w": "completions", "q=w1": "", "q=kiwzo": "corrections", "q=oak&facets=about": "facets.about",
		"q=oak&highlight=title": "highlights", "q=oak&highlight=title&limit=1": "",
	} {
		if a := decode[api.SearchAnswer](t, n.get("/search?"+query)); len(a.Results) != 1 || strings.Join(a.Truncated, ",") != want {
			t.Errorf("%s has %d results and cuts %q, want 1 and %q", query, len(a.Results), a.Truncated, want)
		}
	}
}

func TestServer_SearchPagesReachEveryMatchOfAVector(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	var items, embeddings []string
	for i := range 300 {
		items = append(items, fmt.Sprintf(`{"id":"p%d","title":"oak"}`, i))
		embeddings = append(embeddings, fmt.Sprintf(`{"item":"p%d","vector":[%d,100]}`, i, i))
	}
	n.do("POST", "/items", "["+strings.Join(items, ",")+"]")
	n.do("POST", "/embeddings", "["+strings.Join(embeddings, ",")+"]")
	for query, cut := range map[string]bool{"": true, "&depth=300": false, "&q=oak": true, "&q=oak&depth=300": false} {
		seen := map[string]bool{}
		var a api.SearchAnswer
		for next := ""; len(seen) == 0 || a.Next != ""; next = "&next=" + a.Next {
			a = decode[api.SearchAnswer](t, n.get("/search?vector=1,0&limit=50&facets=title"+query+next))
			if len(a.Results) == 0 {
				t.Fatalf("%q has an empty page after %d items", query, len(seen))
			}
			for _, r := range a.Results {
				seen[r.ID] = true
			}
		}
		if len(seen) != *a.Matches || a.Facets["title"]["oak"] != len(seen) || slices.Contains(a.Truncated, api.TruncatedResults) != cut || !cut && len(seen) != 300 {
			t.Errorf("%q: the pages have %d items; matches %d, facets %v, truncated %q", query, len(seen), *a.Matches, a.Facets, a.Truncated)
		}
	}
}

func TestServer_SearchTakesEveryVectorThatCanBeStored(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	for i, vector := range [][]float64{slices.Repeat([]float64{-1.2345678901234567e-5}, api.MaxDimension), {1e-45}, {3e38, -3e38}} {
		numbers, err := json.MarshalIndent(vector, "", "        ")
		if err != nil {
			t.Fatal(err)
		}
		n.do("PUT", fmt.Sprint("/collections/c", i), `{}`)
		n.do("POST", "/items", fmt.Sprintf(`{"collection":"c%d","id":"a"}`, i))
		n.do("POST", "/embeddings", fmt.Sprintf(`{"collection":"c%d","item":"a","vector":%s}`, i, numbers))
		a := decode[api.SearchAnswer](t, n.do("POST", "/search", fmt.Sprintf(`{"collection":"c%d","vector":%s}`, i, numbers)))
		if len(a.Results) != 1 || a.Results[0].Score < 0.999 {
			t.Errorf("a vector of %d numbers finds %+v", len(vector), a.Results)
		}
	}
}

func TestServer_NamesTheParametersWithoutEffect(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	n.do("POST", "/items", `{"id":"p1","title":"Oak chair"}`)
	for path, want := range map[string]string{
		"/search?q=oak&highlight=title&explain=true&facets=title&facet_limit=3&selectable=true": "",
		"/search?highlight=title&explain=true":                                                  "explain highlight",
		"/search?q=oak&highlight=titel&facet_limit=3&selectable=true&depth=5":                   "depth facet_limit highlight selectable",
		"/search?q=oak&vector=1,0":                                                              "vector",
		"/search?filter=titel:Oak&facets=brand&bounds=title":                                    "bounds.title facets.brand filter.titel",
		"/feed?filter=title%3E5&boost=sale:true^2":                                              "boost.sale filter.title",
		"/feed?seen=include&explain=true":                                                       "explain seen",
	} {
		if got := decode[api.SearchAnswer](t, n.get(path)).Ignored; strings.Join(got, " ") != want {
			t.Errorf("%s calls %q ignored, want %q", path, got, want)
		}
	}
}

package httpd_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
)

func TestServer_Search(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	empty := func(query string) {
		t.Helper()
		if a := decode[api.SearchAnswer](t, n.get("/search?"+query)); a.Results == nil || len(a.Results) > 0 || a.Matches == nil || *a.Matches != 0 || a.Degraded {
			t.Errorf("GET /search?%s = %+v, want no results and 0 matches", query, a)
		}
	}
	empty("")
	empty("q=godfather&facets=genre")
	n.do("POST", "/items", `[{"id":"a","title":"The Godfather","genre":"Crime"},{"id":"b","title":"The Alien","genre":"Horror"}]`)
	n.do("POST", "/embeddings", `[{"item":"a","vector":[1,0]},{"item":"b","vector":[0,1]}]`)
	n.do("POST", "/signals", `{"item":"a","signal":"view"}`)
	empty("q=the&filter=genre:None")
	empty("vector=1,0&filter=genre:None")

	a := decode[api.SearchAnswer](t, n.get("/search?q=godfahter&explain=true"))
	if len(a.Results) != 1 || !slices.Equal(a.Corrections["godfahter"], []string{"godfather"}) {
		t.Fatalf("with a typing error: %+v", a)
	}
	if e := a.Results[0].Explanation; e == nil || len(e.Words) != 1 || e.Words[0].Typos != 1 || e.Popularity <= 0 {
		t.Errorf("explanation %+v", e)
	}
	a = decode[api.SearchAnswer](t, n.get("/search?q=the&vector=0,1&facets=genre&filter=-genre:Crime&explain=true"))
	if len(a.Results) != 1 || a.Results[0].ID != "b" || *a.Results[0].Explanation.Rank != (api.SearchRanks{Text: 1, Vector: 1}) || a.Facets["genre"]["Horror"] != 1 {
		t.Errorf("by text and vector: %+v", a)
	}
	posted := decode[api.SearchAnswer](t, n.do("POST", "/search", `{"q":"the","vector":[0,1],"facets":["genre"],"filter":"-genre:Crime","explain":true}`))
	if posted.Reflects = a.Reflects; !reflect.DeepEqual(posted, a) {
		t.Errorf("POST finds %+v, GET %+v", posted, a)
	}

	wantProblem(t, n.do("POST", "/search", `{"q":"`+strings.Repeat("-word ", 10_000)+`"}`), api.CodeBadRequest)
	long := decode[api.SearchAnswer](t, n.do("POST", "/search", `{"q":"`+strings.Repeat("godfather ", 5_000)+`"}`))
	if len(long.Results) == 0 || !slices.Equal(long.Truncated, []string{api.TruncatedWords}) {
		t.Errorf("a text of 5,000 words: %+v, want results for its first ones", long)
	}
	for query, code := range map[string]api.Code{
		"vector=1,0,0": api.CodeDimensionMismatch, "q=the&vector=1": api.CodeDimensionMismatch, "vector=NaN,1": api.CodeBadRequest,
		"filter=genre": api.CodeBadRequest, "collection=nope": api.CodeUnknownCollection,
	} {
		wantProblem(t, n.get("/search?"+query), code)
	}

	// This member appends no index records, so the items remain pending.
	n.do("PUT", "/collections/default", `{"half_life":"168h","signals":{"view":{"weight":1}},"search":{"language":"none"}}`)
	if a := decode[api.SearchAnswer](t, n.get("/search?q=the")); !a.Degraded || a.Indexing == nil || a.Indexing.Pending != 2 || len(a.Results) != 2 {
		t.Errorf("after a change of the settings: %+v", a)
	}
	wantProblem(t, n.get("/search?q=the&require=complete", api.HeaderTimeout, "2500"), api.CodeIndexBehind)
}

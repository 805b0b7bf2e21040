package httpd_test

import (
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestServer_SearchSyntax(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch|ident.CapFinding)
	n.do("PUT", "/collections/default", `{"search":{"synonyms":{"batman":["dark knight"]}}}`)
	n.do("POST", "/items", `[{"id":"a","title":"Café Knight"},{"id":"b","title":"The Dark Knight"}]`)
	if got := decode[struct{ Search api.SearchSettings }](t, n.get("/collections/default")).Search.Synonyms; !reflect.DeepEqual(got, map[string][]string{"batman": {"dark knight"}}) {
		t.Errorf("the collection has the synonyms %v", got)
	}
	for q, want := range map[string]string{`“dark knight”`: "b", "knight -dark": "a", "batman": "b"} {
		if a := decode[api.SearchAnswer](t, n.get("/search?q="+url.QueryEscape(q))); len(a.Results) != 1 || a.Results[0].ID != want {
			t.Errorf("%s finds %+v, want %s", q, a.Results, want)
		}
	}
	if a := decode[api.SearchAnswer](t, n.get("/search?q=knihgt&typos=false")); len(a.Results) > 0 {
		t.Errorf("typos=false finds %+v", a.Results)
	}
	a := decode[api.SearchAnswer](t, n.do("POST", "/search", `{"q":"knihgt -dark","typos":true,"highlight":["title"]}`))
	if want := []api.Highlight{{Start: 5, End: 11, ByteStart: 6, ByteEnd: 12}}; len(a.Results) != 1 || !reflect.DeepEqual(a.Results[0].Highlights["title"], want) {
		t.Errorf("got %+v, want the highlights %+v", a.Results, want)
	}
	for _, query := range []string{"typos=maybe", "highlight=a,", "highlight=a" + strings.Repeat(",a", api.MaxHighlighted)} {
		if got := n.get("/search?" + query); got.status != http.StatusBadRequest {
			t.Errorf("%s: status %d, want 400", query, got.status)
		}
	}
}

func TestServer_SynonymGroupsAndPatches(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Eager)
	n.do("POST", "/items", `[{"id":"a","title":"Couch"},{"id":"b","title":"Sofa"},{"id":"c","title":"Love seat"},{"id":"d","title":"Coriander"}]`)

	for _, step := range []struct {
		patch string
		finds map[string]string
	}{
		{`{"synonyms":{"Cilantro":["coriander"],"Crème  Herb":["coriander"]}}`, map[string]string{"cilantro": "d", "creme herb": "d"}},
		{`{"synonym_groups":[["couch","sofa","love seat"]]}`, map[string]string{"couch": "abc", "sofas": "abc", "love seat": "abc", "cilantro": "d"}},
		{`{"synonyms":{"cilantro":null}}`, map[string]string{"cilantro": "", "creme herb": "d", "couch": "abc"}},
		{`{"synonyms":{"creme-herb":["sofa"]}}`, map[string]string{"creme herb": "b"}},
		{`{"synonym_groups":null}`, map[string]string{"couch": "a", "creme herb": "b"}},
	} {
		if got := n.do("PATCH", "/collections/default", `{"search":`+step.patch+`}`); got.status != http.StatusOK {
			t.Fatalf("%s: status %d", step.patch, got.status)
		}

		for q, want := range step.finds {
			var ids []string
			for _, x := range decode[api.SearchAnswer](t, n.get("/search?q="+url.QueryEscape(q))).Results {
				ids = append(ids, x.ID)
			}
			slices.Sort(ids)
			if got := strings.Join(ids, ""); got != want {
				t.Errorf("after %s, %q finds %q, want %q", step.patch, q, got, want)
			}
		}
	}
}

package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestSearchRequest_ParsesFacetQueriesSnippetsAndDistinct(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		params params
		want   string
	}{
		{params{"facet_query": "brand:ac"}, `[brand] {brand ac} [] ""`},
		{params{"facet_query": "brand:", "facets": "size,brand"}, `[size brand] {brand } [] ""`},
		{params{"facet_query": "time:12:3"}, `[time] {time 12:3} [] ""`},
		{params{"facet_query": "og:type:vi", "facets": "og:type"}, `[og:type] {og:type vi} [] ""`},
		{params{"snippet": "overview, og:text:5"}, `[] { } [{overview 20} {og:text 5}] ""`},
		{params{"distinct": " maker.id"}, `[] { } [] "maker.id"`},
		{params{"distinct": "", "snippet": "", "facet_query": ""}, `[] { } [] ""`},
	} {
		r, err := searchRequest(tc.params, &api.SearchRequest{})
		if got := fmt.Sprintf("%v %v %v %q", r.Facets, r.FacetQuery, r.Snippets, r.Distinct); got != tc.want || err != nil {
			t.Errorf("%v: %s and %v, want %s", tc.params, got, err, tc.want)
		}
	}
}

func TestSearchRequest_NamesTheBadFacetQuerySnippetOrDistinct(t *testing.T) {
	t.Parallel()
	for param, values := range map[string][]string{
		"facet_query": {"brand", ":ac", "id:p", "brand:" + strings.Repeat("a", api.MaxFacetQueryBytes+1)},
		"snippet":     {"a:0", "a:501", "a:many", "a:", ":5", "*", "a:5,a:6"},
		"distinct":    {"a,b", "id", "*"},
	} {
		for _, value := range values {
			_, err := searchRequest(params{param: value}, &api.SearchRequest{})
			if err == nil || !strings.HasPrefix(api.ProblemOf(err).Detail, param+":") {
				t.Errorf("%s=%s: %v", param, value, err)
			}
		}
	}
}

package verbs_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// search runs the command against a member that returns found. It returns the query of the request, and the output with single
// spaces between its cells.
func search(t *testing.T, found api.SearchAnswer, args ...string) (query, out string) {
	t.Helper()
	member := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/search" {
			query = r.URL.RawQuery
		}
		w.Header().Set(api.HeaderMember, "a")
		answerJSON(t, w, http.StatusOK, found)
	})
	exit, out, errs, _ := runInFakeTime(t, member, append([]string{"search"}, args...)...)
	if exit != 0 {
		t.Fatalf("search %q: exit %d, %s", args, exit, errs)
	}
	return query, strings.Join(strings.Fields(out), " ")
}

func TestSearch_FlagsBecomeParameters(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"chair": "limit=10&q=chair", // members of the last release refuse later parameters
		"--distinct p --snippet a:5 --snippet b --facet-query c:d": "distinct=p&facet_query=c%3Ad&limit=10&snippet=a%3A5%2Cb",
		"--distinct p --facets c --facet-count groups":             "distinct=p&facet_count=groups&facets=c&limit=10",
		"--typos=false --highlight title":                          "highlight=title&limit=10&typos=false",
		"--order trending --offset 20":                             "limit=10&offset=20&order=trending",
		"--sort price:asc --next AQ":                               "limit=10&next=AQ&sort=price%3Aasc",
		`--exclude a,b" --exclude c`:                               "exclude=a%2Cb%22%2Cc&limit=10",
		"--facets brand --filter price:..9":                        "facets=brand&filter=price%3A..9&limit=10",
		"--match all --bounds price --selectable --facet-limit 5":  "bounds=price&facet_limit=5&limit=10&match=all&selectable=true",
		"--fields=":                    "fields=&limit=10",
		"--fields a,b --highlight b,c": "fields=a%2Cb%2Cc&highlight=b%2Cc&limit=10",
	} {
		if got, _ := search(t, api.SearchAnswer{}, strings.Fields(line)...); got != want {
			t.Errorf("search %s asks for %s, want %s", line, got, want)
		}
	}
}

func TestSearch_SaysWhatFacetsCount(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		count   string
		ignored []string
		want    string
	}{
		{api.CountItems, nil, "MATCHES colour red 2"},
		{api.CountGroups, nil, "GROUPS colour red 2"},
		{api.CountGroups, []string{"facet_count"}, "MATCHES colour red 2"},
		{api.CountGroups, []string{"facet_count"}, "--facet-count groups has no effect without both --distinct and --facets"},
	} {
		found := api.SearchAnswer{Facets: map[string]map[string]int{"colour": {"red": 2}}, Ignored: tc.ignored}
		if _, out := search(t, found, "--facets", "colour", "--facet-count", tc.count); !strings.Contains(out, tc.want) {
			t.Errorf("--facet-count %s: the output lacks %q:\n%s", tc.count, tc.want, out)
		}
	}
}

func TestSearchAndRecommend_ExplainTheAttributesThatAreIgnored(t *testing.T) {
	t.Parallel()
	ignored := []string{"boost", "boost.sale", "bounds.title", "facets.brand", "filter.pay.%d", "sort.distance", "sort.yaer", "unknown.a"}
	member := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		answerJSON(t, w, http.StatusOK, map[string]any{"ignored": ignored})
	})

	for _, command := range []string{"search", "recommend"} {
		exit, out, errs, _ := runInFakeTime(t, member, command)
		for _, want := range []string{
			"--boost has no effect",
			`--boost: no item has a suitable value in "sale"`,
			`--bounds: no item has a number in "title"`,
			`--facets: no item has a value in "brand"`,
			`--filter: no item has a suitable value in "pay.%d"`,
			`--sort: no item on this page has a value in "yaer"`,
			`--sort: no item on this page has a value in "distance"; for the distance from --near, use --order near`,
		} {
			if exit != 0 || !strings.Contains(out, want) {
				t.Errorf("%s lacks %q: exit %d\n%s%s", command, want, exit, out, errs)
			}
		}
	}
}

func TestSearch_TableShowsFieldsHighlightsFacetsAndTheCursor(t *testing.T) {
	t.Parallel()
	found := api.SearchAnswer{
		Results: []api.SearchItem{{
			ID: "p1", Score: 4.5,
			Attrs: json.RawMessage(`{"brand":{"name":"Nord"},"price":9007199254740993,"tags":["red",null,7,"oak \u001b"],"title":"Café oak"}`),
			Highlights: map[string][]api.Highlight{
				"title": {{ByteStart: 6, ByteEnd: 9}, {ByteStart: 9, ByteEnd: 99}},
				"tags":  {{Element: 3, ByteEnd: 3}},
			},
			Explanation: &api.SearchExplanation{Trend: &api.TrendExplanation{Recent: 12, Expected: 3}},
		}},
		Facets:  map[string]map[string]int{"wood": {"ash": 1, "oak": 3}},
		Next:    "AQID",
		Bounds:  map[string]api.Bounds{"width": {Min: 0.5, Max: 12}},
		Relaxed: true, Truncated: []string{"facets.wood"},
	}
	_, out := search(t, found, "oak", "--fields", "price,brand.name", "--highlight", "title,tags")
	for _, want := range []string{
		"p1 4.5 9007199254740993 Nord Caf", " [oak] red, null, 7, [oak] ", "recent 12.0, expected 3.0", "wood oak 3 wood ash 1", "--next AQID",
		"width 0.5 12", "--match all", "wood has more values",
	} {
		if !strings.Contains(out, want) || strings.Contains(out, "\x1b") {
			t.Errorf("the output is %q, want %q in it and no control character", out, want)
		}
	}
}

func TestSearch_SendsAndShowsBoostsAndDistances(t *testing.T) {
	t.Parallel()
	near, far := 356.1, 4501.64
	found := api.SearchAnswer{
		Results: []api.SearchItem{
			{ID: "a", Score: 3, Distance: &near, Explanation: &api.SearchExplanation{Boost: &api.BoostExplanation{Factor: 2}, PersonalFactor: 1.5}},
			{ID: "b", Score: 2, Distance: &far},
			{ID: "c", Score: 1},
		},
	}
	query, out := search(t, found, "--boost", "a:1,b:2^2", "--boost", "c:3^0.5", "--near", "-1,2", "--within", "5km", "--place", "y,x")
	if want := "boost=a%3A1%2Cb%3A2%5E2&boost=c%3A3%5E0.5&limit=10&near=-1%2C2&place=y%2Cx&within=5km"; query != want {
		t.Errorf("the search asks for %s, want %s", query, want)
	}
	for _, want := range []string{"a 3.0 356 m", "boost ×2, personal ×1.5", "b 2.0 4.5 km", "c 1.0 -"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output is %q, want %q in it", out, want)
		}
	}
}

package httpd_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func startWithCafes(t *testing.T) *node {
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Eager)
	wantStatus(t, n.do("POST", "/items", `[
		{"id":"a","kind":"x^2","lat":"52.5","lng":"13.4"},
		{"id":"b","kind":"bar","lat":52.51,"lng":13.4},
		{"id":"c","kind":"bar"}]`), http.StatusOK)
	return n
}

func TestSteering_IsTheSameInAURLAndInABody(t *testing.T) {
	t.Parallel()
	n := startWithCafes(t)

	// A plus that is not escaped arrives as a space.
	const steered = `boost=kind:bar^+3&boost=&boost=kind:%22x^2%22^0.5&near=+52.5,+13.4&fields=kind&explain=true&limit=1`
	first := decode[api.SearchAnswer](t, wantStatus(t, n.get("/search?"+steered), http.StatusOK))
	if x := first.Results[0]; x.ID != "b" || *x.Distance != 1111.95 || fmt.Sprint(*x.Explanation.Boost) != "{3 [3 1]}" || len(first.Ignored) > 0 {
		t.Errorf("the first page is %+v", first)
	}

	body := `{"boost":["kind:bar^ 3","kind:\"x^2\"^0.5"],"near":" 52.5, 13.4","next":"` + first.Next + `"}`
	rest := wantStatus(t, n.do("POST", "/search", body), http.StatusOK)
	if want := `{"results":[{"id":"c","score":0,"attrs":{"kind":"bar"}},{"id":"a","score":0,"attrs":{"kind":"x^2","lat":"52.5","lng":"13.4"},"distance":0}]`; !strings.HasPrefix(string(rest.body), want) {
		t.Errorf("the other pages are %s", rest.body)
	}
	wantStatus(t, n.get("/search?boost=kind:bar^4&next="+first.Next), http.StatusBadRequest)

	feed := decode[api.FeedAnswer](t, wantStatus(t, n.get("/feed?near=52.52,13.4&within=1+MI&order=near&boost=kind:bar^2"), http.StatusOK))
	if len(feed.Results) != 1 || *feed.Results[0].Distance != 1111.95 || feed.Order != api.OrderNear || fmt.Sprint(feed.Ignored) != "[boost]" {
		t.Errorf("the feed is %+v", feed)
	}
	if found := decode[api.SearchAnswer](t, wantStatus(t, n.get("/search?order=personal"), http.StatusOK)); fmt.Sprint(found.Ignored) != "[order]" {
		t.Errorf("a personal search without a user ignores %v", found.Ignored)
	}
}

func TestSteering_SortBreaksTiesInDistance(t *testing.T) {
	t.Parallel()
	n := startWithCafes(t)
	wantStatus(t, n.do("POST", "/items", `[{"id":"d","kind":"pub","lat":52.5,"lng":13.4}]`), http.StatusOK)

	feed := decode[api.FeedAnswer](t, wantStatus(t, n.get("/feed?near=52.5,13.4&order=near&sort=kind:asc"), http.StatusOK))
	ids := ""
	for _, x := range feed.Results {
		ids += x.ID
	}
	if ids != "dabc" || feed.Order != api.OrderNear {
		t.Errorf("the feed has the items %s in the order %s, want dabc and near", ids, feed.Order)
	}
}

func TestSteering_RefusesBadValues(t *testing.T) {
	t.Parallel()
	n := startWithCafes(t)
	for parameters, want := range map[string]string{
		"boost=kind:bar":                       `boost: "kind:bar" does not end with a factor`,
		`boost=kind:"x^2"`:                     "does not end with a factor",
		"boost=kind:bar^NaN":                   "does not end with a factor",
		"boost=kind:bar^1,5":                   "such as in_stock:true^1.5",
		"near=0,0&sort=distance":               "for the distance from near, use order=near",
		"near=0,0&sort=-_distance":             "for the distance from near, use order=near",
		"boost=kind:bar^0":                     `boost: the factor 0 in "kind:bar^0" is below the minimum of 0.01`,
		"boost=kind:bar^101":                   `boost: the factor 101 in "kind:bar^101" is above the limit 100`,
		"boost=^2":                             `boost: "^2" has no filter`,
		"boost=kind^2":                         `boost: "kind^2", at position 4: expected a colon`,
		"boost=kind:bar^2,lat:1^3":             "has several factors; repeat the parameter",
		strings.Repeat("boost=a:1^2&", 9):      "boost: 9 boosts, limit 8",
		"near=52.5":                            `near: "52.5" is not a latitude and a longitude`,
		"near=1,2,3":                           "is not a latitude and a longitude",
		"near=151.2,-33.9":                     "near: the latitude 151.2 is not between -90 and 90; the latitude comes first, so the two may be swapped",
		"near=0,181":                           "near: the longitude 181 is not between -180 and 180",
		"near=0,0&within=25":                   `within: "25" is not a number with the unit m, km or mi`,
		"near=0,0&within=-1km":                 `within: "-1km" is below the minimum of 0`,
		"within=1km":                           `within: "1km" needs near=LAT,LON`,
		"order=near":                           `order: "near" needs near=LAT,LON`,
		"near=0,0&order=near&diversity=kind:1": "order: order=near cannot be combined with diversity",
		"near=0,0&place=a,b,c":                 `place: "a,b,c" has 3 paths, limit 2`,
		"near=0,0&place=locaton":               `place: no item in the collection "default" has a location at "locaton"`,
		"order=personal&user=ada&sort=lat:asc": "sort: cannot be combined with order",
	} {
		for _, route := range []string{"/search?", "/feed?"} {
			query := strings.ReplaceAll(parameters, `"`, url.QueryEscape(`"`))
			if p := decode[api.Problem](t, wantStatus(t, n.get(route+query), http.StatusBadRequest)); !strings.Contains(p.Detail, want) {
				t.Errorf("%s%s: %s, want %s", route, parameters, p.Detail, want)
			}
		}
	}
}

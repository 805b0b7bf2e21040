package operator

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// groupOf returns the value of the attribute "group" in the item with the given serial number.
func groupOf(serial int) string { return fmt.Sprint("g", serial%7) }

// browserToken returns a token for the shown items, without the attribute that has hiddenWord.
func browserToken() string {
	scope := api.Scope{Collections: allCollections(), Filter: "shown:true", Attributes: []string{"title", "group"}}
	token, err := client.ScopedToken(limitedKeyName, limitedKey, scope, time.Now().Add(24*time.Hour))
	if err != nil {
		panic(err) // The key and the scope are constants.
	}
	return token
}

// searchWithToken checks that a token finds only the items, attributes and words that it may see.
func (x *crossing) searchWithToken(r *rand.Rand) {
	collection := oneOf(r, allCollections()...)
	words := oneOf(r, hiddenWord, "")
	search := oneOf(r, searchFeatures()...)
	search["collection"] = collection
	search["q"] = words
	search["match"] = oneOf(r, api.MatchAny, api.MatchBest)
	search["limit"] = 3

	got := x.searchFromBrowser(r, search)
	var page struct {
		Results []struct {
			ID    string         `json:"id"`
			Attrs map[string]any `json:"attrs"`
		} `json:"results"`
	}
	if !got.decode(&page) {
		return
	}

	leaks := words == "" && bytes.Contains(got.body, []byte(hiddenWord))
	for _, result := range page.Results {
		serial, _ := serialOf(result.ID)
		delete(result.Attrs, "title")
		delete(result.Attrs, "group")
		isAllowed := slices.Contains(limitedCollections(), collection) && isShown(serial) && words == "" && len(result.Attrs) == 0
		leaks = leaks || !isAllowed
	}
	if leaks {
		x.violate(StaysErased, "the token", nil, "the search %v returns %s", search, got.body)
	}
}

// searchFeatures returns sets of search parameters, of which some name the attribute that the token may not see.
func searchFeatures() []map[string]any {
	return []map[string]any{
		{},
		{"snippet": []string{"title:5"}},
		{"snippet": []string{"secret:5"}},
		{"distinct": "group"},
		{"distinct": "secret"},
		{"facet_query": "group:g"},
		{"facet_query": "secret:" + hiddenWord[:2]},
		{"distinct": "group", "facets": []string{"title"}, "facet_count": api.CountGroups},
		{"distinct": "group", "facets": []string{"secret"}, "facet_count": api.CountGroups},
	}
}

// searchFromBrowser sends a search with the token to a random member, either alone or beside a feed in POST /multi. It returns the
// search's own response.
func (x *crossing) searchFromBrowser(r *rand.Rand, search map[string]any) response {
	v := x.view.Load()
	endpoint := oneOf(r, v.endpoints...)
	post := func(path string, body any) response {
		return v.cluster.exchangeAs(v.cluster.t.Context(), x.apps, browserToken(), http.MethodPost, endpoint+path, body)
	}
	if r.IntN(2) == 0 {
		return post("/search", search)
	}

	reads := []map[string]any{
		{"route": api.RouteSearch, "params": search},
		{"route": api.RouteFeed, "params": map[string]any{"collection": search["collection"], "limit": 3}},
	}
	var answer api.MultiAnswer
	if !post("/multi", map[string]any{"requests": reads}).decode(&answer) {
		return response{}
	}
	if len(answer.Responses) != len(reads) {
		x.violate(TrueReports, "POST /multi", nil, "%d reads have %d responses", len(reads), len(answer.Responses))
		return response{}
	}

	if feed := answer.Responses[1].Body; bytes.Contains(feed, []byte(hiddenWord)) {
		x.violate(StaysErased, "the token", nil, "a feed in POST /multi returns %s", feed)
	}
	return response{status: answer.Responses[0].Status, body: answer.Responses[0].Body}
}

// checkGroups compares the facet values and groups that a token sees on each member with rows.
func (x *crossing) checkGroups(rows expect.Rows, tags []string) {
	for _, collection := range limitedCollections() {
		want := map[string]int{}
		for row := range rows {
			serial, _ := serialOf(row.Item)
			if row.Collection == collection && row.Kind == api.KindItem && !x.bare[row.Item] && isShown(serial) {
				want[groupOf(serial)]++
			}
		}

		eachOnce := map[string]int{}
		for group := range want {
			eachOnce[group] = 1
		}

		path := "/search?facet_query=group:g&distinct=group&collection=" + collection
		for _, endpoint := range x.servingEndpoints() {
			x.checkGroupCounts(endpoint+path, want, tags)
			x.checkGroupCounts(endpoint+path+"&facet_count=groups&match=best", eachOnce, tags)
		}
	}
}

// checkGroupCounts checks that the search at url has the wanted counts for the facet "group", and one result for each group.
func (x *crossing) checkGroupCounts(url string, want map[string]int, tags []string) {
	got := x.readComplete(browserToken(), url+"&require=complete")

	var page api.SearchAnswer
	isRight := got.decode(&page) && maps.Equal(page.Facets["group"], want) && len(page.Results) == len(want)
	if !isRight {
		x.violate(TrueReports, "a grouped search", tags, "GET %s returns %s, want the groups %v", url, got.body, want)
	}
}

// readComplete sends a linearizable read, and repeats it for a while if it fails.
func (x *crossing) readComplete(key, url string) (got response) {
	within(catchUpLimit, time.Second, func() bool {
		got = x.exchangeAs(x.t.Context(), x.apps, key, http.MethodGet, url+"&consistency=linearizable", nil)
		return got.succeeded()
	})
	return got
}

// servingEndpoints returns the addresses of the running members of a repaired cluster.
func (x *crossing) servingEndpoints() (urls []string) {
	status := x.status()
	for _, m := range x.visible() {
		if isMember(status, m) {
			urls = append(urls, x.url(m))
		}
	}
	return urls
}

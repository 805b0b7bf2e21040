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
	v := x.view.Load()
	collection := oneOf(r, allCollections()...)
	words := oneOf(r, hiddenWord, "")
	feature := oneOf(r, "", "&snippet=title:5", "&snippet=secret:5", "&distinct=group", "&distinct=secret",
		"&facet_query=group:g", "&facet_query=secret:"+hiddenWord[:2])
	path := "/search?limit=3&collection=" + collection + "&q=" + words + feature
	got := v.cluster.exchangeAs(v.cluster.t.Context(), x.apps, browserToken(), http.MethodGet, oneOf(r, v.endpoints...)+path, nil)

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
		x.violate(StaysErased, "the token", nil, "GET %s returns %s", path, got.body)
	}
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

		path := "/search?facet_query=group:g&distinct=group&collection=" + collection
		for _, endpoint := range x.servingEndpoints() {
			got := x.readComplete(browserToken(), endpoint+path+"&require=complete")
			var page api.SearchAnswer
			isRight := got.decode(&page) && maps.Equal(page.Facets["group"], want) && len(page.Results) == len(want)
			if !isRight {
				x.violate(TrueReports, "a grouped search", tags, "GET %s returns %s, want the groups %v", endpoint+path, got.body, want)
			}
		}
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

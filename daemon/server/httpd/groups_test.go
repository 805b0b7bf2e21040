package httpd_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func foundIDs(t *testing.T, n *node, parameters url.Values) (ids string) {
	t.Helper()
	parameters.Set("consistency", "linearizable")
	for _, r := range decode[api.SearchAnswer](t, wantStatus(t, n.get("/search?"+parameters.Encode()), http.StatusOK)).Results {
		ids += r.ID
	}
	return ids
}

func TestGroups_SelectTheItemsOfADeletion(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Eager)
	wantStatus(t, n.do("POST", "/items", `[
		{"id":"a","variants":[{"size":"L","stock":0},{"size":"M","stock":3}]},
		{"id":"b","variants":[{"size":"L","stock":2},{"size":"M","stock":0}]},
		{"id":"c","sale":true}]`), http.StatusOK)

	const group = "variants{size:L, stock>0} OR sale:true"
	wantStatus(t, n.do("POST", "/deletions", `{"filter":"`+group+`"}`), http.StatusOK)
	if left := foundIDs(t, n, url.Values{}); left != "a" {
		t.Errorf("the items %q are left, want a", left)
	}
}

func TestSort_NamesAnAttributeLikeTheScoreInQuotes(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Eager)
	wantStatus(t, n.do("POST", "/items", `[{"id":"a","_score":1},{"id":"b","_score":3},{"id":"c","_score":2}]`), http.StatusOK)
	wantStatus(t, n.do("POST", "/signals", `{"item":"c","signal":"view"}`), http.StatusNoContent)

	for sort, want := range map[string]string{`_score:desc`: "cab", `"_score":desc`: "bca"} {
		if got := foundIDs(t, n, url.Values{"sort": {sort}}); got != want {
			t.Errorf("sort=%s gives %s, want %s", sort, got, want)
		}
	}
}

package httpd_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/httpd"
)

func TestSearchRole_Routes(t *testing.T) {
	t.Parallel()
	var got []string
	for _, rt := range httpd.Routes() {
		if rt.ForSearches {
			got = append(got, rt.Method+" "+rt.Path)
		}
	}
	if want := []string{"GET /feed", "GET /search", "POST /search", "POST /multi", "GET /sharded/feed", "GET /sharded/search", "POST /sharded/search"}; !slices.Equal(got, want) {
		t.Errorf("the role search permits %q, want %q", got, want)
	}
}

// The role permits the same, whichever member runs the request.
func TestSearchRole_OnAnyMember(t *testing.T) {
	t.Parallel()
	b := start(t, options{peerKey: []byte("secret"), keys: keysByRole()}, "a", "b")[1]
	key := []string{"Authorization", "Bearer search"}
	for _, via := range []struct{ prefix, query string }{{"", "?"}, {"", "?region=a&"}, {"/relay/a", "?"}} {
		if g := b.get(via.prefix+"/feed"+via.query+"limit=1", key...); g.status != http.StatusOK {
			t.Errorf("%v: GET /feed = %d %s", via, g.status, g.body)
		}
		for _, path := range []string{"/feed", "/search", "/sharded/feed", "/sharded/search"} {
			wantProblem(t, b.get(via.prefix+path+via.query+"user=ann", key...), api.CodeNotAllowed)
		}
		for _, path := range []string{"/search", "/sharded/search"} {
			wantProblem(t, b.do("POST", via.prefix+path+via.query, `{"user":"ann"}`, key...), api.CodeNotAllowed)
		}
		if g := b.get(via.prefix+"/feed"+via.query+"user=ann", "Authorization", "Bearer read"); g.status != http.StatusOK {
			t.Errorf("%v: a user's feed with the role read = %d %s", via, g.status, g.body)
		}
		for _, path := range []string{"/items/i", "/collections", "/cluster/status", "/feeds/default/events"} {
			wantProblem(t, b.get(via.prefix+path+via.query, key...), api.CodeNotAllowed)
		}
		wantProblem(t, b.get(via.prefix+"/feed"+via.query+"collection=__feeds", key...), api.CodeNotAllowed)
		wantProblem(t, b.get(via.prefix+"/sharded/search"+via.query+"collection=__feeds", key...), api.CodeNotAllowed)
		wantProblem(t, b.do("POST", via.prefix+"/search"+via.query, `{"collection":"\u005f_feeds"}`, key...), api.CodeNotAllowed)
	}
	if g := b.get("/feed?collection=__feeds", "Authorization", "Bearer read"); g.status == http.StatusForbidden {
		t.Errorf("with the role read: %d %s", g.status, g.body)
	}
}

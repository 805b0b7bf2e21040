package httpd_test

import (
	"net/http"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestServer_LikeMinUsersDecidesWhetherOneHistoryShows(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	const earlier = ident.CapSearch | ident.CapInteractions | ident.CapFinding | ident.CapManage
	n.member.Activate(t, earlier)
	wantCapabilityMissing(t, n.do("PUT", "/collections/shop", `{"like_min_users":1}`))
	n.member.Activate(t, earlier|ident.CapCatalog)

	for _, settings := range []string{`{"like_min_users":0}`, `{"like_min_users":101}`, `{"panel_entries":9999}`, `{"panel_entries":"many"}`} {
		if g := n.do("PUT", "/collections/shop", settings); g.status != http.StatusBadRequest {
			t.Errorf("%s: %d %s, want status 400", settings, g.status, g.body)
		}
	}
	n.do("PUT", "/collections/shop", `{"panel_entries":20000}`)
	n.do("POST", "/items", `[{"collection":"shop","id":"tent"},{"collection":"shop","id":"stove"}]`)
	n.do("POST", "/signals", `[{"collection":"shop","item":"tent","signal":"view","user":"ada"},
		{"collection":"shop","item":"stove","signal":"view","user":"ada"}]`)
	if got := orderOf(t, n, "/feed?collection=shop&like=tent"); got != "" {
		t.Errorf("by default, the history of one user shows %q", got)
	}
	n.do("PATCH", "/collections/shop", `{"like_min_users":1}`)
	if got := orderOf(t, n, "/feed?collection=shop&like=tent"); got != "stove" {
		t.Errorf("with like_min_users 1, the list is %q, want stove", got)
	}
	if c := decode[api.CollectionAnswer](t, n.get("/collections/shop")); c.PanelEntries != 20_000 || c.LikeMinUsers != 1 {
		t.Errorf("the settings are %d and %d, want 20000 and 1", c.PanelEntries, c.LikeMinUsers)
	}
}

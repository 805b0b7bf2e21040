package httpd_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	shop        = "https://shop.test"
	allowOrigin = "Access-Control-Allow-Origin"
)

func (n *node) preflight(origin string) got {
	return n.do("OPTIONS", "/search", "", "Origin", origin, "Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "authorization,content-type")
}

func TestCORS_IsOffByDefault(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	wantProblem(t, n.preflight(shop), api.CodeMethodNotAllowed)
	if h := n.get("/feed", "Origin", shop).header; h.Get(allowOrigin) != "" || h.Get("Vary") != "" {
		t.Errorf("header %v", h)
	}
}

func TestCORS_ConfiguredOrigins(t *testing.T) {
	t.Parallel()
	n := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), origins: []string{shop}}, "a", "b")[1]
	g := n.preflight(shop)
	if h := g.header; g.status != http.StatusNoContent || h.Get(allowOrigin) != shop || h.Get("Access-Control-Allow-Methods") != "POST" ||
		h.Get("Access-Control-Allow-Headers") != "authorization,content-type" || h.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("preflight = %d %v", g.status, h)
	}
	for _, tc := range []struct {
		path, key string
		status    int
	}{
		{"/feed", "search", 200}, {"/feed?region=a", "search", 200}, {"/relay/a/feed", "search", 200}, {"/feeds/default/events", "read", 200},
		{"/feed", "unknown", 401}, {"/items/i", "search", 403}, {"/nothing", "search", 404}, {"/feed?limit=x", "search", 400},
	} {
		g := n.get(tc.path, "Origin", shop, "Authorization", "Bearer "+tc.key)
		if h := g.header; g.status != tc.status || h.Get(allowOrigin) != shop || h.Get("Vary") != "Origin" || !strings.Contains(h.Get("Access-Control-Expose-Headers"), api.HeaderIndex) {
			t.Errorf("%s = %d %v, want %d", tc.path, g.status, h, tc.status)
		}
	}
	for _, origin := range []string{"", "null", shop + ".other.test", "http://shop.test"} {
		if h := n.get("/feed", "Origin", origin, "Authorization", "Bearer search").header; h.Get(allowOrigin) != "" || h.Get("Vary") != "Origin" {
			t.Errorf("the origin %q: %v", origin, h)
		}
	}
	g = n.preflight("https://other.test")
	if wantProblem(t, g, api.CodeForeignHost); g.header.Get(allowOrigin) != "" {
		t.Errorf("preflight of another origin: %v", g.header)
	}
}

func TestCORS_AnyOrigin(t *testing.T) {
	t.Parallel()
	n := start(t, options{keys: keysByRole(), origins: []string{"*"}}, "a")[0]
	if g := n.preflight(shop); g.status != http.StatusNoContent || g.header.Get(allowOrigin) != shop {
		t.Errorf("preflight = %d %v", g.status, g.header)
	}
}

func TestCORS_WithoutKeysOnlyConfiguredOriginsWrite(t *testing.T) {
	t.Parallel()
	n := start(t, options{origins: []string{shop}}, "a")[0]
	if g := n.do("POST", "/signals", view, "Origin", shop, "Sec-Fetch-Site", "cross-site"); g.status != http.StatusNoContent {
		t.Errorf("POST /signals = %d %s", g.status, g.body)
	}
	wantProblem(t, n.do("POST", "/signals", view, "Origin", "https://other.test", "Sec-Fetch-Site", "cross-site"), api.CodeForeignHost)
}

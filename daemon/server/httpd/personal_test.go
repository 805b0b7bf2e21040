package httpd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// ids lists the results of a feed.
func ids(t *testing.T, f api.FeedAnswer) string {
	t.Helper()
	var all []string
	for _, r := range f.Results {
		all = append(all, r.ID)
	}
	return f.Order + ": " + strings.Join(all, " ")
}

func TestServer_PersonalFeed(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch)
	n.do("POST", "/items", `[{"id":"alien"},{"id":"aliens"},{"id":"blob"},{"id":"cats"},{"id":"dune"},{"id":"evita"},{"id":"fame"}]`)
	view := func(user, items string) {
		for _, item := range strings.Fields(items) {
			if g := n.do("POST", "/signals", fmt.Sprintf(`{"user":%q,"item":%q,"signal":"view"}`, user, item)); g.status != 204 {
				t.Fatalf("POST /signals = %d %s", g.status, g.body)
			}
		}
	}
	view("ripley", "alien aliens blob dune")
	view("grizabella", "cats evita fame")
	view("rum", "cats evita fame dune")
	view("u", "alien aliens blob")
	view("new", "cats")
	for _, tc := range []struct{ query, want string }{
		{"user=u&limit=1", "personal: dune"},
		{"user=u&seen=include&limit=4", "personal: alien aliens blob dune"},
		{"user=u&order=score&limit=2", "score: cats dune"},
		{"user=new&limit=2", "personal: evita fame"},
		{"user=new&limit=1&seen=include&order=score", "score: cats"},
		{"user=unknown&limit=1", "score: cats"},
		{"limit=1", "score: cats"},
		{"like=alien", "like: aliens blob"},
		{"like=alien&exclude=aliens,nothing", "like: blob"},
		{"like=cats,evita&limit=1", "like: fame"},
		{"like=cats,evita&limit=1&user=rum", "like: "},
	} {
		if got := ids(t, decode[api.FeedAnswer](t, n.get("/feed?"+tc.query))); got != tc.want {
			t.Errorf("GET /feed?%s = %s, want %s", tc.query, got, tc.want)
		}
	}
	n.do("POST", "/hardnegs", `{"user":"u","item":"aliens","op":"hide"}`)
	if got := ids(t, decode[api.FeedAnswer](t, n.get("/feed?like=alien&user=u&seen=include"))); got != "like: blob" {
		t.Errorf("like alien, with aliens hidden: %s", got)
	}
	f := decode[api.FeedAnswer](t, n.get("/feed?user=u&limit=1&explain=true"))
	if e := f.Results[0].Explanation; e == nil || e.Neighbours != 2 && e.Neighbours != 1 || len(e.Because) == 0 {
		t.Errorf("explanation %+v", e)
	}
	for query, code := range map[string]api.Code{
		"like=nothing": api.CodeNotFound, "like=alien,": api.CodeBadRequest, "order=best": api.CodeBadRequest, "seen=no": api.CodeBadRequest,
		"like=" + strings.Repeat("a,", api.MaxLike) + "a": api.CodeBadRequest,
	} {
		wantProblem(t, n.get("/feed?"+query), code)
	}
}

func TestServer_DeleteUser(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	early := n.do("DELETE", "/users/u", "")
	if p := decode[api.Problem](t, early); early.status != 409 || p.Code != api.CodeCapabilityMissing || !p.Retryable || early.header.Get("Retry-After") == "" {
		t.Errorf("before the activation: %d %s, want a retryable capability_missing", early.status, early.body)
	}
	n.member.Activate(t, ident.CapSearch)
	n.do("POST", "/items", `[{"id":"a"},{"id":"b"},{"id":"c"},{"id":"d"}]`)
	n.do("POST", "/signals", `[{"user":"u","item":"a","signal":"view"},{"user":"u","item":"b","signal":"view"},{"user":"u","item":"c","signal":"view"}]`)
	n.do("POST", "/hardnegs", `{"user":"u","item":"d","op":"hide"}`)
	if got := ids(t, decode[api.FeedAnswer](t, n.get("/feed?user=u"))); got != "personal: " {
		t.Errorf("before: %s", got)
	}
	for range 2 {
		if g := n.do("DELETE", "/users/u", ""); g.status != 204 || g.header.Get("Tidal-Index") == "" {
			t.Errorf("DELETE /users/u = %d %s", g.status, g.body)
		}
	}
	if got := ids(t, decode[api.FeedAnswer](t, n.get("/feed?user=u"))); got != "score: a b c d" {
		t.Errorf("after: %s", got)
	}
	wantProblem(t, n.do("DELETE", "/users/u?collection=nope", ""), api.CodeUnknownCollection)
}

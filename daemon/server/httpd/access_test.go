package httpd_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/httpd"
)

// keysByRole are keys with one role each, under a secret that is called like the role.
func keysByRole() map[string]auth.Principal {
	keys := map[string]auth.Principal{}
	for _, r := range auth.Roles() {
		keys[string(r)] = auth.Principal{Name: "the-" + string(r) + "-key", Roles: []auth.Role{r}}
	}
	return keys
}

// Every key tries every route, of the leader and of a follower: it is refused unless it has the role of the
// route, whatever headers of members it sends, and the answer says what is missing.
func TestServer_EveryRouteNeedsItsRole(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), drills: true}, "a", "b")
	fill := strings.NewReplacer("{id}", "x", "{name}", "x", "{member}", "a")
	for _, n := range nodes {
		for _, rt := range httpd.Routes() {
			path := fill.Replace(rt.Path)
			if rt.Role == "" {
				if g := n.do(rt.Method, path, ""); g.status == http.StatusUnauthorized {
					t.Errorf("%s %s without a key = %d", rt.Method, path, g.status)
				}
				continue
			}
			p := wantProblem(t, n.do(rt.Method, path, ""), api.CodeUnauthorized)
			needs := string(rt.Role)
			if rt.ForBackups {
				needs += " or backup"
			} else if rt.ForSearches {
				needs += " or search"
			} else if rt.ForSignals {
				needs += " or signal"
			}
			if want := "the role " + needs + "; the request has no key"; !strings.Contains(p.Detail, want) {
				t.Errorf("%s %s without a key: %q, want %q in it", rt.Method, path, p.Detail, want)
			}
			for _, r := range auth.Roles() {
				if r == rt.Role || r == auth.Backup && rt.ForBackups || r == auth.Search && rt.ForSearches || r == auth.Signal && rt.ForSignals {
					continue
				}
				p := wantProblem(t, n.do(rt.Method, path, "", "Authorization", "Bearer "+string(r)), api.CodeNotAllowed)
				for _, want := range []string{rt.Path, "the role " + string(rt.Role), "the-" + string(r) + "-key (" + string(r) + ")"} {
					if !strings.Contains(p.Detail, want) {
						t.Errorf("%s %s with the role %s: %q, want %q in it", rt.Method, path, r, p.Detail, want)
					}
				}
			}
		}
	}
}

// The role of a route is enough, and no request that a member sends for it needs another one.
func TestServer_OneRoleIsEnough(t *testing.T) {
	t.Parallel()
	events := journal.New(journal.Options{})
	b := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), drills: true, journal: events}, "a", "b")[1]
	for _, tc := range []struct{ role, method, path, body string }{
		{"write", "POST", "/signals", view},
		{"read", "GET", "/feed?region=a", ""},
		{"read", "GET", "/cluster/status", ""},
		{"operate", "POST", "/cluster/partition", `{"region":"a","duration_ms":60000,"operation_id":"cut"}`},
		{"operate", "POST", "/cluster/heal", ""},
	} {
		g := b.do(tc.method, tc.path, tc.body, "Authorization", "Bearer "+tc.role)
		if g.status/100 != 2 || strings.Contains(string(g.body), "not_allowed") {
			t.Errorf("%s %s with the role %s = %d %s", tc.method, tc.path, tc.role, g.status, g.body)
		}
	}

	// The operation, and what the other member did for it, have the name of the key.
	op := decode[api.Operation](t, b.get("/cluster/ops/cut", "Authorization", "Bearer read"))
	if op.KeyName != "the-operate-key" {
		t.Errorf("operation %+v, want the name of the key", op)
	}
	all, err := events.After(journal.ID{}, 100) // both members have this journal
	if err != nil {
		t.Fatal(err)
	}
	seen := map[journal.Kind]string{}
	for _, e := range all {
		seen[e.Fact.Kind()] = e.KeyName
	}
	for _, kind := range []journal.Kind{journal.KindOperation, journal.KindFaultBegun} {
		if seen[kind] != "the-operate-key" {
			t.Errorf("event %s has the key name %q, want that of the key; there are %v", kind, seen[kind], seen)
		}
	}
}

// A key for some clusters publishes events of these, through any member, and does nothing else.
func TestServer_KeyForSomeClusters(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret"), keys: keysByRole()}, "a", "b")
	for _, n := range nodes {
		key := decode[api.FleetKey](t, n.do("POST", "/fleet/keys", `{"pattern":"carts-*"}`, "Authorization", "Bearer operate")).Key
		publish := func(cluster string) got {
			return n.do("POST", "/api/v1/events", fmt.Sprintf(`{"cluster":%q,"kind":"scaled","health":"ok"}`, cluster), "Authorization", "Bearer "+key)
		}
		if g := publish("carts-eu"); g.status != http.StatusOK {
			t.Errorf("an event of carts-eu: %d %s", g.status, g.body)
		}
		if p := wantProblem(t, publish("films"), api.CodeNotYourCluster); !strings.Contains(p.Detail, "carts-*") || !strings.Contains(p.Detail, `"films"`) {
			t.Errorf("an event of films: %q does not say why", p.Detail)
		}
		wantProblem(t, n.do("GET", "/fleet/status", "", "Authorization", "Bearer "+key), api.CodeNotAllowed)
		wantProblem(t, n.do("POST", "/api/v1/events", `{}`, "Authorization", "Bearer "+key+"x"), api.CodeUnauthorized)
	}
}

package httpd_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/apply"
)

// Only the consumers of a feed move its checkpoint, through any member. A feed keeps them until a request has an empty list.
func TestFeeds_ConsumersMoveTheCheckpoint(t *testing.T) {
	t.Parallel()
	keys := keysByRole()
	keys["indexer"] = auth.Principal{Name: "indexer", Roles: []auth.Role{auth.Read}}
	nodes := start(t, options{peerKey: []byte("secret"), keys: keys}, "a", "b")
	put := func(body string) got {
		return nodes[1].do("PUT", "/feeds/search", body, "Authorization", "Bearer operate")
	}
	for _, tc := range []struct {
		body      string
		consumers []string
		activated bool
	}{
		{`{}`, nil, false},
		{`{"consumers":["indexer"]}`, []string{"indexer"}, true},
		{`{"mode":"low-latency"}`, []string{"indexer"}, true},
		{`{"consumers":[]}`, nil, true},
	} {
		f := decode[api.Feed](t, put(tc.body))
		view := nodes[0].member.Replica().View()
		active, err := apply.Features(view)
		_ = view.Close()
		if err != nil || !slices.Equal(f.Consumers, tc.consumers) || active.Has(ident.CapConsumers) != tc.activated {
			t.Fatalf("after %s: consumers %q, capabilities %q, %v", tc.body, f.Consumers, active, err)
		}
		for _, n := range nodes {
			for _, key := range []string{"indexer", "read"} {
				g := n.do("POST", "/feeds/search/checkpoint", fmt.Sprintf(`{"after":%q,"note":%q}`, f.Newest, key), "Authorization", "Bearer "+key)
				if key != "indexer" { // Without a list, the indexer has claimed the feed.
					wantProblem(t, g, api.CodeNotAllowed)
				} else if g.status != http.StatusOK {
					t.Errorf("after %s: the checkpoint of %s = %d %s", tc.body, key, g.status, g.body)
				}
			}
		}
		if note := decode[api.Feed](t, nodes[0].get("/feeds/search", "Authorization", "Bearer read")).Checkpoint.Note; note != "indexer" {
			t.Errorf("after %s: the checkpoint is that of %s", tc.body, note)
		}
	}
	for _, name := range []string{"", "unnamed", "s3cr3t+s3cr3t/s3cr3t=="} {
		if p := wantProblem(t, put(fmt.Sprintf(`{"consumers":[%q]}`, name)), api.CodeBadRequest); p.Field != "consumers[0]" || strings.Contains(p.Detail, "s3cr3t") {
			t.Errorf("the consumer %q: %+v", name, p)
		}
	}
}

// The first key that stores a checkpoint is a feed's only consumer, until an operator names the consumers.
func TestFeeds_RefuseAnEmptyNameInAList(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	for _, body := range []string{`{"collections":[""]}`, `{"collections":["posts",""]}`, `{"collections":[null]}`, `{"kinds":[""]}`, `{"consumers":[""]}`} {
		wantProblem(t, n.do("PUT", "/feeds/search", body), api.CodeBadRequest)
	}
}

func TestFeeds_FirstConsumerClaimsTheFeed(t *testing.T) {
	t.Parallel()
	keys := keysByRole()
	keys["indexer"] = auth.Principal{Name: "indexer", Roles: []auth.Role{auth.Read}}
	keys["rotated"] = keys["indexer"]
	n := start(t, options{peerKey: []byte("secret"), keys: keys}, "a", "b")[1]
	put := func(body string) api.Feed {
		return decode[api.Feed](t, n.do("PUT", "/feeds/search", body, "Authorization", "Bearer operate"))
	}
	store := func(secret, after string) got {
		return n.do("POST", "/feeds/search/checkpoint", fmt.Sprintf(`{"after":%q}`, after), "Authorization", "Bearer "+secret)
	}
	wantClaim := func(when string, f api.Feed, want string) {
		t.Helper()
		if f.Name != "search" || f.ClaimedBy != want {
			t.Fatalf("%s: the feed %q is claimed by %q, want %q", when, f.Name, f.ClaimedBy, want)
		}
	}

	begin := put(`{}`).Checkpoint.After
	n.get("/feeds/search/events", "Authorization", "Bearer read")
	wantProblem(t, store("read", "no position"), api.CodeBadRequest)
	wantClaim("after an idle checkpoint", decode[api.Feed](t, store("indexer", begin)), "indexer")
	wantClaim("with the key's next secret", decode[api.Feed](t, store("rotated", begin)), "indexer")

	for _, body := range []string{`{"paused":true}`, `{}`, fmt.Sprintf(`{"after":%q}`, begin)} {
		wantClaim("after "+body, put(body), "indexer")
		wantProblem(t, store("read", begin), api.CodeNotAllowed)
	}

	if p := wantProblem(t, store("read", ""), api.CodeNotAllowed); !strings.HasSuffix(p.Detail, `tidalctl feeds create "search" --consumer=the-read-key`) {
		t.Errorf("the refusal suggests no complete command: %s", p.Detail)
	}
	dryRun := func(secret string) got {
		return n.do("POST", "/feeds/search/checkpoint", `{"dry_run":true}`, "Authorization", "Bearer "+secret)
	}
	wantProblem(t, dryRun("read"), api.CodeNotAllowed)

	wantClaim("after an empty list", put(`{"consumers":[]}`), "")
	wantClaim("after a dry run", decode[api.Feed](t, dryRun("indexer")), "")
	wantClaim("after the next checkpoint", decode[api.Feed](t, store("read", begin)), "the-read-key")
	wantProblem(t, store("indexer", begin), api.CodeNotAllowed)

	wantClaim("after a list", put(`{"consumers":["indexer","the-read-key"]}`), "")
	for _, secret := range []string{"indexer", "read"} {
		wantClaim("with a listed key", decode[api.Feed](t, store(secret, begin)), "")
	}
}

// Refused requests and downloads of all data leave one event each, with the name of the key and nothing that the client has sent.
func TestServer_AuditsRefusalsAndDownloads(t *testing.T) {
	t.Parallel()
	events := journal.New(journal.Options{})
	n := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), journal: events}, "a")[0]
	for range 3 {
		wantProblem(t, n.do("GET", "/items/s3cr3t?collection=s3cr3t", "", "Authorization", "Bearer s3cr3t"), api.CodeUnauthorized)
		wantProblem(t, n.do("POST", "/signals", view, "Authorization", "Bearer read"), api.CodeNotAllowed)
		wantProblem(t, n.do("POST", "/signals", "{", "Authorization", "Bearer write"), api.CodeBadRequest)
		lastLine(t, n.get("/feeds/default/events", "Authorization", "Bearer read"))
	}
	lastLine(t, n.get("/feeds/default/events?after=snapshot", "Authorization", "Bearer read"))
	all, err := events.After(journal.ID{}, 100)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range all {
		got = append(got, e.Fact.Text())
	}
	want := []string{
		"refused GET /items/{id} with unauthorized: 1 request from 127.0.0.1",
		`refused POST /signals with not_allowed: 1 request with the key "the-read-key" from 127.0.0.1`,
		`is serving data for the feed "default": 1 request with the key "the-read-key" from 127.0.0.1`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("events:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

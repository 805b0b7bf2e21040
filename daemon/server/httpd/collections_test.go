package httpd_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const clipsSettings = `{"half_life":"30d","signals":{"view":{"weight":1},"share":{"weight":20}},"attributes":{"genre":"strings"},"search":{"synonyms":{"tv":["television"]}}}`

// fillClips makes the collection clips, with an item that has one view.
func fillClips(t *testing.T, leader *node) {
	t.Helper()
	leader.member.Activate(t, ident.CapSearch|ident.CapFinding)
	for _, w := range [][3]string{
		{"PUT", "/collections/clips", clipsSettings},
		{"POST", "/items", `{"collection":"clips","id":"a","title":"cats"}`},
		{"POST", "/signals", `{"collection":"clips","item":"a","signal":"view"}`},
	} {
		if g := leader.do(w[0], w[1], w[2]); g.status >= 300 {
			t.Fatalf("%s %s: %d %s", w[0], w[1], g.status, g.body)
		}
	}
}

func TestCollections_DeleteFreesTheName(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		fillClips(t, leader)
		if size := decode[api.Collections](t, leader.get("/collections")).Collections[0]; size.Items != 1 || size.Bytes == nil || *size.Bytes == 0 {
			t.Errorf("the size is %+v, want an item and its bytes", size)
		}
		leader.get("/search?collection=clips&q=cats") // which fills the caches
		was := decode[api.CollectionAnswer](t, n.do("DELETE", "/collections/clips", ""))
		if was.HalfLife != "720h0m0s" {
			t.Errorf("the deleted collection was %+v", was)
		}
		wantProblem(t, leader.get("/feed?collection=clips"), api.CodeUnknownCollection)
		wantProblem(t, n.do("DELETE", "/collections/clips", ""), api.CodeUnknownCollection)
		wantProblem(t, n.do("DELETE", "/collections/__feeds", ""), api.CodeBadRequest)
		if g := n.do("PUT", "/collections/clips", `{}`); g.status != http.StatusCreated {
			t.Fatalf("PUT: %d %s", g.status, g.body)
		}
		if found := orderOf(t, leader, "/search?collection=clips&q=cats") + orderOf(t, leader, "/feed?collection=clips"); found != "" {
			t.Errorf("the new collection has %q", found)
		}
		if now := decode[api.CollectionAnswer](t, leader.get("/collections/clips")); now.ID <= was.ID || now.InUse {
			t.Errorf("the new collection is %+v, after the id %d", now, was.ID)
		}
	})
}

func TestCollections_RefuseAKeyThatTheyWouldIgnore(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		fillClips(t, leader)
		for method, body := range map[string]string{"DELETE": "", "PATCH": `{"half_life":"1d"}`} {
			if p := wantProblem(t, n.do(method, "/collections/clips", body, "Idempotency-Key", "k"), api.CodeBadRequest); p.Field != "Idempotency-Key" {
				t.Errorf("%s is refused for %q", method, p.Field)
			}
		}
	})
}

func TestCollections_PatchChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		fillClips(t, leader)
		if p := wantProblem(t, n.do("PUT", "/collections/clips", strings.Replace(clipsSettings, "30d", "1w", 1)), api.CodeSchemaInUse); !strings.Contains(p.Detail, "PATCH") {
			t.Errorf("the refusal of PUT is %q, want it to name PATCH", p.Detail)
		}
		c := decode[api.CollectionAnswer](t, n.do("PATCH", "/collections/clips", `{"half_life":"1d12h","signals":{"view":{"weight":3}},"attributes":{"genre":null,"year":"number"}}`))
		if got, want := fmt.Sprint(c.HalfLife, c.Signals, c.Attributes, c.Search.Synonyms), "36h0m0smap[share:{20 } view:{3 }] map[year:number] map[tv:[television]]"; got != want {
			t.Errorf("the settings are %s, want %s", got, want)
		}
		n.do("POST", "/signals", `{"collection":"clips","item":"a","signal":"view"}`)
		if score := decode[api.ItemAnswer](t, leader.get("/items/a?collection=clips")).Score; math.Abs(score-4) > 0.01 {
			t.Errorf("the score is %g, want 1 for the earlier view and 3 for the later one", score)
		}
		for patch, code := range map[string]api.Code{
			`[]`: api.CodeBadRequest, `{"halflife":"1d"}`: api.CodeBadRequest, `{"half_life":"soon"}`: api.CodeBadRequest, `{"half_life":"0d"}`: api.CodeBadRequest,
			`{"sharded":true}`: api.CodeSchemaInUse, `{"signals":{"share":null}}`: api.CodeSchemaInUse,
		} {
			wantProblem(t, n.do("PATCH", "/collections/clips", patch), code)
		}
		wantProblem(t, n.do("PATCH", "/collections/none", `{}`), api.CodeUnknownCollection)
		if same := decode[api.CollectionAnswer](t, n.do("PATCH", "/collections/clips", `{}`)); same.Version != c.Version {
			t.Errorf("an empty patch changed the version from %d to %d", c.Version, same.Version)
		}
	})
}

func TestCollections_ConcurrentPatchesAllCount(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	fillClips(t, n)
	const patches = 30
	var running sync.WaitGroup
	for i := range patches {
		running.Go(func() { n.do("PATCH", "/collections/clips", fmt.Sprintf(`{"signals":{"s%d":{"weight":1}}}`, i)) })
	}
	running.Wait()
	if c := decode[api.CollectionAnswer](t, n.get("/collections/clips")); len(c.Signals) != patches+2 {
		t.Errorf("there are %d signal types, want %d", len(c.Signals), patches+2)
	}
}

// The lines of a change feed repeat a change of the weights and a deletion in another cluster. The deletion needs the role operate there.
func TestCollections_ChangesAreCopied(t *testing.T) {
	t.Parallel()
	keys := keysByRole()
	keys["all"] = auth.Principal{Name: "all", Roles: auth.Roles()}
	onEach(t, options{keys: keys, peerKey: []byte("secret")}, func(t *testing.T, leader, n *node) {
		source := start(t, options{}, "s")[0]
		after := lastLine(t, source.get("/feeds/default/events")).ID
		fillClips(t, source)
		leader.member.Activate(t, ident.CapSearch|ident.CapFinding)
		send := func(key string) string {
			lines := source.get("/feeds/default/events?after=" + after)
			return string(n.do("POST", "/ingest?lines=feed", string(lines.body), "Authorization", "Bearer "+key).body)
		}
		read := func() got { return leader.get("/items/a?collection=clips", "Authorization", "Bearer all") }
		source.do("PATCH", "/collections/clips", `{"half_life":"1h","signals":{"view":{"weight":3}}}`)
		source.do("POST", "/signals", `{"collection":"clips","item":"a","signal":"view"}`)
		if acks, item := send("write"), decode[api.ItemAnswer](t, read()); math.Abs(item.Score-4) > 0.01 {
			t.Errorf("the score of the copy is %g, want 4; %s", item.Score, acks)
		}
		after = lastLine(t, source.get("/feeds/default/events?after="+after)).ID
		source.do("DELETE", "/collections/clips", "")
		if acks := send("write"); !strings.Contains(acks, string(api.CodeNotAllowed)) || read().status != http.StatusOK {
			t.Errorf("the role write deleted the collection: %s", acks)
		}
		send("all")
		wantProblem(t, read(), api.CodeUnknownCollection)
	})
}

func TestCollections_PutKeepsPrivacySettingsUnlessItNamesThem(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		fillClips(t, leader)
		leader.member.Activate(t, ident.CapAnalyses)
		explicit, err := json.Marshal(api.Schema{HalfLife: "1h", Signals: map[string]api.SignalType{"view": {Weight: 1}}}.Explicit())
		if err != nil {
			t.Fatal(err)
		}

		for _, c := range []struct{ body, want string }{
			{`{}`, "false map[title:2] english"},
			{`{"personal_feeds":null,"search":null}`, "false map[title:2] english"},
			{`{"search":{"language":"french"}}`, "false map[title:2] french"},
			{`{"personal_feeds":true}`, "true map[title:2] english"},
			{`{"search":{"fields":{"plot":1}}}`, "false map[plot:1] english"},
			{`{"search":{"fields":{}}}`, "false map[] english"},
			{string(explicit), "true map[] english"},
			{string(leader.get("/collections/clips").body), "true map[] english"},
		} {
			for _, condition := range [][]string{nil, {"If-Match", "*"}} {
				n.do("PUT", "/collections/private", `{"personal_feeds":false,"search":{"fields":{"title":2}}}`)
				if g := n.do("PUT", "/collections/private", c.body, condition...); g.status != http.StatusOK {
					t.Fatalf("PUT %s: %d %s", c.body, g.status, g.body)
				}

				now := decode[api.CollectionAnswer](t, leader.get("/collections/private?consistency=linearizable"))
				if got := fmt.Sprint(now.PersonalFeeds, now.Search.Fields) + " " + now.Search.Language; got != c.want {
					t.Errorf("after PUT %s %v, the settings are %s, want %s", c.body, condition, got, c.want)
				}
			}
		}
	})
}

func TestCollections_AnEmptyNameIsNotTheDefault(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		for _, r := range [][3]string{
			{"POST", "/deletions", `{"collection":"","filter":"id:*"}`},
			{"POST", "/search", `{"collection":""}`},
			{"POST", "/items", `{"collection":"","id":"a"}`},
			{"PATCH", "/items/a?collection=", `{}`},
			{"DELETE", "/items/a?collection=", ""},
			{"DELETE", "/users/a?collection=", ""},
			{"GET", "/search?collection=", ""},
			{"GET", "/feed?collection=", ""},
			{"GET", "/sharded/search?collection=", ""},
			{"GET", "/sharded/feed?collection=", ""},
		} {
			if p := wantProblem(t, n.do(r[0], r[1], r[2]), api.CodeBadRequest); p.Field != "collection" {
				t.Errorf("%v is refused for %q", r, p.Field)
			}
		}
	})
}

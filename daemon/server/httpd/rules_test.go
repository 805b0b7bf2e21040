package httpd_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	settingsPath = "/collections/default"
	bootsRule    = `"boots":{"query":"boots","from":"2020-01-01","pin":[{"id":7,"position":1}],"hide":["b"]}`
	sizeRule     = `"size":{"filter":"size:2","pin":[{"id":"b","position":1}]}`
)

func withRules(rules ...string) string {
	return `{"search":{"rules":{` + strings.Join(rules, ",") + `}}}`
}

// wantRules sends a request for the default collection's settings, and checks which rules it has afterwards.
func (n *node) wantRules(t *testing.T, method, body string, want ...string) {
	t.Helper()
	if g := n.do(method, settingsPath, body); g.status != http.StatusOK {
		t.Fatalf("%s %.80s = %d %s", method, body, g.status, g.body)
	}

	rules := decode[api.CollectionAnswer](t, n.get(settingsPath)).Search.Rules
	if got := slices.Sorted(maps.Keys(rules)); !slices.Equal(got, want) {
		t.Errorf("after %s %.80s, the rules are %.80v, want %.80v", method, body, got, want)
	}
}

func TestRules_AreChangedOnlyByRequestsThatNameThem(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	without := string(n.get(settingsPath).body)

	n.wantRules(t, "PATCH", withRules(bootsRule), "boots")
	n.wantRules(t, "PATCH", withRules(sizeRule), "boots", "size")
	with := string(n.get(settingsPath).body)

	n.wantRules(t, "PATCH", `{"search":{"popularity":2}}`, "boots", "size")
	n.wantRules(t, "PUT", `{}`, "boots", "size")
	n.wantRules(t, "PUT", `{"personal_feeds":true,"search":{"fields":{}}}`, "boots", "size")
	n.wantRules(t, "PATCH", withRules(`"boots":null`), "size")
	n.wantRules(t, "PUT", withRules())

	// PUT restores the rules in a response. One without rules may come from a program that has dropped them.
	n.wantRules(t, "PUT", with, "boots", "size")
	n.wantRules(t, "PUT", without, "boots", "size")
}

func TestRules_ApplyToSearchesAndFeedsUnlessTurnedOff(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	n.wantRules(t, "PATCH", withRules(bootsRule, sizeRule), "boots", "size")

	for path, want := range map[string]string{
		"/search?q=Boots":                   "[7* a,1] [boots]",
		"/search?q=boots&rules=off":         "[a,1 b] []",
		"/search?q=boots&sort=size:desc":    "[a,1] [boots]",
		"/search?q=boots&filter=size:2":     "[7*] [boots size]",
		"/search?q=hat":                     "[7] []",
		"/feed?filter=size:2":               "[b* 7] [size]",
		"/feed?filter=size:2&rules=off":     "[7 b] []",
		"/feed?filter=size:2&sort=id:asc":   "[7 b] [size]",
		"/feed?filter=size:2&exclude=b":     "[7] [size]",
		"/feed?filter=size:2,title:unknown": "[] [size]",
	} {
		page := decode[api.SearchAnswer](t, n.get(path+"&explain=true"))
		var ids []string
		for _, x := range page.Results {
			if x.Explanation != nil && x.Explanation.Pinned {
				x.ID += "*"
			}
			ids = append(ids, x.ID)
		}
		if got := fmt.Sprint(ids, page.Rules); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	wantProblem(t, n.get("/search?rules=none"), api.CodeBadRequest)
}

func TestRules_ErrorsNameTheRuleAndItsField(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	for rule, field := range map[string]string{
		`"r":{"query":"a","pins":[]}`:                         "search.rules.r.pins",
		`"r":{"query":"a","pin":["b"]}`:                       "search.rules.r.pin",
		`"r":{"query":"a","hide":["b"],"until":"03/04/2027"}`: "search.rules.r.until",
		`"r":{"filter":"a = b","hide":["b"]}`:                 "search.rules.r.filter",
		`"r":"boots"`:                                         "search.rules.r",
	} {
		if p := wantProblem(t, n.do("PATCH", settingsPath, withRules(rule)), api.CodeBadRequest); p.Field != field {
			t.Errorf("%s is refused for %s: %s", rule, p.Field, p.Detail)
		}
	}
}

func TestRules_PreviewNeedsTheReadRole(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{keys: keysByRole()})
	preview := `{"q":"hat","preview":{"rules":{"r":{"query":"hat","hide":["7"]}}}}`

	if page := decode[api.SearchAnswer](t, n.do("POST", "/search", preview, "Authorization", "Bearer read")); len(page.Results) != 0 || len(page.Rules) != 1 {
		t.Errorf("the preview is %+v", page)
	}
	wantProblem(t, n.do("POST", "/search", preview, "Authorization", "Bearer search"), api.CodeNotAllowed)
	if _, statuses := responsesOf(t, n.do("POST", "/multi", multiBody(searchRead(preview)), "Authorization", "Bearer search")); statuses[0] != http.StatusForbidden {
		t.Errorf("in a call of POST /multi: %v", statuses)
	}
}

func TestRules_WaitForTheUpgradeToBeFinalized(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Baseline)
	if p := decode[api.Problem](t, n.do("PUT", settingsPath, withRules(bootsRule))); p.Code != api.CodeCapabilityMissing {
		t.Errorf("the response is %+v", p)
	}
	n.wantRules(t, "PUT", withRules())
}

func TestRules_AtTheirLimitPassThroughSettingsAndChangeFeeds(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	var rules, names []string
	for i := range api.MaxRules {
		names = append(names, fmt.Sprintf("r%04d", i))
		rules = append(rules, fmt.Sprintf(`%q:{"query":"word%d","hide":[%q]}`, names[i], i, strings.Repeat("x", 210)))
	}
	n.wantRules(t, "PATCH", withRules(rules...), names...)
	settings := n.get(settingsPath)
	n.wantRules(t, "PUT", string(settings.body), names...)
	n.wantRules(t, "PUT", withRules())

	line, err := json.Marshal(api.Change{ID: "00000000-1", Kind: "schema", Collection: "default", Schema: new(decode[api.Schema](t, settings))})
	if err != nil {
		t.Fatal(err)
	}
	if g := n.do("POST", "/ingest?lines=feed", string(line)); !strings.Contains(string(g.body), `"refused":0`) {
		t.Fatalf("POST /ingest = %d %s", g.status, g.body)
	}
	n.wantRules(t, "GET", "", names...)
}

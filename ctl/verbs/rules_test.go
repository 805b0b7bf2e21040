package verbs_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// saleRule begins after the start of fake time, which is 2000-01-01.
const saleRule = `"sale":{"query":"boots","from":"2001-01-01T00:00:00Z","pin":[{"id":"sock","position":2}],"hide":["a"]}`

// ruledShop is a member whose default collection has merchandising rules.
type ruledShop struct {
	mu       sync.Mutex
	settings api.CollectionAnswer
	// changed replaces settings just before the first patch arrives, unless it is nil.
	changed *api.CollectionAnswer

	searches []api.SearchRequest
	patches  []string // those that were applied
}

func shopSettings(t *testing.T, id uint32, version uint64, rules string) *api.CollectionAnswer {
	t.Helper()
	settings := &api.CollectionAnswer{Name: "default", ID: id, Version: version, Signals: map[string]api.SignalType{}}
	if err := json.Unmarshal([]byte("{"+rules+"}"), &settings.Search.Rules); err != nil {
		t.Fatal(err)
	}
	return settings
}

func newRuledShop(t *testing.T, rules string) *ruledShop {
	t.Helper()
	return &ruledShop{settings: *shopSettings(t, 1, 7, rules)}
}

func (s *ruledShop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if r.Method == http.MethodPatch && !s.patch(r) {
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusPreconditionFailed)
		_ = json.NewEncoder(w).Encode(api.NewProblem(api.CodePreconditionFailed, "the settings have changed"))
		return
	}

	settings, _ := json.Marshal(s.settings) // It was decoded from JSON.
	bodies := map[string]string{"/collections/default": string(settings)}
	if r.URL.Path == "/search" {
		bodies["/search"] = s.search(r)
	}
	films(bodies)(w, r)
}

// patch records r's body if its condition holds, and reports whether it does.
func (s *ruledShop) patch(r *http.Request) bool {
	if s.changed != nil {
		s.settings = *s.changed
	}
	if tag := r.Header.Get("If-Match"); tag != "" && tag != s.settings.ETag() {
		return false
	}

	body, _ := io.ReadAll(r.Body) // The tests compare it.
	s.patches = append(s.patches, string(body))
	return true
}

// search responds to a lookup by id, or to a preview without or with the rule "sale".
func (s *ruledShop) search(r *http.Request) string {
	var req api.SearchRequest
	_ = json.NewDecoder(r.Body).Decode(&req) // The tests compare it.
	s.searches = append(s.searches, req)

	const a, b, c = `{"id":"a","attrs":{"title":"Alder"}}`, `{"id":"b","attrs":{"title":"Birch"}}`, `{"id":"c","attrs":{"title":"Cedar"}}`
	const sock = `{"id":"sock","attrs":{"title":"Sock"},"explanation":{"pinned":true,"rule":"sale"}}`
	switch {
	case len(req.Boost) > 0:
		return `{"results":[` + a + `],"ignored":["boost.prise"]}`
	case req.Filter == "brnad:acme":
		return `{"results":[],"ignored":["filter.brnad"]}`
	case req.Preview == nil:
		return `{"results":[` + a + `,` + sock + `]}`
	case req.Preview.Rules["sale"] == nil:
		return `{"results":[` + a + `,` + b + `,` + c + `]}`
	}
	return `{"rules":["sale"],"results":[` + b + `,` + sock + `,{"id":"d","attrs":{"title":"Damson"}}]}`
}

func TestRulesSet_PreviewsAScheduledRuleAtItsBeginning(t *testing.T) {
	t.Parallel()
	shop := newRuledShop(t, "")
	line := "rules set sale --query boots --pin sock:2 --pin gone:9 --hide a --from 2001-01-01 --distinct product --dry-run --yes"
	exit, out, errs, _ := runInFakeTime(t, shop, strings.Fields(line)...)

	const want = `dry run: the rule sale in default would be saved; nothing changed
  query   "boots"
  from    2001-01-01 00:00 UTC
  pin     sock:2 gone:9
  hide    a

First page of "boots", one result per product
  with the rules in force at 2001-01-01 00:00 UTC
#  BEFORE               AFTER
1  a    Alder   hidden  b    Birch   up 1
2  b    Birch           sock Sock    pinned
3  c    Cedar   out     d    Damson  new

Warnings
  pinned, but no such item exists: gone
`
	if exit != 0 || out != want || len(shop.patches) > 0 {
		t.Fatalf("exit %d after the patches %s, with\n%s%s\nwant\n%s", exit, shop.patches, out, errs, want)
	}
	for _, req := range shop.searches[:2] {
		if req.Q != "boots" || req.Distinct != "product" || req.Preview.At.Year() != 2001 {
			t.Errorf("the preview has searched for %+v at %v", req, req.Preview.At)
		}
	}
}

func TestRules_ChangeOnlyTheRuleThatWasPreviewed(t *testing.T) {
	t.Parallel()
	const (
		extend   = "set sale --until 2002-01-01 --unset hide --yes"
		extended = `{"search":{"rules":{"sale":{"query":"boots","match":null,"filter":null,"from":"2001-01-01T00:00:00Z",` +
			`"until":"2002-01-01T00:00:00Z","pin":[{"id":"sock","position":2}],"hide":null,"boost":null}}}}`
		savedSale  = `"sale":{"query":"boots","from":"2001-01-01T00:00:00Z","until":"2002-01-01T00:00:00Z","pin":[{"id":"sock","position":2}]}`
		otherRule  = `"other":{"query":"tents","hide":["b"]}`
		editedSale = `"sale":{"query":"boots","hide":["b"]}`
	)
	for _, tc := range []struct {
		name, args  string
		changed     *api.CollectionAnswer
		exit        int
		patch, want string
	}{
		{"set", extend, nil, 0, extended, "hide    none (was a)"},
		{"remove", "remove sale --yes", nil, 0, `{"search":{"rules":{"sale":null}}}`, "removed the rule sale"},
		{"another rule added", extend, shopSettings(t, 1, 8, saleRule+","+otherRule), 0, extended, "saved the rule sale"},
		{"the rule edited", extend, shopSettings(t, 1, 8, editedSale), 6, "", "the rule sale was changed after the preview"},
		{"the rule removed", extend, shopSettings(t, 1, 8, ""), 6, "", "the rule sale was changed after the preview"},
		{"the rule edited before its removal", "remove sale --yes", shopSettings(t, 1, 8, editedSale), 6, "", "was changed"},
		{"saved, but the response was lost", extend, shopSettings(t, 1, 8, savedSale), 0, "", "saved the rule sale"},
		{"removed, but the response was lost", "remove sale --yes", shopSettings(t, 1, 8, ""), 0, "", "removed the rule sale"},
		{"the collection recreated", extend, shopSettings(t, 2, 9, saleRule), 6, "", "was recreated"},
		{"unconfirmed", "set sale --until 2002-01-01", nil, 64, "", "pass --yes"},
		{"pins replaced", "set sale --pin b:1 --dry-run", nil, 0, "", "no longer pinned, because --pin replaces the list: sock"},
		{"expired", "set sale --unset from --until now --dry-run", nil, 0, "", "the rule expired at 2000-01-01 00:00 UTC"},
		{"misspelt boost", "set sale --boost prise:4..^2 --dry-run", nil, 6, "", `no item has a suitable value in "prise"`},
		{"misspelt boost, confirmed", "set sale --boost prise:4..^2 --yes", nil, 6, "", `no item has a suitable value in "prise"`},
		{"misspelt filter", "set sale --filter brnad:acme --yes", nil, 6, "", `no item has a suitable value in "brnad"`},
		{"misspelt", "remove sael --yes", nil, 5, "", "did you mean: sale"},
	} {
		shop := newRuledShop(t, saleRule)
		shop.changed = tc.changed
		exit, out, errs, _ := runInFakeTime(t, shop, strings.Fields("rules "+tc.args)...)

		if patch := strings.Join(shop.patches, "\n"); exit != tc.exit || patch != tc.patch || !strings.Contains(out+errs, tc.want) {
			t.Errorf("%s: exit %d after %s; want %d after %s, and %q in\n%s%s", tc.name, exit, patch, tc.exit, tc.patch, tc.want, out, errs)
		}
	}
}

func TestRulesSet_WarnsThatSchedulingSuspendsALiveRule(t *testing.T) {
	t.Parallel()
	shop := newRuledShop(t, `"sale":{"query":"boots","hide":["a"]}`)
	exit, out, errs, _ := runInFakeTime(t, shop, strings.Fields("rules set sale --from 2001-01-01 --dry-run")...)

	const want = "the rule is in force now, and stops applying until 2001-01-01 00:00 UTC"
	if exit != 0 || !strings.Contains(out, want) {
		t.Errorf("exit %d, with\n%s%s\nwant %q", exit, out, errs, want)
	}
}

func TestRulesList_MarksStatesAndMissingItems(t *testing.T) {
	t.Parallel()
	shop := newRuledShop(t, saleRule+`,"old":{"filter":"kind:boot","until":"2000-01-01T00:00:00Z","boost":["new:true^2"]},
		"typo":{"query":"tent","match":"contains","pin":[{"id":"a","position":1},{"id":"gone","position":2}]}`)
	exit, out, errs, _ := runInFakeTime(t, shop, "rules", "list")

	const want = `3 rules in default: 1 active, 1 scheduled, 1 expired; 1 with missing items
RULE  STATE              DOES             APPLIES TO
old   expired            1 boost          kind:boot
sale  scheduled          1 pin, 1 hidden  "boots"
typo  active, 1 missing  2 pins           contains "tent"
`
	if exit != 0 || out != want {
		t.Errorf("exit %d, with\n%s%s\nwant\n%s", exit, out, errs, want)
	}
}

func TestRulesList_BatchesItsLookups(t *testing.T) {
	t.Parallel()
	var rules []string
	for i := range api.MaxRules {
		rules = append(rules, fmt.Sprintf(`"r%d":{"query":"boots","pin":[{"id":"item-%[1]d","position":1}]}`, i))
	}
	shop := newRuledShop(t, strings.Join(rules, ","))

	// A rule that hides a pinned item must not make it look missing.
	exit, _, errs, _ := runInFakeTime(t, shop, "rules", "list")
	if exit != 0 || len(shop.searches) != 2 || shop.searches[0].Rules != api.RulesOff {
		t.Errorf("exit %d after %d searches; want 2, with the rules off\n%s", exit, len(shop.searches), errs)
	}
}

func TestRules_AppearInOtherCommands(t *testing.T) {
	t.Parallel()
	const page = `{"rules":["sale"],"order":"new","results":[{"id":"7","attrs":{},"explanation":{"pinned":true,"rule":"sale"}}]}`
	for _, command := range []string{"search --explain", "recommend"} {
		var sent string
		exit, out, errs, _ := runInFakeTime(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sent += r.URL.Query().Get("rules")
			films(map[string]string{"/search": page, "/feed": page})(w, r)
		}), strings.Fields(command+" --rules on")...)

		isExplained := strings.Contains(out, "rules applied: sale") && strings.Contains(out, "pinned by the rule sale")
		if exit != 0 || sent != "on" || !isExplained {
			t.Errorf("%s: exit %d after rules=%s\n%s%s", command, exit, sent, out, errs)
		}
	}

	for line, want := range map[string]string{
		"collections show default":  "rules 1",
		"__complete rules remove s": `sale scheduled: "boots"`,
	} {
		_, out, errs, _ := runInFakeTime(t, newRuledShop(t, saleRule), strings.Fields(line)...)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%s: no %q in\n%s%s", line, want, out, errs)
		}
	}
}

func TestRules_PrintDocumentsOfTheirSchemas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	all := schemas(t)
	for _, line := range []string{"list", "show sale", "set new --query tent --hide a --yes", "set sale --until 900d --dry-run", "remove sale --yes"} {
		exit, out, errs, _ := runInFakeTime(t, newRuledShop(t, saleRule), strings.Fields("rules "+line+" -o json")...)
		if exit != 0 || out == "" {
			t.Errorf("%s: exit %d\n%s", line, exit, errs)
		}
		checkDocuments(t, all, line, out)
	}
}

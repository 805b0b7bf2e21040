package httpd_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// The capabilities that the log of a cluster uses in each release, or while an upgrade from it is not final.
const (
	features010 = ident.CapSearch | ident.CapInteractions | ident.CapBulk
	features030 = features010 | ident.CapErasure | ident.CapFinding | ident.CapNotes | ident.CapCatalog
	features040 = features030 | ident.CapApplied | ident.CapChanges | ident.CapLasting
	features050 = features040 | ident.CapOnce | ident.CapWork | ident.CapTitles | ident.CapGroups
)

func settingsAt(t *testing.T, n *node, name string) api.CollectionAnswer {
	t.Helper()
	return decode[api.CollectionAnswer](t, wantStatus(t, n.get("/collections/"+name+"?consistency=linearizable"), http.StatusOK))
}

func wantAnalysis(t *testing.T, n *node, name string, want int) {
	t.Helper()
	if got := settingsAt(t, n, name).Analysis; got != want {
		t.Fatalf("the collection %q has analysis %d, want %d", name, got, want)
	}
}

// startWithALink returns a member whose default collection has analysis 2, and an item with a link.
func startWithALink(t *testing.T) *node {
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, features040)
	wantStatus(t, n.do("POST", "/items", `[{"id":"b1","title":"Glazes","note":"See https://kilnworks.example/recipes"}]`), http.StatusOK)
	return n
}

func TestAnalysis_StaysWhenOtherSettingsChange(t *testing.T) {
	t.Parallel()
	n := startWithALink(t)
	wantStatus(t, n.do("PUT", "/collections/empty", `{}`), http.StatusCreated)
	n.member.Activate(t, ident.Eager)
	wantAnalysis(t, n, "empty", 2)

	for _, change := range [][2]string{
		{"PATCH", `{"search":{"fields":{"title":4,"note":1}}}`},
		{"PATCH", `{"search":{"language":"german"}}`},
		{"PATCH", `{"search":{"links":true}}`},
		{"PATCH", `{"search":{"synonyms":{"oven":["kiln"]}},"analysis":null}`},
		{"PUT", `{}`},
	} {
		wantStatus(t, n.do(change[0], "/collections/default", change[1]), http.StatusOK)
		wantAnalysis(t, n, "default", 2)

		// The item is found by its former terms until it is indexed again.
		if got := foundIDs(t, n, url.Values{"q": {"recipes"}, "typos": {"false"}}); got != "b1" {
			t.Fatalf("after %s, a word of the link finds %q", change, got)
		}
	}
}

func TestAnalysis_IsTheOneThatARequestNames(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Eager)
	wantStatus(t, n.do("PUT", "/collections/new", `{}`), http.StatusCreated)
	wantAnalysis(t, n, "new", text.Latest.Number())
	wantAnalysis(t, n, "default", text.Latest.Number())

	latest := text.Latest.Number()
	for number := 1; number <= latest; number++ {
		wantStatus(t, n.do("PUT", fmt.Sprint("/collections/c", number), fmt.Sprintf(`{"analysis":%d}`, number)), http.StatusCreated)
	}
	n.member.Activate(t, ident.CapManage|ident.CapCopies)
	for number := 1; number <= latest; number++ {
		wantAnalysis(t, n, fmt.Sprint("c", number), number)
		wantStatus(t, n.do("PATCH", "/collections/new", fmt.Sprintf(`{"analysis":%d}`, number)), http.StatusOK)
		wantAnalysis(t, n, "new", number)
	}

	for _, bad := range []any{0, latest + 1, 2.5, `"2"`} {
		wantProblem(t, n.do("PUT", "/collections/new", fmt.Sprintf(`{"analysis":%v}`, bad)), api.CodeBadRequest)
	}
}

func TestAnalysis_ActivatingTheFourthMovesNoCollection(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, features050)
	wantStatus(t, n.do("PUT", "/collections/early", `{}`), http.StatusCreated)
	wantStatus(t, n.do("POST", "/items", `[{"id":"js","title":"JavaScript","at":"2023-11-05"}]`), http.StatusOK)

	later := []string{`{"search":{"plain":true}}`, `{"search":{"language":"russian"}}`, `{"analysis":4}`}
	n.member.Activate(t, ident.Eager)
	for _, settings := range later {
		wantAnalysis(t, n, "early", 3)
		wantStatus(t, n.do("PATCH", "/collections/early", settings), http.StatusOK)
	}
	if got := settingsAt(t, n, "early"); got.Analysis != 4 || !got.Search.Plain || got.Search.Language != "russian" {
		t.Errorf("after all patches, the collection has %+v", got)
	}
	wantProblem(t, n.do("PATCH", "/collections/early", `{"search":{"plain":"yes"}}`), api.CodeBadRequest)

	wantAnalysis(t, n, "default", 3)
	for _, q := range []string{"java ", "11"} {
		if got := foundIDs(t, n, url.Values{"q": {q}}); got != "js" {
			t.Errorf("with analysis 3, %q finds %q, and no longer the item", q, got)
		}
	}
}

func TestAnalysis_Version5SearchesTheNumbersInFields(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Baseline)
	wantStatus(t, n.do("PUT", "/collections/default", `{"search":{"fields":{"title":3,"ean":1}}}`), http.StatusOK)
	wantStatus(t, n.do("POST", "/items", `[{"id":"jam","title":"Plum jam","ean":4006381333931,"stock":77}]`), http.StatusOK)

	wantFound := func(q, want string) {
		t.Helper()
		if got := foundIDs(t, n, url.Values{"q": {q}}); got != want {
			t.Errorf("%s finds %q, want %q", q, got, want)
		}
	}

	n.member.Activate(t, ident.Eager)
	wantAnalysis(t, n, "default", 4)
	wantFound("4006381333931", "")

	wantStatus(t, n.do("PATCH", "/collections/default", `{"analysis":5}`), http.StatusOK)
	wantStatus(t, n.do("POST", "/items", `[{"id":"tea","title":"Green tea","ean":5000157024671}]`), http.StatusOK)
	wantFound("5000157024671", "tea")

	// A write that changes only a number changes the item's terms.
	wantStatus(t, n.do("POST", "/items", `[{"id":"tea","title":"Green tea","ean":7394376616037,"stock":77}]`), http.StatusOK)
	wantFound("7394376616037", "tea")
	wantFound("5000157024671", "")
	wantFound("77", "")
}

// drawSettings returns settings that a log with some features takes.
func drawSettings(t *rapid.T, features ident.Capabilities) map[string]any {
	name := rapid.SampledFrom([]string{"title", "a.b", "größe", `<"&>`, "with space"})
	weight := rapid.SampledFrom([]float64{0, 0.001, 1, 2.5, 123456.789, 1e6})
	duration := rapid.SampledFrom([]string{"1s", "1500ms", "90m", "30d", "36500d"})
	maybe := func(settings map[string]any, key string, needs ident.Capabilities, value any) {
		if features.Has(needs) && rapid.Bool().Draw(t, "has "+key) {
			settings[key] = value
		}
	}

	signals := map[string]any{}
	for _, signal := range rapid.SliceOfN(name, 0, 3).Draw(t, "signals") {
		options := map[string]any{"weight": weight.Draw(t, "weight")}
		maybe(options, "means", ident.CapFinding, rapid.SampledFrom([]string{"seen", "dislike"}).Draw(t, "means"))
		signals[signal] = options
	}

	search := map[string]any{}
	maybe(search, "fields", 0, rapid.MapOfN(name, rapid.IntRange(1, 100), 0, 3).Draw(t, "fields"))
	maybe(search, "language", 0, rapid.SampledFrom(text.EarlyLanguages()).Draw(t, "language"))
	maybe(search, "language", ident.CapProse, rapid.SampledFrom(text.Languages()).Draw(t, "later language"))
	maybe(search, "plain", ident.CapProse, rapid.Bool().Draw(t, "plain"))
	maybe(search, "popularity", 0, rapid.SampledFrom([]float64{0, 0.001, 1, 10}).Draw(t, "popularity"))
	maybe(search, "synonyms", ident.CapFinding, rapid.MapOfN(name.Filter(hasWord), rapid.Just([]string{"New York", "é"}), 0, 2).Draw(t, "synonyms"))
	maybe(search, "links", ident.CapTitles, rapid.Bool().Draw(t, "links"))

	settings := map[string]any{"half_life": duration.Draw(t, "half-life"), "signals": signals}
	maybe(settings, "search", 0, search)
	maybe(settings, "attributes", 0, rapid.MapOfN(name, rapid.SampledFrom([]string{"string", "number", "bool", "strings"}), 0, 3).Draw(t, "attributes"))
	maybe(settings, "dimension", 0, rapid.IntRange(1, api.MaxDimension).Draw(t, "dimension"))
	maybe(settings, "personal_feeds", 0, rapid.Bool().Draw(t, "personal feeds"))
	maybe(settings, "new_item_score", ident.CapFinding, weight.Draw(t, "start"))
	maybe(settings, "panel_entries", ident.CapCatalog, rapid.IntRange(10_000, 100_000_000).Draw(t, "panel"))
	maybe(settings, "like_min_users", ident.CapCatalog, rapid.IntRange(1, 100).Draw(t, "users"))
	maybe(settings, "history_retention", ident.CapLasting, duration.Draw(t, "retention"))
	maybe(settings, "analysis", ident.CapAnalyses, rapid.IntRange(1, text.Version4.Number()).Draw(t, "analysis"))
	maybe(settings, "analysis", ident.CapSync, rapid.IntRange(1, text.Latest.Number()).Draw(t, "later analysis"))
	return settings
}

func hasWord(s string) bool { return s[0] != '<' }

// onlySettings removes what differs between two collections with the same settings.
func onlySettings(c api.CollectionAnswer) api.CollectionAnswer {
	c.Name = ""
	c.Version = 0
	c.ID = 0
	c.InUse = false
	c.Reflects = api.Reflects{}
	return c
}

// Collections are created with the features of each release, and written back after the upgrade.
func TestSettings_PutAcceptsWhatGetReturns(t *testing.T) {
	t.Parallel()
	releases := []ident.Capabilities{features010, features030, features040, features050, ident.Eager}
	rapid.Check(t, func(rt *rapid.T) {
		first := rapid.IntRange(0, len(releases)-1).Draw(rt, "release")
		body, err := json.Marshal(drawSettings(rt, releases[first]))
		if err != nil {
			rt.Fatal(err)
		}

		// Each case has a member of its own, because features cannot be taken back.
		passed := t.Run("case", func(t *testing.T) {
			n := start(t, options{}, "a")[0]
			n.member.Activate(t, releases[first])
			wantStatus(t, n.do("PUT", "/collections/c", string(body)), http.StatusCreated)
			wantStatus(t, n.do("POST", "/items", `[{"collection":"c","id":"a"}]`), http.StatusOK) // Earlier releases move an empty collection.

			n.member.Activate(t, ident.Eager)
			checkWrittenBack(t, n, "c")
		})
		if !passed {
			rt.Fatalf("the settings %s were not written back", body)
		}
	})
}

// checkWrittenBack writes the response to a GET back to its collection, and to a new one.
func checkWrittenBack(t *testing.T, n *node, name string) {
	t.Helper()
	read := wantStatus(t, n.get("/collections/"+name+"?consistency=linearizable"), http.StatusOK)
	was := decode[api.CollectionAnswer](t, read)

	wantStatus(t, n.do("PUT", "/collections/"+name, string(read.body)), http.StatusOK)
	now := settingsAt(t, n, name)
	if now.Version != was.Version {
		t.Fatalf("writing %s back has changed the collection to %+v", read.body, now)
	}

	other := fmt.Sprint("twin", now.AppliedIndex)
	wantStatus(t, n.do("PUT", "/collections/"+other, string(read.body)), http.StatusCreated)
	twin := settingsAt(t, n, other)
	if was.HistoryRetention == "" { // The collection is older than that setting.
		twin.HistoryRetention = ""
	}
	if !reflect.DeepEqual(onlySettings(twin), onlySettings(was)) {
		t.Fatalf("a new collection gets %+v from %s", twin, read.body)
	}
}

func TestSettings_ReportedFieldsAloneAreAMistake(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Eager)
	wantProblem(t, n.do("PUT", "/collections/default", `{"half_life_ms":60000}`), api.CodeBadRequest)
	wantProblem(t, n.do("PATCH", "/collections/default", `{"half_life_ms":60000}`), api.CodeBadRequest)
}

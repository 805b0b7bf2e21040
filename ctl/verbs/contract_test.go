package verbs_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// withNames serves a cluster that has a name of each kind, and results that are incomplete.
func withNames(t *testing.T) http.HandlerFunc {
	status := scenes.Status([]string{"a", "b", "c"}, 0)
	status.Shards = []api.Shard{{Shard: 1}, {Shard: 2}}
	search := api.Feed{Name: "search", State: api.FeedPaused, FeedSettings: api.FeedSettings{Kinds: []string{"item"}}, Checkpoint: &api.Checkpoint{After: "7f3a91c2-9"}}
	answers := map[string]any{
		"/cluster/status":  status,
		"/cluster/members": api.Members{},
		"/cluster/ops":     api.Operations{Operations: []api.Operation{{Op: "5f0c", Verb: "promote"}, {Op: "dry", DryRun: true}}},
		"/feeds":           api.Feeds{Feeds: []api.Feed{{Name: "default"}, search, {Name: "$(id)"}, {Name: "x\ny"}}},
		"/feeds/search":    search,
		"/collections":     api.Collections{Collections: []api.CollectionSize{{Name: "films"}, {Name: "books"}}},
		"/fleet/status":    api.FleetStatus{Rows: []api.ClusterEvent{{Cluster: "pg-17"}}, Full: true},
		"/search":          api.SearchAnswer{Degraded: true, Indexing: &api.Indexing{Pending: 40}, UnavailableShards: []api.UnavailableShard{{Shard: 2, Members: []string{"c"}}}},
	}
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		if err := json.NewEncoder(w).Encode(answers[r.URL.Path]); err != nil {
			t.Error(err)
		}
	}
}

func TestComplete_NamesOfEveryKind(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	store := storedBackup(t)
	_, id, _ := run(t, nil, "backup", "list", store, "-o", "name")
	synctest.Test(t, func(t *testing.T) {
		network := hosts{"a": withNames(t)}
		for line, want := range map[string]string{
			"verify --trust ":                    "a b c",
			"reseed a --from ":                   "b c",
			"partition --isolate ":               "a b c",
			"partition --split a,b/":             "a,b/c",
			"members remove a --confirm ":        "a b c",
			"reseed a --shard ":                  "1 2",
			"shards reset ":                      "1 2",
			"shards reset 1 ":                    "",
			"feeds pause ":                       "search",
			"feeds show ":                        "default search",
			"feeds follow ":                      "search default",
			"search word --collection ":          "films books",
			"feeds create f --collection films,": "films,books",
			"ops show ":                          "5f0c",
			"fleet forget ":                      "pg-17",
			"backup verify " + store + " ":       id[:8],
			"backup copy " + store + "@":         store + "@" + id[:8],
		} {
			var got []string
			for offered := range strings.Lines(tab(t, t.TempDir(), network, "http://a", strings.Split(line, " ")...)) {
				got = append(got, strings.Fields(offered)[0])
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%q offers %q, want %q", line, got, want)
			}
		}
	})
}

func TestIncomplete_IsSaidOnStderrInEveryFormat(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	all := schemas(t)
	for line, reasons := range map[string][]string{
		"search word":  {"shard 2 did not respond", "about 40 items are not indexed"},
		"fleet status": {"maximum number of clusters"},
	} {
		for _, format := range []string{"table", "wide", "json", "yaml", "name", "template={{.schema}}"} {
			exit, _, errs, _ := runInFakeTime(t, withNames(t), append(strings.Fields(line), "-o", format)...)
			if exit != 0 || slices.ContainsFunc(reasons, func(r string) bool { return !strings.Contains(errs, r) }) {
				t.Errorf("%s -o %s: exit %d, stderr %q, want %q", line, format, exit, errs, reasons)
			}
			if format == "json" {
				checkDocuments(t, all, line, errs)
			}
		}
	}
}

func TestList_EveryNounTakesIt(t *testing.T) {
	t.Parallel()
	for noun, want := range map[string]string{
		"collections": "collections", "members": "members", "shards": "shards", "feeds": "feeds", "ops": "operations", "faults": "faults", "drill": "drills",
		"context": "contexts", "quarantine": "quarantine", "fleet": "fleet", "schema": "schemas",
	} {
		exit, out, errs, _ := runInFakeTime(t, withNames(t), noun, "list", "-o", "template={{.schema}}")
		if exit != 0 || out != "tidalctl."+want+"/v1\n" {
			t.Errorf("%s list: exit %d, %s%s", noun, exit, out, errs)
		}
	}
}

func TestFeedsShow_HasTheSettings(t *testing.T) {
	t.Parallel()
	exit, out, errs, _ := runInFakeTime(t, withNames(t), "feeds", "show", "search")
	for _, want := range []string{"state paused", "checkpoint 7f3a91c2-9", "collections all", "kinds item"} {
		if exit != 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("exit %d, no %q in\n%s%s", exit, want, out, errs)
		}
	}
}

func TestContext_ListUseShow(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	file, link := filepath.Join(dir, "kept.yaml"), filepath.Join(dir, "config.yaml")
	text := "# my clusters\ncurrent_context: gone # by day\n\ncontexts:\n  - {name: stage, endpoints: ['http://s:1']}\n  - {name: prod, endpoints: ['http://p:1'], backup: " + storedBackup(t) + "}\n"
	if err := os.WriteFile(file, []byte(text), 0o400); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, link); err != nil {
		t.Skipf("skipped: %v", err)
	}
	all := schemas(t)
	for _, step := range []struct {
		line string
		exit int
		want string
	}{
		{"context list -o name", 0, "stage\nprod\n"},
		{"context show", 5, `there is no context "gone"`},
		{"context use prdo", 5, "did you mean: prod"},
		{"context use prod -o json", 0, `"in_use": true`},
		{"context show -o name", 0, "prod\n"},
		{"context show stage -o json", 0, `"in_use": false`},
		{"context list -o json", 0, `"current_context": "prod"`},
		{"backup list", 0, "BACKUP"},
		{"context show --endpoint http://e:1", 5, "takes precedence"},
	} {
		io, out, errs := iostreams.Test()
		f := &ctl.Factory{IO: io, Env: func(name string) string { return map[string]string{"TIDALCTL_CONFIG": link}[name] }}
		if exit := ctl.Run(t.Context(), f, verbs.All, strings.Fields(step.line)); exit != step.exit || !strings.Contains(out.String()+errs.String(), step.want) {
			t.Errorf("%s: exit %d, want %d and %q\n%s%s", step.line, exit, step.exit, step.want, out, errs)
		}
		if strings.HasSuffix(step.line, "json") {
			checkDocuments(t, all, step.line, out.String())
		}
	}
	got, err := os.ReadFile(file)
	if want := strings.Replace(text, "gone", "prod", 1); err != nil || string(got) != want {
		t.Errorf("the file is %q, %v; want %q", got, err, want)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o400 {
		t.Errorf("the mode has changed: %v, %v", info, err)
	}
}

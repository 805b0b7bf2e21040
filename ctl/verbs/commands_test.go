package verbs_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// withContexts returns a factory with a file of contexts, and with variables as NAME=VALUE.
func withContexts(t *testing.T, io *iostreams.Streams, contexts string, vars ...string) *ctl.Factory {
	t.Helper()
	config := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(config, []byte(contexts), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFactory(t, io, nil)
	env := f.Env
	f.Env = func(name string) string {
		for _, v := range append(vars, "TIDALCTL_CONFIG="+config) {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return env(name)
	}
	return f
}

const twoContexts = `
current_context: stage
contexts:
  - {name: stage, endpoints: ["http://s:1"]}
  - {name: prod, endpoints: ["http://p:1"], protected: true}
`

// A command that was suggested reaches the cluster that the suggestion is about, whatever the terminal that it is pasted into uses.
func TestCommands_ReachTheSameCluster(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ vars, args, text, want string }{
		{"TIDALCTL_ENDPOINTS=http://e:1", "", "to end it: tidalctl heal f-1", "to end it: tidalctl heal f-1"},
		{"", "", "tidalctl heal f-1", "tidalctl -c stage heal f-1"},
		{"TIDALCTL_CONTEXT=prod", "", "tidalctl heal f-1", "tidalctl -c prod heal f-1"},
		{"", "-c prod", "next:\ntidalctl members replace b", "next:\ntidalctl -c prod members replace b"},
		{"", "-c prod", "tidalctl wait --for=healthy && tidalctl promote b", "tidalctl -c prod wait --for=healthy && tidalctl -c prod promote b"},
		{"", "-c prod --endpoint http://p:2", "tidalctl heal f-1", "tidalctl -c prod --endpoint http://p:2 heal f-1"},
		{"", "--endpoint http://b:1", "tidalctl heal f-1", "tidalctl --endpoint http://b:1 heal f-1"},
		{"", "--endpoint http://b:1", "tidalctl --endpoint http://HOST:9501 status", "tidalctl --endpoint http://HOST:9501 status"},
		{"", "-c prod", "tidalctl --endpoint http://HOST:9501 status", "tidalctl -c prod --endpoint http://HOST:9501 status"},
		{"", "-c prod", "tidalctl promote b -c prod --yes", "tidalctl promote b -c prod --yes"},
		{"", "-c prod", "tidalctl drill run --local a.yaml", "tidalctl drill run --local a.yaml"},
		{"", "-c prod", "tidalctl members --help", "tidalctl members --help"},
		{"", "-c prod", "tidalctl explain amnesia", "tidalctl explain amnesia"},
		{"", "-c prod", "tidalctl keeps trying", "tidalctl keeps trying"},
	} {
		io, _, errs := iostreams.Test()
		f := withContexts(t, io, twoContexts, strings.Fields(tc.vars)...)
		got := ""
		ctl.Run(t.Context(), f, func(f *ctl.Factory) []*cobra.Command {
			return append(verbs.All(f), &cobra.Command{Use: "act", Annotations: ctl.ImpactRead.Annotation(), Run: func(*cobra.Command, []string) { got = f.Commands(tc.text) }})
		}, append([]string{"act"}, strings.Fields(tc.args)...))
		if got != tc.want {
			t.Errorf("%s tidalctl %s: %q, want %q; %s", tc.vars, tc.args, got, tc.want, errs)
		}
	}
}

// A new command that asks a cluster needs no entry anywhere for that.
func TestCommands_KnowEveryCommand(t *testing.T) {
	t.Parallel()
	io, _, _ := iostreams.Test()
	f := withContexts(t, io, twoContexts)
	alone := []string{"bundle", "completion", "context", "docs", "explain", "help", "init", "schema", "start"}
	for _, cmd := range ctl.NewRoot(f, verbs.All).Commands() {
		text := "tidalctl " + cmd.Name()
		if named := f.Commands(text) != text; named == slices.Contains(alone, cmd.Name()) {
			t.Errorf("%q is suggested as %q", text, f.Commands(text))
		}
	}
}

// The same holds for the documents of scripts, for errors, and for a screen.
func TestCommands_AreTheSameInEveryOutput(t *testing.T) {
	t.Parallel()
	contexts := "contexts: [{name: prod, endpoints: ['" + member(t, "degraded") + "'], backup: " + storedBackup(t) + "}, {name: dead, endpoints: ['" + dead(t) + "']}]"
	for args, want := range map[string]string{
		"-c prod doctor":                  "tidalctl -c prod backup save ",
		"-c prod doctor -o json":          "tidalctl -c prod backup save ",
		"-c prod status":                  "tidalctl -c prod members remove ap-south",
		"-c prod top --once":              "tidalctl -c prod members restart ap-south",
		"-c prod members show us-eest":    "tidalctl -c prod members list",
		"-c dead members list -o json":    "tidalctl -c dead --endpoint http://HOST:",
		"-c dead promote us-east":         "tidalctl -c dead promote us-east --yes",
		"-c prod quarantine show nowhere": "tidalctl -c prod members list",
	} {
		io, out, errs := iostreams.Test()
		ctl.Run(t.Context(), withContexts(t, io, contexts), verbs.All, strings.Fields(args))
		if all := out.String() + errs.String(); !strings.Contains(all, want) {
			t.Errorf("tidalctl %s does not say %q:\n%s", args, want, all)
		}
	}
}

// A recording is of its own cluster, not of the one that is chosen now.
func TestCommands_OfARecording(t *testing.T) {
	t.Parallel()
	url, file := member(t, "degraded"), filepath.Join(t.TempDir(), "rec.ndjson")
	if exit, _, errs := run(t, []string{url}, "top", "--once", "--record", file); exit != 0 {
		t.Fatal(errs)
	}
	io, out, _ := iostreams.Test()
	ctl.Run(t.Context(), withContexts(t, io, twoContexts), verbs.All, []string{"top", "--once", "--replay", file})
	if want := "tidalctl --endpoint " + url + " members restart ap-south"; !strings.Contains(out.String(), want) {
		t.Errorf("no %q in\n%s", want, out)
	}
}

// A change of a protected cluster needs its name on the command line, whatever the command.
func TestProtected_EveryCommandThatChanges(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	plan := filepath.Join(t.TempDir(), "plan.json")
	key := filepath.Join(t.TempDir(), "key")
	for path, text := range map[string]string{plan: `{"schema":"` + api.RecoverPlanSchema + `","survivor":{"name":"a","http_addr":"a:1"}}`, key: strings.Repeat("k", 32)} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	store := storedBackup(t)
	if _, err := backup.Save(t.Context(), backup.Dir{Path: store}, snapshotOf("c", "02"), one, time.Now(), func(backup.Progress) {}); err != nil {
		t.Fatal(err)
	}
	line := map[string]string{ // what makes each command change something at once; empty: it may do so without the name
		"backup prune":     store + " --keep 1 --yes --override=other_cluster",
		"bench":            "--for 1ms",
		"context use":      "",
		"context add":      "",
		"context remove":   "",
		"drill run":        "leader-loss --yes",
		"drill undo":       "--yes",
		"feeds create":     "f",
		"feeds forward":    "f http://w/ --secret-file " + key,
		"feeds pause":      "f",
		"feeds remove":     "f --confirm=f",
		"feeds resume":     "f",
		"feeds rewind":     "f --after 1",
		"fleet forget":     "a --confirm=a",
		"heal":             "",
		"join":             "--seed http://b:1 --yes",
		"leader transfer":  "a --yes",
		"members promote":  "a --yes",
		"members demote":   "a --yes",
		"members drain":    "a --yes",
		"members undrain":  "a --yes",
		"members restart":  "a --exec true --yes",
		"members remove":   "a --confirm=a",
		"members replace":  "a --confirm=a",
		"partition":        "--isolate a --for 1s --confirm=a",
		"promote":          "a --yes",
		"quarantine clear": "a --confirm=a",
		"reconcile":        "",
		"recover apply":    plan + " --confirm=a",
		"reseed":           "a --confirm=a",
		"rolling restart":  "--exec true --yes --override upgrade_path",
		"shards reset":     "1 --confirm=1",
		"upgrade finalize": "--yes",
		"verify":           "--trust a --confirm=a",
	}
	maps.Copy(line, map[string]string{
		"collections create": "songs --yes",
		"collections delete": "songs --confirm=songs",
		"collections set":    "songs --half-life 1d --yes",
		"copy":               "", // --to is the name of the context that it changes
		"import export":      "testdata/import.csv --yes",
		"items delete":       "a --confirm=default",
		"items set":          "a year=1995 --yes",
		"members scale":      "db --voters 3 --confirm=db",
		"rules remove":       "sale --yes",
		"rules set":          "sale --query heist --pin a:1 --yes",
		"users delete":       "ada --collection default --confirm=ada",
	})
	for _, command := range []string{"init", "start", "bundle add", "bundle write", "bundle remove", "bundle install"} {
		line[command] = "" // They change files on this machine, and send no change to the cluster of a context.
	}
	for _, kind := range []string{"certificates", "authority", "peer-key"} {
		line["rotate "+kind] = "--yes"
	}
	maps.Copy(line, map[string]string{
		"hosts set":          "", // These two change only files on this machine.
		"hosts fetch":        "",
		"members add":        "d --yes",
		"hosts start":        "a",
		"hosts sync":         "--yes",
		"keys issue":         "shop --roles read",
		"keys revoke":        "shop --yes",
		"config set":         "drills.enabled=true --yes",
		"config unset":       "drills.enabled --yes",
		"certificates renew": "--yes",
	})
	line["rotate api-key"] = "gateway --yes"
	for _, kind := range []string{"items", "signals", "embeddings"} {
		line["import "+kind] = "testdata/import.csv --yes"
	}
	for _, action := range []string{"kill", "start", "restart", "pause", "resume", "empty", "slow-disk", "hang-disk", "thin-link", "starve", "crash-loop"} {
		line["faults "+action] = "" // They reach only the members of a local drill, and never the cluster of a context.
	}
	var changed []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			changed = append(changed, r.Method+" "+r.URL.Path)
		}
		w.Header().Set(api.HeaderMember, "a")
		if strings.HasSuffix(r.URL.Path, "/local") {
			json.NewEncoder(w).Encode(api.LocalStatus{Name: "a", Phase: api.PhaseWaiting})
			return
		}
		json.NewEncoder(w).Encode(scenes.Status([]string{"a", "b", "c"}, 0))
	}))
	defer s.Close()
	contexts := "current_context: prod\ncontexts: [{name: prod, endpoints: ['" + s.URL + "'], protected: true}]"
	line["backup restore"] = "store --collection songs --yes"
	line["hosts restore"] = "/backups/orders --confirm=prod"
	line["backup restore-step"] = "" // It changes only this host, whatever the context.
	line["backup enable"] = "/backups/orders"
	line["backup disable"] = "--yes"
	line["backup agent"] = "--store /backups/orders"
	io, _, _ := iostreams.Test()
	walk(ctl.NewRoot(newFactory(t, io, nil), verbs.All), func(_ []string, cmd *cobra.Command) {
		impact, _ := ctl.ImpactOf(cmd)
		if impact == ctl.ImpactRead && ctl.ChangingFlag(cmd) == "" || !cmd.Runnable() {
			return
		}
		path := strings.TrimPrefix(cmd.CommandPath(), "tidalctl ")
		args, known := line[path]
		if !known {
			t.Errorf("%s changes the cluster: how?", path)
		}
		if args == "" {
			return
		}
		io, out, errs := iostreams.Test()
		exit := ctl.Run(t.Context(), withContexts(t, io, contexts), verbs.All, append(strings.Fields(path), strings.Fields(args)...))
		if exit != exitcode.Usage || !strings.Contains(errs.String(), "the context prod is protected") || len(changed) > 0 {
			t.Errorf("%s %s: exit %d, sent %q\n%s%s", path, args, exit, changed, out, errs)
		}
	})
}

// cluster serves a status, and what is asked about its members.
func cluster(t *testing.T, status api.Status) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, status.Observer)
		if name, ok := strings.CutPrefix(r.URL.Path, "/cluster/why/"); ok {
			json.NewEncoder(w).Encode(api.Why{Member: name, Leader: status.Leader, Term: 42, Reachable: true})
			return
		}
		json.NewEncoder(w).Encode(status)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// The reasons of other members are no reason for this one, and no bug. Those of the cluster are.
func TestWhy_WhileWritesHaveStopped(t *testing.T) {
	t.Parallel()
	full := scenes.Status(scenes.Members(3), 0)
	scenes.Because(&full, api.HealthCritical, "disk_full", "us-east", "2 MiB are free")
	last := scenes.Named("leaderless").Samples
	alone := *last[len(last)-1].Status
	for _, tc := range []struct {
		status       api.Status
		member, next string
	}{
		{full, "us-west", ""},
		{full, "us-east", "next: us-east needs more free disk space. Add space or delete data"},
		{alone, "us-west", "next: Start tidald on us-east. Restart ap-south, or repair the network."},
	} {
		exit, out, errs := run(t, []string{cluster(t, tc.status)}, "why", tc.member)
		if exit != 0 || !strings.Contains(out, tc.next) || tc.next == "" && strings.Contains(out, "next: ") {
			t.Errorf("why %s: exit %d, want %q\n%s%s", tc.member, exit, tc.next, out, errs)
		}
	}
}

// Where status points to why, why gives the advice without pointing to itself.
func TestWhy_DoesNotAdviseItself(t *testing.T) {
	t.Parallel()
	s := scenes.Status(scenes.Members(3), 0)
	r := scenes.Row(&s, "ap-south")
	r.Reachable, r.Error = false, &api.RowError{Code: "tls", Detail: "its certificate has expired"}
	scenes.Because(&s, api.HealthDegraded, "unreachable", "ap-south", "no response")
	const advice = "TLS with ap-south fails: its certificate has expired. Rotate certificates, or correct settings."
	if _, out, _ := run(t, []string{cluster(t, s)}, "status"); !strings.Contains(strings.Join(strings.Fields(out), " "), advice+" Details: tidalctl") {
		t.Errorf("status prints\n%s", out)
	}
	if _, out, _ := run(t, []string{cluster(t, s)}, "why", "ap-south"); !strings.Contains(out, "next: "+advice+"\n") {
		t.Errorf("why prints\n%s", out)
	}
}

// A backup of another cluster is none of this one.
func TestDoctor_CountsOnlyBackupsOfThisCluster(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]string{"c": "/", "d": "the store contains none for this cluster"} {
		status := scenes.Status(scenes.Members(3), 0)
		status.ClusterID, status.At = id, time.UnixMilli(1_700_000_000_000)
		io, out, errs := iostreams.Test()
		f := withContexts(t, io, "current_context: prod\ncontexts: [{name: prod, endpoints: ['"+cluster(t, status)+"'], backup: "+storedBackup(t)+"}]")
		ctl.Run(t.Context(), f, verbs.All, []string{"doctor", "-o", `template={{range .checks}}{{if eq .check "backup_age"}}{{.ok}} {{.detail}}{{end}}{{end}}`})
		if got := out.String(); !strings.Contains(got, want) || strings.HasPrefix(got, "true") != (id == "c") {
			t.Errorf("cluster %s: %s%s, want %s", id, out, errs, want)
		}
	}
}

// What stands above a question cannot hide it.
func TestConfirm_CannotControlTheTerminal(t *testing.T) {
	t.Parallel()
	io, _, errs := iostreams.Test()
	io.In, io.InTTY, io.ErrTTY = bytes.NewBufferString("n\n"), true, true
	f := withContexts(t, io, twoContexts)
	err := f.Confirm(t.Context(), false, "Remove a\x1b[8m?", ctl.Lines("b\x1b[2J is lost"))
	if got := errs.String(); err == nil || strings.Contains(got, "\x1b") || !strings.Contains(got, "context stage\n") || !strings.Contains(got, "is lost") {
		t.Errorf("%v: %q", err, got)
	}
}

package verbs_test

import (
	"context"
	"flag"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/ctl/verbs/verbstest"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

var update = flag.Bool("update", false, "write the golden files")

// run executes one command line against endpoints and returns what a user would see.
func run(t *testing.T, endpoints []string, args ...string) (exit int, out, errs string) {
	t.Helper()
	return runContext(t.Context(), t, endpoints, args...)
}

func runContext(ctx context.Context, t *testing.T, endpoints []string, args ...string) (exit int, out, errs string) {
	t.Helper()
	io, stdout, stderr := iostreams.Test()
	f := newFactory(t, io, endpoints)
	exit = ctl.Run(ctx, f, verbs.All, args)
	return exit, stdout.String(), stderr.String()
}

// runInFakeTime is run against one endpoint, which h serves. A busy machine has no effect on its timeouts.
func runInFakeTime(t *testing.T, h http.Handler, args ...string) (exit int, out, errs string, took time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		io, stdout, stderr := iostreams.Test()
		f := newFactory(t, io, []string{"http://127.0.0.1:9501"})
		f.Transport = hosts{"127.0.0.1:9501": h.ServeHTTP}
		start := time.Now()
		exit = ctl.Run(t.Context(), f, verbs.All, args)
		out, errs, took = stdout.String(), stderr.String(), time.Since(start)
	})
	return exit, out, errs, took
}

func newFactory(t *testing.T, io *iostreams.Streams, endpoints []string) *ctl.Factory {
	transport := &http.Transport{DialContext: verbstest.DialLoopback}
	t.Cleanup(transport.CloseIdleConnections)
	env := map[string]string{"TIDALCTL_ENDPOINTS": strings.Join(endpoints, ","), "LANG": "C.UTF-8", "HOME": t.TempDir()}
	return &ctl.Factory{
		IO: io, Env: func(name string) string { return env[name] }, Transport: transport,
		Build: api.VersionInfo{Version: "0.1.0", Commit: "5bb4cbe", Go: "go1.26"},
	}
}

// member serves fixtures as a member would.
func member(t *testing.T, status string) string {
	t.Helper()
	serve := func(file string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			body, err := os.ReadFile(filepath.Join("testdata", file))
			if err != nil {
				t.Error(err)
			}
			w.Header().Set(api.HeaderMember, "us-west")
			w.Header().Set(api.HeaderTerm, "7")
			w.Write(body)
		}
	}
	mux := http.NewServeMux()
	mux.Handle("GET /cluster/status", serve(filepath.Join("status", status+".json")))
	mux.Handle("GET /cluster/members", serve("members.json"))
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// refusing answers every request with a problem.
func refusing(t *testing.T, code api.Code) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		p := api.NewProblem(code, "a detail with 3 in it")
		w.Header().Set("Content-Type", api.ProblemType)
		w.Header().Set(api.HeaderMember, "us-west")
		w.WriteHeader(p.Status)
		w.Write([]byte(`{"code":"` + string(p.Code) + `","detail":"` + p.Detail + `"}`))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// dead is an endpoint at which nothing listens.
func dead(t *testing.T) string {
	t.Helper()
	return "http://" + ports.Addr(t)
}

// silent is an endpoint that takes connections and never answers.
func silent(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return "http://" + l.Addr().String()
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s differs (go test -update writes it):\n%s\nwant:\n%s", path, got, want)
	}
}

func TestStatus_EveryFormat(t *testing.T) {
	t.Parallel()
	for _, fixture := range []string{"ok", "degraded", "critical", "split", "unknown"} {
		for _, format := range []string{"table", "wide", "json", "yaml", "name"} {
			t.Run(fixture+"/"+format, func(t *testing.T) {
				t.Parallel()
				exit, out, errs := run(t, []string{member(t, fixture)}, "status", "-o", format)
				if exit != 0 || errs != "" {
					t.Errorf("exit %d, stderr %q", exit, errs)
				}
				golden(t, filepath.Join("status", fixture+"."+format+".golden"), out)
			})
		}
	}
}

func TestDoctor_ExitsWithTheHealthOrAFinding(t *testing.T) {
	t.Parallel()
	for fixture, want := range map[string]int{"ok": 0, "degraded": 10, "critical": 11, "split": 10, "unknown": 11} {
		exit, out, errs := run(t, []string{member(t, fixture)}, "doctor")
		if exit != want || errs != "" {
			t.Errorf("%s: exit %d, want %d; stderr %q", fixture, exit, want, errs)
		}
		golden(t, filepath.Join("status", fixture+".doctor.golden"), out)
	}
	if exit, out, errs := run(t, []string{dead(t)}, "doctor"); exit != 11 || out != "" || errs == "" {
		t.Errorf("no response: exit %d, %s%s", exit, out, errs)
	}
}

// A context names the store of the backups, whose newest one has an age.
func TestDoctor_ReadsTheBackupsOfAContext(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "config.yaml")
	text := "contexts: [{name: prod, endpoints: ['" + member(t, "ok") + "'], backup: " + storedBackup(t) + "}]"
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	io, stdout, stderr := iostreams.Test()
	f := newFactory(t, io, nil)
	env := f.Env
	f.Env = func(name string) string {
		if name == "TIDALCTL_CONFIG" {
			return config
		}
		return env(name)
	}
	ctl.Run(t.Context(), f, verbs.All, []string{"doctor", "-c", "prod", "-o", "template={{range .checks}}{{.check}} {{.ok}}\n{{end}}"})
	if out := stdout.String(); !strings.Contains(out, "backup_age true") && !strings.Contains(out, "backup_age false") {
		t.Errorf("the age of the backup is not known: %s%s", out, stderr)
	}
}

func TestMembers_EveryFormat(t *testing.T) {
	t.Parallel()
	url := member(t, "degraded")
	for _, tc := range []struct{ name, args string }{
		{"list", "members list"},
		{"show", "members show us-west"},
		{"show-dead", "members show ap-south"},
	} {
		for _, format := range []string{"table", "wide", "json", "yaml", "name"} {
			t.Run(tc.name+"/"+format, func(t *testing.T) {
				t.Parallel()
				exit, out, errs := run(t, []string{url}, append(strings.Fields(tc.args), "-o", format)...)
				if exit != 0 || errs != "" {
					t.Errorf("exit %d, stderr %q", exit, errs)
				}
				golden(t, "members-"+tc.name+"."+format+".golden", out)
			})
		}
	}
}

// On a terminal the same table, cut to its width and with the level in colour.
func TestStatus_OnATerminal(t *testing.T) {
	t.Parallel()
	io, out, _ := iostreams.Test()
	io.OutTTY, io.Width = true, func() int { return 60 }
	if exit := ctl.Run(t.Context(), newFactory(t, io, []string{member(t, "degraded")}), verbs.All, []string{"status"}); exit != 0 {
		t.Errorf("exit %d", exit)
	}
	golden(t, "status/degraded.tty.golden", out.String())
}

func TestCommands_ExitCodes(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name     string
		endpoint func(*testing.T) string
		args     string
		want     int
		errs     string // part of stderr
	}{
		{"degraded is an answer", fixture("degraded"), "status", 0, ""},
		{"ok", fixture("ok"), "status --exit-code", 0, ""},
		{"degraded", fixture("degraded"), "status --exit-code", 10, ""},
		{"critical", fixture("critical"), "status --exit-code", 11, ""},
		{"unknown", fixture("unknown"), "status --exit-code", 11, ""},
		{"unreachable, as health", dead, "status --exit-code", 11, "[critical: no_endpoint]"},
		{"no leader, as health", problem(api.CodeNoLeader), "status --exit-code", 11, "[critical: no_leader]"},
		{"wrong key, as health", problem(api.CodeUnauthorized), "status --exit-code", 4, "[auth: unauthorized]"},
		{"unreachable", dead, "status", 7, "refused: no process is listening there"},
		{"no time", dead, "status --timeout banana", 64, `--timeout "banana": expected a duration like 90s, 15m or 2h`},
		{"unreachable members", dead, "members list", 7, "[unreachable: no_endpoint]"},
		{"no leader", problem(api.CodeNoLeader), "status", 8, "[no_leader: no_leader]"},
		{"wrong key", problem(api.CodeUnauthorized), "status", 4, "[auth: unauthorized]"},
		{"too old a member", problem(api.CodeNoRoute), "status", 5, "us-west: a detail with 3 in it"},
		{"a member's fault", problem(api.CodeInternal), "status", 1, "state  nothing changed"},
		{"no such member", fixture("ok"), "members show us-eest", 5, "did you mean: us-east, us-west"},
		{"typo", dead, "statsu", 64, "tidalctl status"},
		{"typo in a group", dead, "members lst", 64, "tidalctl members list"},
		{"a command of a group", dead, "remove us-west", 64, "did you mean: members remove, bundle remove, collections delete, context remove, feeds remove, items delete, rules remove, users delete"},
		{"another word", dead, "health", 64, "try    tidalctl status\n"},
		{"another word for a change", dead, "elect us-west", 64, "try    tidalctl promote us-west\n"},
		{"a member as an argument", dead, "status us-west", 64, `tidalctl status takes no arguments; got "us-west"`},
		{"where the endpoints are from", dead, "status", 7, "these are the endpoints in TIDALCTL_ENDPOINTS"},
		{"group alone", dead, "recover", 64, "needs a command: apply, plan"},
		{"help typo", dead, "help nonsense", 64, "unknown_command"},
		{"unknown flag", dead, "status --no-such-flag", 64, "unknown_flag"},
		{"flag without value", dead, "status -o", 64, "bad_flag"},
		{"unknown format", dead, "status -o nonsense", 64, "table, wide, json, yaml, name, template="},
		{"unknown format of version", dead, "version -o nonsense", 64, "table, wide"},
		{"bad template field", fixture("ok"), "status -o template={{.laeder}}", 64, "laeder"},
		{"bad colour", dead, "status --color=blue", 64, "auto, always or never"},
		{"negative timeout", dead, "status --timeout=-1s", 64, "positive"},
		{"bad endpoint", dead, "status --endpoint localhost", 64, "expected a URL"},
		{"suggestions for the same cluster", problem(api.CodeNoLeader), "members list --endpoint http://127.0.0.1:1", 7, "try    tidalctl --endpoint http://HOST:1 status"},
		{"argument too many", dead, "status now", 64, "bad_argument"},
		{"an endpoint whose scheme nothing tells", func(*testing.T) string { return "" }, "status --endpoint db1:9500", 64, "try    tidalctl --endpoint http://db1:9500 status"},
		{"no confirmation", dead, "promote us-west", 64, "try    tidalctl promote us-west --yes"},
		{"no confirmation with a name", dead, "members remove us-west --override=rest_reachable", 64, "tidalctl members remove us-west --override=rest_reachable --confirm=us-west"},
		{"a check that promote cannot pass", dead, "promote us-west --override=lag --yes", 64, "only these checks can be overridden: links, drained"},
		{"a check that reseed cannot pass", dead, "reseed us-west --override=source", 64, "only these checks can be overridden: links, last_copy, drained"},
		{"no confirmation of a script", dead, "drill run -- ./pull.sh it's", 64, `tidalctl drill run --yes -- ./pull.sh 'it'\''s'`},
		{"a name instead of --yes", dead, "members remove us-west --yes", 64, "--confirm=us-west"},
		{"--yes instead of a name", dead, "promote us-west --force", 64, "this command takes --yes"},
		{"a part of a code", dead, "explain lag", 5, "did you mean: lag_too_high"},
		{"no store", dead, "backup list /nonexistent", 5, "[not_found: backup_store_not_found]"},
		{"watch too fast", dead, "status --watch=1ms", 64, "at least 200ms"},
		{"watch and exit code", dead, "status --watch --exit-code", 64, "cannot be combined"},
		{"no condition", dead, "wait", 64, "--for is required"},
		{"unknown condition", dead, "wait --for=sun", 64, "expected leader, healthy"},
		{"unknown role", dead, "wait --for=member=a:king", 64, "voter, learner, removed, leader"},
		{"no shell", dead, "completion", 64, "bash, zsh, fish, powershell"},
		{"unknown shell", dead, "completion tcsh", 64, "bash, zsh, fish, powershell"},
		{"version alone", dead, "version", 0, "members' versions are unknown"},
		{"unknown drill", dead, "drill run leader-los", 5, "did you mean: leader-loss"},
		{"drill without a name", dead, "drill run --yes", 64, "leader-loss, minority-cut"},
		{"drill twice", dead, "drill run reseed reseed --yes", 64, "named twice"},
		{"drill without a backup", dead, "drill run restore", 64, "pass --backup"},
		{"drill with a backup that does not exist", dead, "drill run restore --backup /nonexistent", 1, "no drill was run"},
		{"drill that runs alone", dead, "drill run reseed restore --yes", 64, "run it alone"},
		{"drill that needs its own cluster", dead, "drill run scale-3-5-3 --yes", 64, "needs --local"},
		{"drill that deletes data", dead, "drill run replace-disks --yes", 64, "deletes the data of members, so it needs --local"},
		{"drill that deletes data, with others", dead, "drill run reseed replace-disks --local", 64, "run it alone"},
		{"drill of a wrong deletion", dead, "drill run restore-to-a-moment --yes", 64, "starts a second cluster, so it needs --local"},
		{"drill of a deleted collection", dead, "drill run restore-a-collection --yes", 64, "deletes collections, so it needs --local"},
		{"restore under a new name, without a collection", dead, "backup restore store --as new", 64, "--as needs --collection"},
		{"restore of a collection without a name", dead, "backup restore store --collection= --yes", 64, "--collection"},
		{"restore of a reserved collection", dead, "backup restore store --collection __events --as mine --yes", 64, "belong to the cluster"},
		{"restore to a reserved name", dead, "backup restore store --collection films --as __films --yes", 64, "belong to the cluster"},
		{"restore of a collection, unread", dead, "backup restore store --collection films --no-read --yes", 64, "--no-read"},
		{"drill of a wrong deletion, with others", dead, "drill run reseed restore-to-a-moment --local", 64, "run it alone"},
		{"drill with a time without a zone", dead, "drill run restore --backup /nonexistent@2026-12-25T14:02:59", 64, "a timestamp with a time zone"},
		{"drill that needs a command", dead, "drill run all --yes", 64, "rolling-restart needs --exec"},
		{"restart without a command", dead, "rolling restart --yes", 64, "--exec is required"},
		{"restart of an unhealthy cluster", fixture("degraded"), "rolling restart --yes --exec true --timeout 10ms --override upgrade_path", 6, "not_healthy"},
		{"holds", fixture("ok"), "wait --for=healthy", 0, ""},
		{"does not hold", fixture("degraded"), "wait --for=healthy --timeout=1ms", 124, "[timeout: timeout]"},
		{"bad environment", func(*testing.T) string { return "localhost:9501" }, "status", 78, "TIDALCTL_ENDPOINTS"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			exit, out, errs := run(t, []string{tc.endpoint(t)}, strings.Fields(tc.args)...)
			if exit != tc.want || !strings.Contains(errs, tc.errs) {
				t.Errorf("tidalctl %s: exit %d, want %d with %q; stderr:\n%s", tc.args, exit, tc.want, tc.errs, errs)
			}
			if exit != 0 && exit != 10 && exit != 11 && out != "" {
				t.Errorf("a failure wrote to stdout: %q", out)
			}
		})
	}
}

func fixture(name string) func(*testing.T) string {
	return func(t *testing.T) string { return member(t, name) }
}

func problem(code api.Code) func(*testing.T) string {
	return func(t *testing.T) string { return refusing(t, code) }
}

// With -o json an error is one line of JSON, wherever -o stands and even when flags do not parse.
func TestErrors_AsJSON(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, args := range []string{"status -o json", "wait --for=leader --timeout 1s -o json", "-o json typo", "status --no-such-flag -ojson", "members typo --output=json"} {
		exit, out, errs := run(t, []string{"http://127.0.0.1:1"}, strings.Fields(args)...)
		if exit == 0 || out != "" || !strings.HasPrefix(errs, `{"schema":"tidalctl.error/v1","code":"`) || strings.Count(errs, "\n") != 1 {
			t.Errorf("tidalctl %s: exit %d, stdout %q, stderr %q", args, exit, out, errs)
		}
	}
}

// An endpoint that hangs costs two seconds, whatever is asked.
func TestStatus_HangingEndpointIsBounded(t *testing.T) {
	t.Parallel()
	hang := http.HandlerFunc(hung)
	if exit, _, errs, took := runInFakeTime(t, hang, "status"); exit != 7 || took != 2*time.Second || !strings.Contains(errs, "timeout: no response in 2") {
		t.Errorf("exit %d after %v: %s", exit, took, errs)
	}
	if exit, _, _, took := runInFakeTime(t, hang, "status", "--timeout=100ms"); exit != 7 || took != 100*time.Millisecond {
		t.Errorf("with --timeout=100ms: exit %d after %v", exit, took)
	}
}

// A dead and a silent endpoint before the living one: the answer comes, within two seconds.
func TestStatus_FindsTheLivingEndpoint(t *testing.T) {
	t.Parallel()
	exit, out, errs := run(t, []string{dead(t), silent(t), member(t, "ok")}, "status", "-o", "name")
	if exit != 0 || out != "us-east\nus-west\nap-south\n" {
		t.Errorf("exit %d: %s%s", exit, out, errs)
	}
}

func TestVersion_WithAndWithoutCluster(t *testing.T) {
	t.Parallel()
	_, out, _ := run(t, []string{member(t, "degraded")}, "version")
	golden(t, "version.table.golden", out)
	exit, out, errs := run(t, []string{dead(t)}, "version", "-o", "json")
	if exit != 0 || !strings.Contains(out, `"members": null`) || errs != "" {
		t.Errorf("exit %d: %s%s", exit, out, errs)
	}
}

// every command of the tree, with its path.
func walk(cmd *cobra.Command, visit func(path []string, cmd *cobra.Command)) {
	var rec func([]string, *cobra.Command)
	rec = func(path []string, cmd *cobra.Command) {
		visit(path, cmd)
		for _, sub := range cmd.Commands() {
			rec(append(path[:len(path):len(path)], sub.Name()), sub)
		}
	}
	rec(nil, cmd)
}

func TestTree_EveryCommandKeepsTheRules(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	io, _, _ := iostreams.Test()
	root := ctl.NewRoot(newFactory(t, io, nil), verbs.All)
	walk(root, func(path []string, cmd *cobra.Command) {
		name := cmd.CommandPath()
		if _, ok := ctl.ImpactOf(cmd); !ok {
			t.Errorf("%s has no impact", name)
		}
		if cmd.Short == "" || cmd.HasParent() && !cmd.Parent().HasParent() && cmd.GroupID == "" {
			t.Errorf("%s has no short help or no group", name)
		}
		if cmd.Runnable() && cmd.Example == "" && cmd.Annotations["topic"] == "" && !strings.HasPrefix(name, "tidalctl help ") {
			t.Errorf("%s has no example", name)
		}
		if cmd.PreRun != nil && cmd.PreRunE != nil {
			t.Errorf("%s has both PreRun and PreRunE, so cobra never calls PreRun", name)
		}
		if cmd.HasSubCommands() {
			if exit, out, errs := run(t, nil, append(path, "no-such-command")...); exit != 64 || out != "" || errs == "" {
				t.Errorf("%s no-such-command: exit %d, stdout %q, stderr %q", name, exit, out, errs)
			}
		}
		if exit, out, errs := run(t, nil, append(path, "--no-such-flag")...); exit != 64 || out != "" {
			t.Errorf("%s --no-such-flag: exit %d, stdout %q, stderr %q", name, exit, out, errs)
		}
		if exit, out, errs := run(t, nil, append(path, "--help")...); exit != 0 || out == "" || errs != "" {
			t.Errorf("%s --help: exit %d, stdout %q, stderr %q", name, exit, out, errs)
		}
	})
}

func TestHelp_Topics(t *testing.T) {
	t.Parallel()
	for topic, want := range map[string]string{"exit-codes": "124  timeout", "contexts": "protected: true", "environment": "TIDALCTL_ENDPOINTS", "formatting": "tidalctl.status/v1", "safety": "--dry-run", "schemas": "tidalctl schema error"} {
		exit, out, errs := run(t, nil, "help", topic)
		if exit != 0 || !strings.Contains(out, want) || errs != "" {
			t.Errorf("help %s: exit %d, %q %q", topic, exit, out, errs)
		}
	}
	if _, out, _ := run(t, nil, "help", "members", "list"); !strings.Contains(out, "tidalctl members list [flags]") {
		t.Errorf("help members list: %q", out)
	}
	if _, out, _ := run(t, nil, "--help"); !strings.Contains(out, "127.0.0.1:9501") || !strings.Contains(out, "exit-codes|contexts|environment|formatting|safety|schemas") {
		t.Errorf("help of the root: %q", out)
	}
}

// What an example shows can be pasted: the command is there, and takes these flags and arguments.
func TestExamples_CanBeTyped(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	io, _, _ := iostreams.Test()
	walk(ctl.NewRoot(newFactory(t, io, nil), verbs.All), func(_ []string, cmd *cobra.Command) {
		for line := range strings.Lines(cmd.Example) {
			if line = strings.TrimSpace(line); strings.HasPrefix(line, "tidalctl ") {
				canBeTyped(t, cmd.CommandPath(), line)
			}
		}
	})
}

// So can the commands in the code blocks of the documents.
func TestDocuments_HaveCommandsThatCanBeTyped(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	pages := testenv.Manual(t, "../..")
	runbooks, err := filepath.Glob("../../runbooks/*.md")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, page := range append(append(pages, runbooks...), "../../README.md") {
		if filepath.Base(page) == "tidalctl.md" {
			continue // It is generated from the examples of the help, which have their own test.
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		code := false
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(strings.TrimSpace(line), "```") {
				code = !code
			}
			line, _, _ = strings.Cut(line, "#")
			if before, command, ok := strings.Cut(line, "tidalctl "); code && ok && !strings.HasSuffix(line, "\\\n") {
				if strings.HasSuffix(before, "(") { // The shell substitutes its output.
					command, _, _ = strings.Cut(command, ")")
				}
				found++
				canBeTyped(t, page, "tidalctl "+strings.TrimSpace(command))
			}
		}
	}
	if found < 40 {
		t.Errorf("%d commands were found", found)
	}
}

// canBeTyped parses a command line, without what a shell does with the rest of it.
func canBeTyped(t *testing.T, where, line string) {
	t.Helper()
	for _, end := range []string{" > ", " >> ", " < ", " | ", " && ", " # ", "  #", " │"} { // The last is the border of a dialog.
		line, _, _ = strings.Cut(line, end)
	}
	words := strings.FieldsFunc(line, spaceOutsideQuotes())
	for i, w := range words {
		words[i] = strings.ReplaceAll(w, "'", "")
	}
	io, _, _ := iostreams.Test()
	root := ctl.NewRoot(newFactory(t, io, nil), verbs.All)
	target, rest, err := root.Find(words[1:])
	if err == nil {
		if err = target.ParseFlags(rest); err == nil {
			if err = target.ValidateArgs(target.Flags().Args()); err == nil {
				err = root.PersistentPreRunE(target, nil)
			}
		}
	}
	if err != nil {
		t.Errorf("%s: %q: %v", where, line, err)
	}
}

// spaceOutsideQuotes separates the words of a line as a shell does.
func spaceOutsideQuotes() func(rune) bool {
	quoted := false
	return func(r rune) bool {
		if r == '\'' {
			quoted = !quoted
		}
		return r == ' ' && !quoted
	}
}

package console

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/verbstest"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestSplitLine(t *testing.T) {
	for line, want := range map[string][]string{
		` why  us-west `:         {"why", "us-west"},
		`search 'a  b' "c 'd'"`:  {"search", "a  b", "c 'd'"},
		`a\ b '' "\"\n" '$x' a#`: {"a b", "", `"\n`, "$x", "a#"},
		`$'a\x09b' 5$ a\\ *`:     {"a\tb", "5$", `a\`, "*"},
	} {
		if got, err := splitLine(line); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v; want %q", line, got, err, want)
		}
	}
	for _, line := range []string{`status | less`, `heal --all; x`, `why $NAME`, `why "$NAME"`, `why 'a`, `why a\`, `backup list ~/b`, `status # x`, `a > b`, "why `id`", `why "$(id)"`, `# .`, "a\nb"} {
		if got, err := splitLine(line); err == nil {
			t.Errorf("%s was read as %q", line, got)
		}
	}
}

func FuzzSplitLine(f *testing.F) {
	f.Add("--exec=ssh {host} 'x'", "")
	f.Add("--", "-a b=$c")
	f.Add("-$(id)=1", "a\x1b\xff'\u202e")
	f.Add("~", "東京 #")
	f.Fuzz(func(t *testing.T, a, b string) {
		_, _ = splitLine(a)
		args := []string{a, b}
		got, err := splitLine(words.Command(args...))
		if strings.Contains(a+b, "\x00") {
			t.Skip("no argument can contain a null byte")
		}
		if err != nil || !slices.Equal(got, args) {
			t.Errorf("%q became %s, and then %q, %v", args, words.Command(args...), got, err)
		}
	})
}

func toolAt(t *testing.T, env map[string]string, cluster ...string) *consoleTool {
	t.Helper()
	streams, _, _ := iostreams.Test()
	transport := &http.Transport{DialContext: verbstest.DialLoopback}
	t.Cleanup(transport.CloseIdleConnections)
	return &consoleTool{f: kit.NewFactory(&ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }, Transport: transport}, Tree), cluster: cluster}
}

func TestConsoleTool_ParseKnowsWhatChangesAndWhere(t *testing.T) {
	tool := toolAt(t, nil, "-c", "prod")
	for line, want := range map[string]string{
		"status":                               "reads tidalctl status -c prod",
		"tidalctl members remove a --help":     "reads tidalctl members remove a --help -c prod",
		"members remove a --dry-run":           "reads tidalctl members remove a --dry-run -c prod",
		"heal --all --dry-run --dry-run=false": "changes tidalctl heal --all --dry-run --dry-run=false -c prod",
		"members remove a --override --help":   "changes tidalctl members remove a --override --help -c prod",
		"drill run -- sh -c x --dry-run":       "changes tidalctl drill run -c prod -- sh -c x --dry-run",
		"drill run --local --dry-run":          "reads tidalctl drill run --local --dry-run",
		"-c test promote a":                    "changes tidalctl -c test promote a",
		"members remove a --override":          "flag needs an argument: --override",
		"statsu":                               `tidalctl has no command "statsu"; did you mean: status`,
	} {
		c, err := tool.Parse(line)
		got := "reads " + c.Line
		if err != nil {
			got = err.Error()
		} else if c.Job == nil {
			got = "changes " + c.Line
		}
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
}

// A flag that the console adds must never become the value of another flag, or an argument: the dry run would be real.
func TestInvocation_AddsFlagsWhereTheyCount(t *testing.T) {
	tool := toolAt(t, nil)
	for _, line := range []string{"members remove a --override --", "drill run -- x -- y", "drill run --exec -- -- x", "heal --all --dry-run=false --"} {
		in, err := tool.parse(line)
		if err == nil {
			in, err = tool.parse(words.Command(in.with("--dry-run")...))
		}
		if err != nil || !isSet(in.cmd, "dry-run") {
			t.Errorf("%s is no dry run as %q: %v", line, in.args, err)
		}
	}
}

func TestConsoleTool_EveryActionIsACommandWithADryRun(t *testing.T) {
	testenv.Slow(t)
	tool := toolAt(t, nil)
	for _, kind := range []string{"member", "shard", "feed", "operation", "fault", "drill", "finding"} {
		args := []string{"1"}
		if kind == "shard" { // The selection is a copy.
			args = append(args, "us-west")
		}
		actions := tool.Actions(kind, "1", args, nil)
		if len(actions) == 0 {
			t.Errorf("a %s has no action", kind)
		}
		for _, a := range append(actions, tool.Drills()...) {
			if strings.HasSuffix(a.Line, " ") {
				a.Line += "1"
			}
			if in, err := tool.parse(a.Line); err != nil || in.cmd.Flags().Lookup("dry-run") == nil {
				t.Errorf("%s: %v", a.Line, err)
			}
		}
	}
}

// answering serves a member that responds to everything with one body, and returns the environment of a protected context for it.
func answering(t *testing.T, status int, body string) map[string]string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", map[bool]string{true: "application/json", false: "application/problem+json"}[status == http.StatusOK])
		w.Header().Set("Tidal-Member", "a")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}))
	t.Cleanup(s.Close)
	file := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(file, []byte("version: 1\ncontexts:\n- {name: prod, protected: true, endpoints: ['"+s.URL+"']}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return map[string]string{"TIDALCTL_CONFIG": file}
}

func TestConsoleTool_RehearsalAsksForWhatTheCommandNeeds(t *testing.T) {
	for name, c := range map[string]struct {
		status         int
		body           string
		names, refusal string
	}{
		"possible":  {200, `{"ok":true,"dry_run":true,"checks":[{"code":"quorum_after","ok":true}]}`, "prod b", ""},
		"refused":   {200, `{"ok":false,"dry_run":true,"checks":[{"code":"rest_reachable","overridable":true}]}`, "prod b", "--override=rest_reachable"},
		"forbidden": {403, `{"code":"not_allowed","status":403,"detail":"the key lacks the role operate"}`, "prod b", "does not allow"},
	} {
		t.Run(name, func(t *testing.T) {
			command, err := toolAt(t, answering(t, c.status, c.body), "-c", "prod").Parse("members remove b")
			if err != nil {
				t.Fatal(err)
			}
			plan := command.Rehearse(t.Context())
			if plan.Line != "tidalctl members remove b -c prod --confirm=b" || strings.Join(plan.Names, " ") != c.names || len(plan.Checks) == 0 ||
				(plan.Job != nil) != (c.refusal == "") || !strings.Contains(strings.Join(plan.Refusal, " "), c.refusal) {
				t.Errorf("%+v", plan)
			}
		})
	}
}

func TestConsoleJob_QuittingPrintsTheIDOfTheOperation(t *testing.T) {
	ctx, quit := context.WithCancel(t.Context())
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Tidal-Member", "a")
			_, _ = w.Write([]byte("{}"))
			return
		}
		quit()
		<-t.Context().Done()
	}))
	t.Cleanup(s.Close)
	tool := toolAt(t, nil)
	job := &consoleJob{tool: tool, args: []string{"--endpoint", s.URL, "promote", "b", "--yes"}, changes: true}
	job.Run(ctx)
	if said := strings.Join(tool.interrupted, "\n"); !strings.Contains(said, "ops show ") || job.Progress().State != viewmodel.StepDoubtful {
		t.Errorf("state %d, and it prints:\n%s", job.Progress().State, said)
	}
}

func TestConsoleTool_Complete(t *testing.T) {
	tool := toolAt(t, nil)
	for line, want := range map[string]string{"": "members", "members ": "remove", "tidalctl drill run ": "leader-loss", "promote a -": "--dry-run"} {
		if got := tool.Complete(t.Context(), line); !slices.ContainsFunc(got, func(c viewmodel.Choice) bool { return c.Name == want }) {
			t.Errorf("%q is not followed by %s: %v", line, want, got)
		}
	}
}

// The dry run of verify only reads, and must still notice that the key could not run the command.
func TestConsoleTool_AKeyWithoutOperateGetsNoJob(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		if r.Method == http.MethodGet {
			_ = json.NewEncoder(w).Encode(scenes.Status(scenes.Members(3), 0))
			return
		}
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(api.NewProblem(api.CodeNotAllowed, "the key lacks the role"))
	}))
	t.Cleanup(s.Close)
	command, err := toolAt(t, nil, "--endpoint", s.URL).Parse("verify")
	if err != nil {
		t.Fatal(err)
	}
	if plan := command.Rehearse(t.Context()); plan.Job != nil || !strings.Contains(strings.Join(plan.Refusal, " "), "does not allow") {
		t.Errorf("%+v", plan)
	}
}

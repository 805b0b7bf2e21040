package verbs_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
)

// hosts is a network without sockets, so that a bubble of fake time can contain it. A request to a host that is not
// there is refused.
type hosts map[string]http.HandlerFunc

func (h hosts) RoundTrip(r *http.Request) (*http.Response, error) {
	serve, ok := h[r.URL.Host]
	if !ok {
		return nil, errRefused
	}
	w := httptest.NewRecorder()
	if serve(w, r); r.Context().Err() != nil {
		return nil, r.Context().Err()
	}
	return w.Result(), nil
}

// serveFiles serves the fixtures as a member would.
func serveFiles(t *testing.T, status string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		file := map[string]string{"/cluster/status": "status/" + status + ".json", "/cluster/members": "members.json"}[r.URL.Path]
		body, err := os.ReadFile(filepath.Join("testdata", file))
		if err != nil {
			t.Error(err)
		}
		w.Header().Set(api.HeaderMember, "us-west")
		w.Write(body)
	}
}

// hung takes a request and never responds.
func hung(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// tab completes the last of args in a bubble of fake time, and returns what is offered. XDG_CACHE_HOME is cache.
func tab(t *testing.T, cache string, network hosts, endpoints string, args ...string) (offered string) {
	t.Helper()
	io, _, _ := iostreams.Test()
	env := map[string]string{"TIDALCTL_ENDPOINTS": endpoints, "XDG_CACHE_HOME": cache}
	root := ctl.NewRoot(&ctl.Factory{IO: io, Env: func(name string) string { return env[name] }, Transport: network}, verbs.All)
	var out, errs bytes.Buffer
	root.SetOut(&out) // cobra writes completions there
	root.SetErr(&errs)
	root.SetArgs(append([]string{"__complete"}, args...))
	start := time.Now()
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Errorf("%v: %v", args, err)
	}
	if took := time.Since(start); took > 300*time.Millisecond {
		t.Errorf("%v: a Tab took %s", args, took)
	}
	offered, ok := strings.CutSuffix(out.String(), ":4\n") // no file names
	if !ok {
		t.Errorf("%v: %q", args, out.String())
	}
	return offered
}

// Each verb is offered the members that fit it.
func TestComplete_MembersThatFit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := hosts{"ok": serveFiles(t, "ok"), "degraded": serveFiles(t, "degraded")}
		for line, want := range map[string]string{
			"members show":                    "us-east\tleader, up\nus-west\tvoter, up\nap-south\tvoter, up\n",
			"members show us-west":            "", // it takes one
			"promote":                         "us-west\tlag 0, last contact with the leader 12ms ago\nap-south\tlag 4, last contact with the leader 48ms ago\n",
			"leader transfer":                 "us-west\tlag 0, last contact with the leader 12ms ago\nap-south\tlag 4, last contact with the leader 48ms ago\n",
			"events us-west":                  "us-east\tleader, up\nap-south\tvoter, up\n", // as many as one likes
			"reconcile us-east --with":        "us-west\tvoter, up\nap-south\tvoter, up\n",
			"join --seed":                     "http://ok\n",
			"schema":                          "status\tT",
			"events us-west us-east ap-south": "",
		} {
			got := tab(t, t.TempDir(), network, "http://ok", append(strings.Fields(line), "")...)
			if line == "schema" {
				got, _, _ = strings.Cut(got, "he")
			}
			if got != want {
				t.Errorf("%s offers\n%s\nwant\n%s", line, got, want)
			}
		}
		if got := tab(t, t.TempDir(), network, "http://degraded", "members", "show", ""); got != "us-east\tleader, up\nus-west\tvoter, up\nap-south\tvoter, down\neu-north\tlearner, not-ready\n" {
			t.Errorf("members of a degraded cluster: %q", got)
		}
		if got := tab(t, t.TempDir(), network, "http://degraded", "promote", ""); !strings.HasPrefix(got, "us-west\tlag ") || strings.Contains(got, "ap-south") {
			t.Errorf("a member that is down is offered for a leader: %q", got)
		}
	})
}

// If no member responds in time, the last response serves for ten seconds; later nothing is offered.
func TestComplete_FallsBackOnWhatWasAnsweredMomentsAgo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		files := serveFiles(t, "ok")
		network := hosts{"other": hung, "member": func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/cluster/status" {
				files(w, r)
			}
		}}
		cache := t.TempDir()
		offered := func(endpoint string) string { return tab(t, cache, network, endpoint, "members", "show", "") }
		want := offered("http://member")
		if want == "" {
			t.Fatal("nothing is offered")
		}
		kept, err := filepath.Glob(filepath.Join(cache, "tidalctl", "*"))
		if err != nil || len(kept) != 1 {
			t.Fatalf("files %v, %v", kept, err)
		}
		if info, err := os.Stat(kept[0]); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%v, %v", info.Mode(), err)
		}
		network["member"] = hung
		if got := offered("http://member"); got != want {
			t.Errorf("in silence %q, want %q", got, want)
		}
		if got := offered("http://other"); got != "" {
			t.Errorf("of another cluster: %q", got)
		}
		b, err := os.ReadFile(kept[0])
		if err != nil {
			t.Fatal(err)
		}
		for name, content := range map[string][]byte{"of the future": bytes.Replace(b, []byte(`"at":"2`), []byte(`"at":"3`), 1), "broken": b[:20], "empty": nil} {
			if err := os.WriteFile(kept[0], content, 0o600); err != nil {
				t.Fatal(err)
			}
			if got := offered("http://member"); got != "" {
				t.Errorf("what is kept is %s: %q", name, got)
			}
		}
		if err := os.WriteFile(kept[0], b, 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if got := offered("http://member"); got != "" {
			t.Errorf("after ten seconds: %q", got)
		}
	})
}

// A member that waits for silent ones already has their names from the topology file.
func TestComplete_FromTheRoster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		files := serveFiles(t, "ok")
		network := hosts{"member": func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/cluster/status" {
				hung(w, r)
				return
			}
			files(w, r)
		}}
		for line, want := range map[string]string{"promote": "us-west\tvoter\nap-south\tvoter\n", "members show": "us-east\tleader\nus-west\tvoter\nap-south\tvoter\n"} {
			if got := tab(t, t.TempDir(), network, "http://member", append(strings.Fields(line), "")...); got != want {
				t.Errorf("%s offers %q, want %q", line, got, want)
			}
		}
	})
}

// Silence, refusals and a wrong configuration offer nothing, say nothing, and take no longer than a Tab may. A member
// behind a silent endpoint is found.
func TestComplete_IsSilent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := hosts{"silent": hung, "ok": serveFiles(t, "ok"), "refusing": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(http.StatusUnauthorized)
			w.Write([]byte(`{"code":"unauthorized","detail":"no key"}`))
		}}
		for _, endpoint := range []string{"http://silent", "http://dead", "http://refusing", "localhost:9501"} {
			if got := tab(t, t.TempDir(), network, endpoint, "promote", ""); got != "" {
				t.Errorf("%s: offered %q", endpoint, got)
			}
		}
		if got := tab(t, "/proc/nowhere", network, "http://silent,http://ok", "promote", ""); !strings.Contains(got, "us-west") {
			t.Errorf("behind a silent endpoint: offered %q", got)
		}
	})
}

func TestComplete_Flags(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for line, want := range map[string]string{
			"status --output": "table\nwide\njson\nyaml\nname\n",
			"status --color":  "auto\nalways\nnever\n",
		} {
			if got := tab(t, t.TempDir(), nil, "", append(strings.Fields(line), "")...); got != want {
				t.Errorf("%s offers %q, want %q", line, got, want)
			}
		}
	})
}

func TestComplete_EverySinceAndUntil(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		walk(newTree(t), func(path []string, cmd *cobra.Command) {
			for _, flag := range []string{"since", "until"} {
				if cmd.Flags().Lookup(flag) == nil {
					continue
				}

				if tab(t, t.TempDir(), nil, "", slices.Concat(path, []string{"--" + flag, ""})...) == "" {
					t.Errorf("%s --%s has no completions", cmd.CommandPath(), flag)
				}
			}
		})
	})
}

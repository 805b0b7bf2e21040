package ctl_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const contextsFile = `
version: 1
current_context: stage
contexts:
  - {name: stage, endpoints: ["http://s:1"]}
  - {name: prod, endpoints: ["http://p:1", "http://p:2"], token_file: prod.key, protected: true}
`

// configured returns an environment with a file of contexts, and with variables as NAME=VALUE.
func configured(t *testing.T, text string, vars ...string) map[string]string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "tidalctl")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"config.yaml": text, "prod.key": "prod-key\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env := map[string]string{"XDG_CONFIG_HOME": filepath.Dir(dir)}
	for _, v := range vars {
		name, value, _ := strings.Cut(v, "=")
		env[name] = value
	}
	return env
}

// A key is sent only to the endpoints that it is set together with.
func TestContext_Precedence(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("own-key"), 0o600); err != nil {
		t.Fatal(err)
	}
	var got string
	act := func(f *ctl.Factory) error {
		endpoints, token, err := f.Target()
		got = strings.Join(append(endpoints, token), " ")
		return err
	}
	for _, tc := range []struct{ vars, args, want string }{
		{"", "", "http://s:1 "},
		{"TIDALCTL_TOKEN_FILE=" + key, "", "http://s:1 "},
		{"TIDALCTL_CONTEXT=prod", "", "http://p:1 http://p:2 prod-key"},
		{"TIDALCTL_CONTEXT=prod TIDALCTL_ENDPOINTS=http://e:1", "", "http://e:1 "},
		{"TIDALCTL_CONTEXT=prod", "--endpoint http://e:1", "http://e:1 "},
		{"TIDALCTL_CONTEXT=stage TIDALCTL_ENDPOINTS=http://e:1 TIDALCTL_TOKEN_FILE=" + key, "-c prod", "http://p:1 http://p:2 prod-key"},
		{"", "-c prod --endpoint http://p:3", "http://p:3 prod-key"},
	} {
		exit, _, errs := runVerb(t, ctl.ImpactRead, configured(t, contextsFile, strings.Fields(tc.vars)...), act, strings.Fields(tc.args)...)
		if exit != 0 || got != tc.want {
			t.Errorf("%s tidalctl %s: exit %d, %q, want %q; %s", tc.vars, tc.args, exit, got, tc.want, errs)
		}
	}
}

func TestContext_Errors(t *testing.T) {
	t.Parallel()
	act := func(f *ctl.Factory) error { _, err := f.Client(0); return err }
	for _, tc := range []struct {
		text, args string
		exit       int
		want       string
	}{
		{contextsFile, "-c prdo", 5, "prod"},
		{"", "-c prod", 5, "prod"},
		{"version: 2\nnew: 1", "", 78, "upgrade tidalctl"},
		{"contexts: [{name: prod, endpoints: [\"http://p:1\"], protcted: true}]", "-c prod", 78, "protcted"},
		{"contexts: [{name: prod}]", "-c prod", 78, "endpoints"},
		{"contexts: [{name: prod, endpoints: [\"http://p:1\"], token_file: none}]", "-c prod", 78, "context prod, token_file"},
		{"version: 2", "--endpoint http://e:1", 0, ""},
	} {
		exit, _, errs := runVerb(t, ctl.ImpactRead, configured(t, tc.text), act, strings.Fields(tc.args)...)
		if exit != tc.exit || !strings.Contains(errs, tc.want) {
			t.Errorf("%q with %s: exit %d, want %d; %s", tc.text, tc.args, exit, tc.exit, errs)
		}
	}
}

// A change to a protected cluster needs the context's name on the command line, whatever else confirms it.
func TestContext_Protected(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		vars, args, answer string
		yes                bool
		exit               int
	}{
		{vars: "TIDALCTL_CONTEXT=prod", yes: true, exit: 64},
		{vars: "TIDALCTL_CONTEXT=prod", answer: "prod\n", exit: 64},
		{args: "-c prod", yes: true},
		{args: "-c prod", answer: "prod\n"},
		{args: "-c prod", answer: "y\n", exit: 1},
		{args: "-c stage", answer: "y\n"},
		{yes: true},
	} {
		env := configured(t, contextsFile, strings.Fields(tc.vars)...)
		ask := func(f *ctl.Factory) error {
			f.IO.In, f.IO.InTTY, f.IO.ErrTTY = strings.NewReader(tc.answer), tc.answer != "", true
			return f.Confirm(t.Context(), tc.yes, "Do it?", ctl.Lines())
		}
		if exit, _, errs := runVerb(t, ctl.ImpactChange, env, ask, strings.Fields(tc.args)...); exit != tc.exit {
			t.Errorf("%+v: exit %d; %s", tc, exit, errs)
		}
	}
	streams, _, _ := iostreams.Test()
	env := configured(t, contextsFile, "TIDALCTL_CONTEXT=prod")
	f := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }}
	if _, refused := errors.AsType[*cmderr.UsageError](f.ConfirmName(t.Context(), "a", "a", ctl.Lines())); !refused {
		t.Error("--confirm alone changed a protected cluster")
	}
	// What runs for a drill was confirmed as a whole.
	if err := f.On([]string{"http://p:1"}, streams).ConfirmName(t.Context(), "a", "a", ctl.Lines()); err != nil {
		t.Errorf("a command of a drill: %v", err)
	}
}

// A context has its own key: the suggestion to set a variable would change nothing.
func TestContext_WrongKey(t *testing.T) {
	t.Parallel()
	refused := func(*ctl.Factory) error {
		return &client.ProblemError{Member: "a", Problem: api.NewProblem(api.CodeUnauthorized, "unknown key")}
	}
	for args, want := range map[string]string{"": "TIDALCTL_TOKEN_FILE=FILE", "-c prod": "the key comes from token_file in the context prod"} {
		env := map[string]string{}
		if args != "" {
			env = configured(t, contextsFile)
		}
		exit, _, errs := runVerb(t, ctl.ImpactRead, env, refused, strings.Fields(args)...)
		if exit != 4 || !strings.Contains(errs, want) || (args == "") != strings.Contains(errs, "TIDALCTL_TOKEN_FILE") {
			t.Errorf("%q: exit %d, %s", args, exit, errs)
		}
	}
}

func TestContext_AnEmptyVariableIsAUsageError(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		vars, args string
		exit       int
	}{
		{"TIDALCTL_CONTEXT=", "", 64},
		{"TIDALCTL_ENDPOINTS=", "", 64},
		{"TIDALCTL_ENDPOINTS=,", "", 64},
		{"TIDALCTL_ENDPOINTS= TIDALCTL_CONTEXT=stage", "", 64},
		{"TIDALCTL_ENDPOINTS=http://e:1 TIDALCTL_CONTEXT=", "", 0},
		{"TIDALCTL_ENDPOINTS= TIDALCTL_CONTEXT=", "-c stage", 0},
		{"TIDALCTL_ENDPOINTS= TIDALCTL_CONTEXT=", "--endpoint http://e:1", 0},
	} {
		env := configured(t, contextsFile, strings.Fields(tc.vars)...)
		exit, _, errs := runVerb(t, ctl.ImpactRead, env, func(*ctl.Factory) error { return nil }, strings.Fields(tc.args)...)
		if exit != tc.exit {
			t.Errorf("%s %s: exit %d, want %d: %s", tc.vars, tc.args, exit, tc.exit, errs)
		}
	}
}

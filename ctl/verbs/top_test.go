package verbs_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// One view, without a terminal: every member, and what can be lost.
func TestTop_Once(t *testing.T) {
	t.Parallel()
	for fixture, want := range map[string][]string{
		"ok":       {"OK  All is well. One member can fail.", "3 of 3 voters up · need 2 · can lose 1", "us-east", "us-west", "ap-south"},
		"degraded": {"DEGRADED  ap-south does not respond. One more failure stops writes.", "ap-south  voter   ✕ down", "eu-north", "next: "},
		"critical": {"CRITICAL  Writes have stopped.", "can lose 0"},
		"split":    {"DEGRADED", "can lose 0"},
		"unknown":  {"can lose ?"},
	} {
		exit, out, errs := run(t, []string{member(t, fixture)}, "top", "--once", "--color=always")
		if exit != 0 || errs != "" {
			t.Errorf("%s: exit %d, stderr %q", fixture, exit, errs)
		}
		for _, w := range want {
			if !strings.Contains(out, w) {
				t.Errorf("%s does not say %q:\n%s", fixture, w, out)
			}
		}
		if strings.Contains(out, "\x1b") {
			t.Errorf("%s: escapes in a plain frame: %q", fixture, out)
		}
	}
}

func TestTop_OnceInOtherFormats(t *testing.T) {
	t.Parallel()
	exit, out, _ := run(t, []string{member(t, "ok")}, "top", "--once", "-o", "json")
	if exit != 0 || !strings.Contains(out, `"schema": "tidalctl.status/v1"`) {
		t.Errorf("exit %d:\n%s", exit, out)
	}
}

func TestTop_Refuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	exists := filepath.Join(dir, "exists")
	if err := os.WriteFile(exists, []byte("evidence"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args []string
		exit int
		errs []string
	}{
		{[]string{"top"}, exitcode.Usage, []string{"needs a terminal", "tidalctl status --watch", "tidalctl top --once"}},
		{[]string{"top", "--interval", "10ms"}, exitcode.Usage, []string{"expected 250ms to 1m0s"}},
		{[]string{"top", "--theme", "pink"}, exitcode.Usage, []string{"expected auto, dark, light"}},
		{[]string{"top", "--speed", "2"}, exitcode.Usage, []string{"--speed needs --replay"}},
		{[]string{"top", "--once", "--replay", exists, "--record", "x"}, exitcode.Usage, []string{"cannot be combined"}},
		{[]string{"top", "--once", "--replay", exists, "--speed", "NaN"}, exitcode.Usage, []string{"--speed"}},
		{[]string{"top", "--once", "--replay", exists}, exitcode.Failed, []string{"line 1 of the recording"}},
		{[]string{"top", "--once", "--replay", filepath.Join(dir, "none")}, exitcode.NotFound, []string{"there is no recording"}},
		{[]string{"top", "--once", "--record", exists}, exitcode.Usage, []string{"the file exists"}},
		{[]string{"top", "--once"}, exitcode.Unreachable, []string{"refused"}},
	} {
		exit, out, errs := run(t, []string{dead(t)}, tc.args...)
		if exit != tc.exit || out != "" {
			t.Errorf("%v: exit %d, want %d; stdout %q", tc.args, exit, tc.exit, out)
		}
		for _, w := range tc.errs {
			if !strings.Contains(errs, w) {
				t.Errorf("%v does not say %q: %s", tc.args, w, errs)
			}
		}
	}
	if b, _ := os.ReadFile(exists); string(b) != "evidence" {
		t.Errorf("the file that exists was changed: %q", b)
	}
}

// A dumb terminal is refused, because it cannot be drawn on.
func TestTop_RefusesADumbTerminal(t *testing.T) {
	t.Parallel()
	io, _, errs := iostreams.Test()
	io.InTTY, io.OutTTY = true, true
	f := newFactory(t, io, []string{dead(t)})
	env := f.Env
	f.Env = func(name string) string {
		if name == "TERM" {
			return "dumb"
		}
		return env(name)
	}
	if exit := ctl.Run(t.Context(), f, verbs.All, []string{"top"}); exit != exitcode.Usage || !strings.Contains(errs.String(), "needs a terminal") {
		t.Errorf("exit %d, stderr %q", exit, errs)
	}
}

// What --record kept, --replay shows.
func TestTop_RecordsAndReplays(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "rec.ndjson")
	url := member(t, "degraded")
	exit, live, errs := run(t, []string{url}, "top", "--once", "--record", file)
	if exit != 0 {
		t.Fatalf("exit %d, stderr %q", exit, errs)
	}
	exit, replayed, errs := run(t, []string{dead(t)}, "top", "--once", "--replay", file)
	if exit != 0 || strings.ReplaceAll(replayed, " --endpoint "+url, "") != live { // the recording names its cluster
		t.Errorf("exit %d, stderr %q; replayed\n%s\nwas\n%s", exit, errs, replayed, live)
	}
}

// Every command that a screen suggests exists.
func TestTop_AdvisesCommandsThatExist(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	checked := map[string]bool{}
	for _, scene := range scenes.All() {
		var state viewmodel.State
		for _, x := range scene.Samples {
			state = state.Add(x)
			if next := viewmodel.Build(state, viewmodel.Choices{}, viewmodel.Setting{Now: x.At, Interval: time.Second}).Next; next.Command != "" {
				checked[next.Command] = true
			}
		}
	}
	if len(checked) < 5 {
		t.Errorf("only %d commands are advised: %v", len(checked), checked)
	}
	for command := range checked {
		args, ok := strings.CutPrefix(command, "tidalctl ")
		if !ok {
			t.Errorf("%q is no tidalctl command", command)
			continue
		}
		// A terminal asks for the confirmation.
		if exit, _, errs := run(t, []string{dead(t)}, append(strings.Fields(args), "--timeout", "300ms", "--endpoint", dead(t))...); exit == exitcode.Usage && !strings.Contains(errs, "confirmation_missing") {
			t.Errorf("%q is refused as wrong usage: %s", command, errs)
		}
	}
}

// panics is a network with a bug in it.
type panics struct{}

func (panics) RoundTrip(*http.Request) (*http.Response, error) { panic("a bug in a goroutine") }

// A panic far from the command is a bug like any other: a report, and exit 70.
func TestTop_ReportsAPanic(t *testing.T) {
	t.Parallel()
	io, _, errs := iostreams.Test()
	f := newFactory(t, io, []string{dead(t)})
	f.Transport = panics{}
	if exit := ctl.Run(t.Context(), f, verbs.All, []string{"top", "--once"}); exit != exitcode.Bug {
		t.Errorf("exit %d, want %d: %s", exit, exitcode.Bug, errs)
	}
	_, path, _ := strings.Cut(errs.String(), "report: ")
	path, _, _ = strings.Cut(path, "\n")
	report, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(report), "panics.RoundTrip") {
		t.Errorf("the report (%v) does not have the stack of the panic:\n%s", err, report)
	}
}

//go:build unix

package runs

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
)

func TestTidalctlArgs_LeavesShellSyntaxToTheShell(t *testing.T) {
	for line, want := range map[string]bool{
		"tidalctl faults kill a\n": true, "tidalctl wait --for=leader!=a": true, "tidalctl": false, "./tidalctl status": false,
		"tidalctl heal --all && true": false, "tidalctl status | grep ok": false, "tidalctl search 'a b'": false, "tidalctl faults kill $NAME": false,
		"tidalctl heal --all\ntidalctl status": false, "tidalctl drill run -- true": false,
	} {
		if _, plain := TidalctlArgs(line); plain != want {
			t.Errorf("%q is plain: %t, want %t", line, plain, want)
		}
	}
}

// A process that the load has started ends with it, although it ignores SIGTERM. It keeps a pipe open for as long as it runs.
func TestBeside_LeavesNoProcess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := shellIn("")
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- s.Beside(ctx, "(trap '' TERM; exec sleep 1000 >pipe 2>&1) & wait", dir) }()
	pipe, err := os.Open(filepath.Join(dir, "pipe"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = pipe.Close() }()
	stop()
	if err := <-ended; err == nil {
		t.Error("a load that was stopped ended without an error")
	}
	if _, err := io.ReadAll(pipe); err != nil {
		t.Error(err)
	}
}

func shellIn(dir string) Shell {
	streams, _, _ := iostreams.Test()
	return Shell{Dir: dir, Factory: kit.NewFactory(&ctl.Factory{IO: streams, Env: func(name string) string {
		return map[string]string{contexts.EnvEndpoints: "http://member.invalid"}[name]
	}}, nil)}
}

// 7 is tidalctl's code for a cluster that was not reached, and curl's for an application that is down.
func TestRun_OnlyTidalctlHasItsExitCodes(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		dir, line string
		want      runbooks.Verdict
	}{
		{t.TempDir(), "exit 7", runbooks.Fail},
		{t.TempDir(), "exit 3", runbooks.Fail},
		{t.TempDir(), "./absent.sh", runbooks.Inconclusive},
		{"", "exit 7", runbooks.Inconclusive}, // The script of "drill run --" passes on the codes of tidalctl.
	} {
		err := shellIn(tc.dir).Run(t.Context(), tc.line)
		if failed, ok := errors.AsType[*runbooks.CommandError](err); !ok || runbooks.Judge(failed.Exit) != tc.want {
			t.Errorf("%q in %q: %v, want the verdict %s", tc.line, tc.dir, err, tc.want)
		}
	}
}

// The process keeps a pipe open for as long as it runs, and responds on it after its step has ended.
func TestRun_ABackgroundProcessLastsAsLongAsTheLocalCluster(t *testing.T) {
	t.Parallel()
	s := shellIn(t.TempDir())
	s.Leftovers = new(Leftovers)
	for _, name := range []string{"in", "out"} {
		if err := syscall.Mkfifo(filepath.Join(s.Dir, name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Run(t.Context(), "(exec >out; cat in; exec sleep 1000) >/dev/null 2>&1 &"); err != nil {
		t.Fatal(err)
	}
	out, err := os.Open(filepath.Join(s.Dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = out.Close() }()
	if err := os.WriteFile(filepath.Join(s.Dir, "in"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	s.Leftovers.Kill()
	if _, err := io.ReadAll(out); err != nil {
		t.Error(err)
	}
}

// A process that survives its step could cause a fault after the undo commands. In a terminal, it has no process group of its own.
func TestRun_AStoppedStepLeavesNoProcess(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ps"); err != nil {
		t.Skip("the test needs ps")
	}
	for _, terminal := range []bool{false, true} {
		s := shellIn(t.TempDir())
		s.Factory.IO.InTTY = terminal
		if err := syscall.Mkfifo(filepath.Join(s.Dir, "pipe"), 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- s.Run(ctx, "(trap '' TERM; exec sleep 1000 >pipe 2>&1) & wait") }()
		pipe, err := os.Open(filepath.Join(s.Dir, "pipe"))
		stop()
		if err != nil || <-ended == nil {
			t.Fatalf("the step was not stopped: %v", err)
		}

		_, err = io.ReadAll(pipe)
		if err := errors.Join(err, pipe.Close()); err != nil {
			t.Error(err)
		}
	}
}

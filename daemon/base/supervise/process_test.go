//go:build unix

package supervise

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// startScript runs setup in a shell, which then waits until it is stopped. It returns once setup has finished.
func startScript(t *testing.T, setup string) *Process {
	t.Helper()
	ready, notify, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	input, held, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(ready.Close(), input.Close(), held.Close()) })

	script := setup + "; exec 3>&-; read -r line <&4"
	p, err := Start(Command{Exe: "/bin/sh", Args: []string{"-c", script}, Files: []*os.File{notify, input}, Log: filepath.Join(t.TempDir(), "log")})
	if err := errors.Join(err, notify.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(ready); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestStop_TerminatesTheProcess(t *testing.T) {
	t.Parallel()
	p := startScript(t, "true")
	if err := p.Stop(t.Context()); err != nil || p.State().String() != "signal: terminated" {
		t.Errorf("the process ended with %q, and Stop returned %v", p.State(), err)
	}
}

func TestStop_KillsAProcessThatIgnoresSIGTERM(t *testing.T) {
	t.Parallel()
	p := startScript(t, "trap '' TERM")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	if err := p.Stop(ctx); !errors.Is(err, context.Canceled) || p.State().String() != "signal: killed" {
		t.Errorf("the process ended with %q, and Stop returned %v", p.State(), err)
	}
}

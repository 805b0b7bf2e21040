//go:build (full || soak) && unix

package process

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, cmd *exec.Cmd) *Process {
	t.Helper()
	p, err := Start(cmd)
	must(t, err)
	t.Cleanup(func() { p.End(syscall.SIGKILL) })
	return p
}

// pipe returns a file for the output of processes, and a function that waits for the next line of that output.
func pipe(t *testing.T) (output *os.File, nextLine func() string) {
	t.Helper()
	reader, writer, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() {
		must(t, writer.Close())
		must(t, reader.Close())
	})

	lines := bufio.NewReader(reader)
	return writer, func() string {
		line, err := lines.ReadString('\n')
		must(t, err)
		return strings.TrimSpace(line)
	}
}

func TestStart_ReportsAMissingProgram(t *testing.T) {
	p, err := Start(exec.Command(filepath.Join(t.TempDir(), "missing")))
	if err == nil {
		t.Fatal("a missing program has started")
	}
	p.End(syscall.SIGKILL) // A cleanup may end a process that has never started.
}

func TestProcess_ReportsItsExitAfterAllItsOutput(t *testing.T) {
	var output strings.Builder
	cmd := exec.Command("sh", "-c", "printf $$; exit 78")
	cmd.Stdout = &output
	p := start(t, cmd)

	<-p.Ended()
	if code, ended := p.Exited(); code != 78 || !ended {
		t.Errorf("Exited returned %d and %t, want 78 and true", code, ended)
	}
	if want := strconv.Itoa(p.PID()); output.String() != want {
		t.Errorf("the process printed %q, want its id %s", &output, want)
	}
	if p.Signal(syscall.SIGTERM) == nil {
		t.Error("a process that has ended has accepted a signal")
	}
}

func TestEnd_WaitsForTheExit(t *testing.T) {
	p := start(t, exec.Command("sleep", "3600"))
	if _, ended := p.Exited(); ended {
		t.Fatal("the process has ended without a signal")
	}

	p.End(syscall.SIGTERM)
	if code, ended := p.Exited(); code != -1 || !ended {
		t.Errorf("Exited returned %d and %t, want -1 and true", code, ended)
	}
}

// Opening a named pipe blocks until its other end is opened, so neither process can exit before both have received the signal.
func TestEndAll_SignalsAllBeforeItWaits(t *testing.T) {
	dir := t.TempDir()
	must(t, syscall.Mkfifo(filepath.Join(dir, "meeting"), 0o600))
	output, nextLine := pipe(t)

	var processes []*Process
	for _, open := range []string{"< meeting", "> meeting"} {
		cmd := exec.Command("sh", "-c", "trap 'true "+open+"; exit 3' TERM; echo ready; while true; do sleep 0.01; done")
		cmd.Dir = dir
		cmd.Stdout = output
		processes = append(processes, start(t, cmd))
		nextLine()
	}

	EndAll(syscall.SIGTERM, processes...)
	for i, p := range processes {
		if code, ended := p.Exited(); code != 3 || !ended {
			t.Errorf("Exited of process %d returned %d and %t, want 3 and true", i, code, ended)
		}
	}
}

//go:build (full || soak) && unix

package process

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// script returns a service that runs a shell script in a directory of its own, which has the file "pid".
func script(t *testing.T, text string, output *os.File) Service {
	dir := t.TempDir()
	return Service{
		PIDFile: filepath.Join(dir, "pid"),
		Command: func(ctx context.Context) *exec.Cmd {
			cmd := exec.CommandContext(ctx, "sh", "-c", text)
			cmd.Dir = dir
			cmd.Stdout = output
			return cmd
		},
	}
}

func TestSupervise_RestartsUntilAnExitWithAnError(t *testing.T) {
	output, nextLine := pipe(t)
	service := script(t, `echo "$$ $(cat pid; echo .)"; test ! -e second || exit 7; touch second`, output)
	failed := make(chan error, 1)
	service.Failed = func(err error) { failed <- err }
	t.Cleanup(Supervise(t.Context(), service))

	for range 2 {
		if own, stored, _ := strings.Cut(nextLine(), " "); stored != own+"." {
			t.Errorf("process %s has found %q in its file", own, stored)
		}
	}

	err := <-failed
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 7 {
		t.Errorf("the service has failed with %v, want exit code 7", err)
	}
}

func TestSupervise_AKillIsNoFailure(t *testing.T) {
	output, nextLine := pipe(t)
	service := script(t, `echo $$; exec sleep 3600`, output)
	service.Failed = func(err error) { t.Errorf("the service has failed: %v", err) }
	kill := Supervise(t.Context(), service)
	t.Cleanup(kill)

	pid, err := strconv.Atoi(nextLine())
	must(t, err)

	kill()
	if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("looking for the process after the kill returned %v, want that it does not exist", err)
	}
}

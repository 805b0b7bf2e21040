//go:build soak

package cluster

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/runbooks"
)

// runDrillIn runs `drill run --local` with dir as its working directory, and returns its exit code.
func runDrillIn(t *testing.T, dir string, args ...string) int {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Ctl(t), append([]string{"drill", "run", "--local"}, args...)...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+filepath.Dir(Binary(t))+":"+os.Getenv("PATH"), "TMPDIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode()
}

// This seed keeps a member without a majority for longer than a read waits for one, while the others accept writes.
func TestSoak_DrillRandomIsLinearizable(t *testing.T) {
	dir := t.TempDir()
	if exit := runDrillIn(t, dir, "random", "--seed", "4", "--for", "15s"); exit != exitcode.OK {
		t.Fatalf("the drill ended with %d", exit)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("a drill that has passed left %v, %v", left, err)
	}
}

// The file of a drill that has failed fails in the same way, and has the same check.
func TestSoak_DrawnDrillRunsAgainFromItsFile(t *testing.T) {
	dir := t.TempDir()
	first := runDrillIn(t, dir, "random", "--seed", "1", "--for", "1s", "--max-pause", "1ms")
	again := runDrillIn(t, dir, "random-1.yaml", "--report", "out")
	if first != exitcode.DrillFailed || again != exitcode.DrillFailed {
		t.Errorf("the drill ended with %d, and its file with %d", first, again)
	}
	for _, name := range []string{"random-1.xml", "random-1.md", "random-1.html"} {
		text, err := os.ReadFile(filepath.Join(dir, "out", name))
		for _, want := range []string{runbooks.StepLinearizable, "above the limit of 1ms"} {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s does not say %q: %v", name, want, err)
			}
		}
	}
}

//go:build soak

package cluster

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// drillCommand prepares tidalctl in dir, which is also its directory for temporary files.
func drillCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Ctl(t), args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(Binary(t))+":"+filepath.Dir(Ctl(t))+":"+os.Getenv("PATH"), "TMPDIR="+dir, "XDG_STATE_HOME="+dir)
	return cmd
}

// runDrillFile runs a drill on a local cluster, and demands an exit code and parts of the output.
func runDrillFile(t *testing.T, dir, text string, exit int, wants []string, flags ...string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, "mine.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := drillCommand(t, dir, append([]string{"drill", "run", "mine.yaml", "--local"}, flags...)...)
	out, _ := cmd.CombinedOutput()
	if t.Logf("%s", out); cmd.ProcessState.ExitCode() != exit {
		t.Errorf("the drill ended with %s, want %d", cmd.ProcessState, exit)
	}
	for _, want := range wants {
		if !strings.Contains(string(out), want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "tidal-*")); len(left) > 0 {
		t.Errorf("the drill has left %q", left)
	}
}

func TestSoak_DrillFilePassesAndFailsWithALowerLimit(t *testing.T) {
	const file = `
limits: {pause: LIMIT}
steps:
  - run: tidalctl faults pause {leader}
    until: ["leader!={leader}"]
    writes: 20
`
	runDrillFile(t, t.TempDir(), strings.Replace(file, "LIMIT", "1m", 1), 0, []string{"ok    limit: the longest pause"})
	// A paused leader's port stays open, so its followers wait for the election timeout.
	runDrillFile(t, t.TempDir(), strings.Replace(file, "LIMIT", "50ms", 1), 20, []string{"FAIL  limit: the longest pause", " 0 lost"})
}

func TestSoak_DrillFileOfTheWorkflow(t *testing.T) {
	const path = "drills/leader-dies.yaml"
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("the drill needs curl")
	}
	workflow, err := os.ReadFile("../../deploy/github/drills.yaml")
	if err != nil || !strings.Contains(string(workflow), "tidalctl drill run "+path+" --local") {
		t.Fatalf("the workflow does not run %s: %v", path, err)
	}
	text, err := os.ReadFile("../../deploy/github/" + path)
	if err != nil {
		t.Fatal(err)
	}
	runDrillFile(t, t.TempDir(), string(text), 0, []string{"ok    probe: ", "ok    the load runs to the end"})
}

// The commands of a script reach the members, and the cluster has the shape and the data that the file asks for.
func TestSoak_DrillFileWithABackupAndLocalFaults(t *testing.T) {
	c := Start(t, Binary(t), Options{})
	c.item("saved")
	dir := t.TempDir()
	if out, err := drillCommand(t, dir, "--endpoint", c.Members[0].HTTP, "backup", "save", "store").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.Stop()
	runDrillFile(t, dir, `
local: {members: 5, non_voters: 1, backup: store}
limits: {pause: none}
steps:
  - run: tidalctl items show saved
  - run: |
      tidalctl faults pause {leader}
      tidalctl faults kill {follower4}
    until: ["leader!={leader}"]
  - run: tidalctl faults resume --all && tidalctl faults start --all | grep -x 'started {follower4}'
    until: [healthy]
  - run: tidalctl faults empty {non-voter}
    until: [healthy, "member={non-voter}:non-voter"]
  - run: tidalctl faults kill nowhere; test $? = 5
  - run: tidalctl faults kill --all
`, 0, []string{"5 of 5 voters up", " 0 lost"})
}

func TestSoak_DrillOfACommandFailsAfterAnOutage(t *testing.T) {
	cmd := drillCommand(t, t.TempDir(), "drill", "run", "--local", "--", "tidalctl", "faults", "pause", "us-east", "us-west")
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 20 || !strings.Contains(string(out), "above the limit of 10s") {
		t.Errorf("%s: %s", cmd.ProcessState, out)
	}
}

// The load has a pipe open, which ends when its last process does.
func TestSoak_DrillEndsItsLoad(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		dir := t.TempDir()
		if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := drillCommand(t, os.TempDir(), "drill", "leader-loss", "--local", "--hold", "1h", "--load", "sleep 1000 >'"+dir+"/pipe' & wait")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		pipe, err := os.Open(filepath.Join(dir, "pipe"))
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		_, err = io.ReadAll(pipe)
		_, _ = pipe.Close(), cmd.Wait()
		if err != nil || signal == syscall.SIGINT && cmd.ProcessState.ExitCode() != 22 {
			t.Errorf("after %s: %s, %v", signal, cmd.ProcessState, err)
		}
	}
}

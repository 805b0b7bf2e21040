//go:build soak

package cluster

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestSoak_DrillFailsAnApplicationThatKnowsOneMember(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("the probe needs curl")
	}

	const probe = `curl -fsS -m 2 {follower.url}/items -d '{"id":"cart"}'`
	for _, name := range []string{"minority-cut", "rolling-restart"} {
		cmd := drillCommand(t, t.TempDir(), "drill", "run", name, "--local", "--probe", probe, "--probe-may-fail-for", "5s")
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != 20 || !strings.Contains(string(out), "FAIL  probe: curl") {
			t.Errorf("%s ended with %s: %s", name, cmd.ProcessState, out)
		}
	}
}

func TestSoak_DrillIsInconclusiveIfItsFaultExpiresTooSoon(t *testing.T) {
	runDrillFile(t, t.TempDir(), `
probes: [{run: "true", may_fail_for: 3s}]
steps:
  - {run: "tidalctl partition --isolate {follower} --for 1s --confirm={follower}", hold: 5s}
`, 21, []string{"lasted 1s, and the probe can only fail after 4s; give that step --for 7s"})
}

func TestSoak_DrillIsInconclusiveIfItStandsStill(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "calm.yaml"), []byte("limits: {pause: 3s}\nsteps: [{run: touch begun, hold: 1m}]"), 0o600); err != nil {
		t.Fatal(err)
	}

	var out bytes.Buffer
	cmd := drillCommand(t, dir, "drill", "run", "calm.yaml", "--local")
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for range 600 {
		if _, err := os.Stat(filepath.Join(dir, "begun")); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}

	for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
		if err := cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)
	}
	_ = cmd.Wait() // The exit code tells.
	if cmd.ProcessState.ExitCode() != 21 || !strings.Contains(out.String(), "this machine stalled for") {
		t.Errorf("the drill ended with %s: %s", cmd.ProcessState, &out)
	}
}

//go:build soak

package cluster

import (
	"os/exec"
	"strings"
	"testing"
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

func TestSoak_DrillProlongsAFaultThatWouldEndTooSoon(t *testing.T) {
	runDrillFile(t, t.TempDir(), `
probes: [{run: "true", may_fail_for: 1s}]
steps:
  - {run: "tidalctl partition --isolate {follower} --for 1s --confirm={follower}", until: [healthy]}
  - {run: "tidalctl faults restart {leader} {follower2}", until: [healthy]}
`, 0, []string{"ok    probe: true"})
}

// The step freezes the drill that runs it.
func TestSoak_DrillIsInconclusiveIfItStandsStill(t *testing.T) {
	runDrillFile(t, t.TempDir(), `
limits: {pause: 3s}
steps:
  - {run: "kill -STOP $PPID; sleep 4; kill -CONT $PPID", hold: 1m}
`, 21, []string{"this machine stalled for"})
}

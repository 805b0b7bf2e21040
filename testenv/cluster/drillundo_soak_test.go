//go:build soak

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The second step sends the signal to its own drill, and must not go on afterwards. Its undo command repeats an interruption.
func TestSoak_DrillIsUndoneAfterASignal(t *testing.T) {
	const file = `
limits: {pause: none}
steps:
  - {run: "true", undo: printf 1 >>undone}
  - run: kill -SIGNAL $PPID; until test -e undone; do sleep 0.01; done; printf late >>undone
    undo: test SIGNAL = KILL || kill -TERM $PPID; printf 2 >>undone
  - {run: "true", undo: printf 3 >>undone}
`
	c := Start(t, Binary(t), Options{})
	for _, signal := range []string{"INT", "TERM", "KILL"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "mine.yaml"), []byte(strings.ReplaceAll(file, "SIGNAL", signal)), 0o600); err != nil {
			t.Fatal(err)
		}
		drill := func(member int, line string, exit int, want, undone string) {
			t.Helper()
			cmd := drillCommand(t, dir, strings.Fields("--endpoint "+c.Members[member].HTTP+" drill "+line)...)
			out, _ := cmd.CombinedOutput()
			got, _ := os.ReadFile(filepath.Join(dir, "undone"))
			if cmd.ProcessState.ExitCode() != exit || !strings.Contains(string(out), want) || string(got) != undone {
				t.Fatalf("%s, %s: %s with %q undone, want %d with %q and the text %q:\n%s", signal, line, cmd.ProcessState, got, exit, undone, want, out)
			}
		}

		if signal == "KILL" {
			drill(0, "run mine.yaml --yes", -1, "warning: the majority may be lost", "")
			drill(1, "undo --dry-run", 0, "printf 2", "")
			drill(1, "run -- true", 64, "the drill mine, started at", "")
			drill(1, "run --yes --max-pause none -- true", 21, `ok    undo "true"`, "21")
		} else {
			drill(0, "run mine.yaml --yes", 22, "the cluster is as it was found", "21")
		}
		drill(0, "undo", 0, "there is nothing to undo", "21")
	}
}

func TestSoak_DrillKeepsEvidence(t *testing.T) {
	dir := t.TempDir()
	runDrillFile(t, dir, `
load: printf '\033[31msold\033[0m out'; touch up; sleep 1000
probes: [{run: test -e up, timeout: 1m}]
limits: {pause: none}
steps:
  - {run: rm up, undo: touch up, hold: 1h}
`, 20, []string{"FAIL  probe", "top --replay"}, "--report", "out")

	for name, want := range map[string]string{"load.log": "sold out", "member-us-west.log": "us-west", "replay.ndjson": "us-west"} {
		if got, err := os.ReadFile(filepath.Join(dir, "out", "mine.evidence", name)); !strings.Contains(string(got), want) {
			t.Errorf("%s lacks %q: %v", name, want, err)
		}
	}
}

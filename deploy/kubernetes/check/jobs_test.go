package check

import (
	"os"
	"strings"
	"testing"
)

// Helm has no flag that sets its own version, so the test writes each version into a copy of the chart.
func TestChart_KeepsTheTestPodUntilHelmHasReadItsLog(t *testing.T) {
	const template = "templates/tests/write-and-read.yaml"
	for version, wantDeleted := range map[string]bool{"v3.19.0": false, "v4.0.5": false, "v4.1.0": true, "v4.2.0+vendor": true} {
		copied := t.TempDir()
		if err := os.CopyFS(copied, os.DirFS(chart)); err != nil {
			t.Fatal(err)
		}
		file := copied + "/" + template
		write(t, file, strings.ReplaceAll(read(t, file), ".Capabilities.HelmVersion.Version", `"`+version+`"`))

		out, err := offline(t, "template", "tidal", copied, withHooks, "--show-only="+template)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if isDeleted := strings.Contains(out, "hook-succeeded"); isDeleted != wantDeleted {
			t.Errorf("Helm %s deletes the pod of a passing test: %t, want %t", version, isDeleted, wantDeleted)
		}
	}
}

package check

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Without a period, the job must run as it always has, also in an image whose tidalctl lacks the flag.
func TestChart_AnnouncesThePeriodOfBackupsOnRequest(t *testing.T) {
	period := regexp.MustCompile(`backup, save, .*--every=(\w+)`)
	for every, want := range map[string]string{
		"":     "",
		"null": "", // as after helm upgrade --reuse-values
		"7d":   "7d",
		"36h":  "36h",
	} {
		got := ""
		if found := period.FindStringSubmatch(render(t, "tidal", "--set="+options["cron"]+",backup.cron.every="+every)); found != nil {
			got = found[1]
		}
		if got != want {
			t.Errorf("with every=%s, the job announces %q, want %q", every, got, want)
		}
	}
}

// tidalctl would refuse such a period, and the job would never save a backup.
func TestChart_RefusesAWrongPeriodOfBackups(t *testing.T) {
	for every, want := range map[string]string{"weekly": "/backup/cron/every", "0h": "/backup/cron/every", "367d": "at most 366d", "8785h": "at most 366d"} {
		out, err := offline(t, "template", "tidal", chart, "--set="+options["cron"]+",backup.cron.every="+every)
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("every=%s: %v, want an error with %q", every, err, want)
		}
	}
}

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

		out, err := offline(t, "template", "tidal", copied, "--show-only="+template)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if isDeleted := strings.Contains(out, "hook-succeeded"); isDeleted != wantDeleted {
			t.Errorf("Helm %s deletes the pod of a passing test: %t, want %t", version, isDeleted, wantDeleted)
		}
	}
}

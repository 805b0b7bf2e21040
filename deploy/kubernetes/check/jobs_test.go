package check

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// A period that is too short would make doctor fail between two backups, so the chart announces only a period that it can be sure of.
func TestChart_AnnouncesThePeriodOfBackups(t *testing.T) {
	period := regexp.MustCompile(`backup, save, .*--every=(\w+)`)
	for _, c := range []struct{ schedule, every, tag, want string }{
		{schedule: "0 2 * * *", want: "24h"},
		{schedule: "0 2 * * *", every: "null", want: "24h"}, // as after helm upgrade --reuse-values
		{schedule: "30 */6  ? * *", want: "24h"},
		{schedule: "@daily", want: "24h"},
		{schedule: "@hourly", want: "24h"},
		{schedule: "0 2 * * 1-5"},
		{schedule: "0 2 */2 * *"},
		{schedule: "0 2 * 6 *"},
		{schedule: "@weekly"},
		{schedule: "0 2 * * *", tag: "0.5.0"},
		{schedule: "0 2 * * *", tag: "0.6.0", want: "24h"},
		{schedule: "@weekly", every: "7d", want: "7d"},
		{schedule: "0 2 * * *", every: "36h", want: "36h"},
	} {
		settings := options["cron"] + ",backup.cron.schedule=" + c.schedule + ",backup.cron.every=" + c.every + ",image.tag=" + c.tag
		got := ""
		if found := period.FindStringSubmatch(render(t, "tidal", "--set="+settings)); found != nil {
			got = found[1]
		}
		if got != c.want {
			t.Errorf("with %s, the job announces %q, want %q", settings, got, c.want)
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

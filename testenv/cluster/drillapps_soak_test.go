//go:build soak

package cluster

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

var drillRuns = flag.Int("drill-runs", 1, "how often TestSoak_DrillJudgesApplications runs each drill with each application")

var failedProbe = regexp.MustCompile(`FAIL  probe: .*without-failover`)

// The runs mostly wait, so -parallel can be higher than the number of processors.
func TestSoak_DrillJudgesApplications(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("the applications need curl")
	}

	absolute := func(path string) string {
		full, err := filepath.Abs(path)
		if err != nil {
			t.Fatal(err)
		}
		return full
	}
	good := "'" + absolute("testdata/applications/with-failover.sh") + "'"
	bad := "'" + absolute("testdata/applications/without-failover.sh") + "'"

	for name, drill := range map[string][]string{
		"guide":    {"minority-cut"},
		"workflow": {absolute("../../deploy/github/drills/leader-dies.yaml"), "--probe-may-fail-for", "5s"},
	} {
		for run := range *drillRuns {
			t.Run(fmt.Sprintf("%s/with-failover/%d", name, run), func(t *testing.T) {
				t.Parallel()
				if exit, out := drillWithProbe(t, drill, good); exit != exitcode.OK {
					t.Errorf("the drill ended with %d:\n%s", exit, out)
				}
			})

			// The third member is never the first victim of minority-cut, so even a single run needs the further rounds.
			member := 3 - run%3
			t.Run(fmt.Sprintf("%s/without-failover/%d", name, run), func(t *testing.T) {
				t.Parallel()
				exit, out := drillWithProbe(t, drill, fmt.Sprint(bad, " ", member))
				if exit != exitcode.DrillFailed || !failedProbe.Match(out) {
					t.Errorf("with only member %d, the drill ended with %d:\n%s", member, exit, out)
				}
			})
		}
	}
}

func drillWithProbe(t *testing.T, drill []string, probe string) (exit int, out []byte) {
	t.Helper()
	cmd := drillCommand(t, t.TempDir(), append([]string{"drill", "run", "--local", "--probe", probe}, drill...)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out
}

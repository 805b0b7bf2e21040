//go:build (full || soak) && linux

package netns

import (
	"flag"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var word = flag.String("word", "", "a flag that a test passes to its second run")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRerun_IsolatesOneSubtest(t *testing.T) {
	t.Run("a name (with signs)", func(t *testing.T) {
		if !Inside() {
			Require(t, "")
			t.Setenv("LEFT_OUT", "yes")
			must(t, flag.Set("word", "passed"))
			Rerun(t, []string{"PATH=" + os.Getenv("PATH"), "GIVEN=yes"}, "word")
			return
		}

		if *word != "passed" || os.Getenv("GIVEN") != "yes" || os.Getenv("LEFT_OUT") != "" {
			t.Errorf("the second run has the flag %q and the environment %q", *word, os.Environ())
		}
		if parent := os.Getppid(); parent != 1 {
			t.Errorf("the parent of the second run is process %d, want 1", parent)
		}

		devices, err := net.Interfaces()
		must(t, err)
		for _, device := range devices {
			if device.Flags&net.FlagUp != 0 {
				t.Errorf("the new network has the active device %s", device.Name)
			}
		}
	})

	t.Run("a name (with signs) and more", func(t *testing.T) {
		if Inside() {
			t.Error("the second run includes another subtest")
		}
	})
}

// The test starts itself as a child, because it expects a test to fail.
func TestRerun_FailsUnlessTheSecondRunPasses(t *testing.T) {
	const envOutcome = "OUTCOME_OF_THE_SECOND_RUN"
	if outcome := os.Getenv(envOutcome); outcome != "" {
		switch {
		case !Inside():
			Rerun(t, os.Environ())
		case outcome == "SKIP":
			t.SkipNow()
		default:
			t.FailNow()
		}
		return
	}

	Require(t, "")
	for _, outcome := range []string{"SKIP", "FAIL"} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), envOutcome+"="+outcome)
		out, err := child.CombinedOutput()

		_, secondRun, _ := strings.Cut(string(out), "in the namespaces:")
		if err == nil || !strings.Contains(secondRun, "--- "+outcome) {
			t.Errorf("after %s in the second run, the first one has ended with %v:\n%s", outcome, err, out)
		}
	}
}

// skipRecorder is a test that records a skip, and continues.
type skipRecorder struct {
	testing.TB
	skipped bool
}

func (r *skipRecorder) Skipf(string, ...any) { r.skipped = true }

func TestRequire_SkipsIfTheProbeFails(t *testing.T) {
	Require(t, "")
	for probe, want := range map[string]bool{"ip link show port": false, "false; true": true} {
		test := &skipRecorder{TB: t}
		Require(test, probe)
		if test.skipped != want {
			t.Errorf("with the probe %q, skipped is %t, want %t", probe, test.skipped, want)
		}
	}
}

// Package netns gives a test a private network, with one network namespace per simulated machine.
//
// The test re-executes itself in new network, mount and PID namespaces. It can then use fixed addresses
// without clashing with other tests, it cannot reach the real network, and its processes and mounts are
// cleaned up however it exits:
//
//	if !netns.Inside() {
//		netns.Require(t, "")
//		netns.Rerun(t, os.Environ())
//		return
//	}
//	bridge := netns.NewBridge(t)
//	bridge.Add("db1", 2) // db1 is at netns.Address(2). Run programs on it with netns.Launcher("db1").
//
// It requires Linux, root, util-linux and iproute2.
package netns

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// envInside is the environment variable that marks the re-executed test.
const envInside = "TIDAL_TEST_IN_NAMESPACES"

// Inside reports whether the test has been re-executed inside the namespaces. Anything that needs the real
// machine must happen in the outer run.
func Inside() bool { return os.Getenv(envInside) != "" }

// Command returns a command that runs as PID 1 in new network, mount and PID namespaces.
func Command(ctx context.Context, args ...string) *exec.Cmd {
	flags := []string{"--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"}
	return exec.CommandContext(ctx, "unshare", slices.Concat(flags, args)...)
}

// Require skips the test, giving the reason, unless this machine can create namespaces and a bridge. probe is
// an optional shell script that checks further prerequisites. It runs in an empty directory, in namespaces
// with an interface called port.
func Require(t testing.TB, probe string) {
	t.Helper()
	const devices = "ip link add lab type bridge; ip link add port type veth peer name eth0\n"

	cmd := Command(t.Context(), "sh", "-ec", devices+probe)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Skipf("the test needs Linux, root and tools for network namespaces: %v %s", err, out)
	}
}

// Rerun re-executes the test or subtest t in new namespaces, and fails t unless it passes there. A skip
// counts as a failure, so check prerequisites first. env is the inner run's entire environment. It inherits
// this run's timeout and the values of the named flags.
func Rerun(t *testing.T, env []string, flags ...string) {
	t.Helper()
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"

	// The shell stays as process 1, and reaps orphans.
	inner := Command(t.Context(), "sh", "-c", `"$@"; exit $?`, "init", os.Args[0], "-test.v", "-test.run", only)
	for _, name := range slices.Concat([]string{"test.timeout"}, flags) {
		inner.Args = append(inner.Args, "-"+name+"="+flag.Lookup(name).Value.String())
	}
	inner.Env = slices.Concat(env, []string{envInside + "=1"})

	out, err := inner.CombinedOutput()
	t.Logf("in the namespaces:\n%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("the test has not passed in the namespaces: %v", err)
	}
}

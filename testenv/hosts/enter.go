package hosts

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/netns"
)

// These variables are set only inside the namespaces.
const (
	envLab    = "LAB" // a directory that is removed after the test
	envTree   = "LAB_TREE"
	envCgroup = "LAB_CGROUP"
)

// Inside reports whether the test has been re-executed inside the namespaces. Anything that needs the real
// machine must happen in the outer run.
func Inside() bool { return netns.Inside() }

// Require skips the test, giving the reason, if this machine cannot run a lab.
func Require(t *testing.T) {
	t.Helper()
	if !testenv.Soak {
		t.Skip("the hosts need -tags soak")
	}
	testenv.NeedsLinux(t, "namespaces")
	if Inside() {
		return
	}
	if os.Geteuid() != 0 {
		t.Skip("the hosts need root")
	}

	netns.Require(t, "mkdir lower upper work root; mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay root")

	probe := exec.CommandContext(t.Context(), "mount", "--no-mtab", "-t", "proc", "proc", "/proc")
	probe.SysProcAttr = isolation(openCgroup(t, newCgroup(t)))
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("the hosts need namespaces of all kinds: %v %s", err, out)
	}
	systemTree(t)
}

// runInside re-executes the test in new namespaces, so that the hosts are torn down however the test exits.
func runInside(t *testing.T, deb string) {
	t.Helper()

	// Lab tests spend most of their time waiting, for example for members to reload their files.
	t.Parallel()

	if deb == "" {
		deb = debianPackage(t)
	}
	netns.Rerun(t, []string{
		envLab + "=" + labDir(t),
		envTree + "=" + systemTree(t),
		envCgroup + "=" + newCgroup(t),
		envPackage + "=" + deb,
		"PATH=" + os.Getenv("PATH"),
		"TMPDIR=" + t.TempDir(),
		"TIDAL_TEST_BUDGET=" + testenv.Budget().String(),
	})
}

// labDir is like t.TempDir, but the directory is accessible to the hosts' root user.
func labDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.Chmod(filepath.Dir(dir), 0o755))
	return dir
}

// newCgroup creates a child of this process's cgroup, and removes it after the test.
func newCgroup(t *testing.T) string {
	t.Helper()
	dir, err := ownCgroup()
	if err == nil {
		dir, err = os.MkdirTemp(dir, "tidal-hosts-")
	}
	if err != nil {
		t.Skipf("the hosts need a cgroup of their own: %v", err)
	}

	t.Cleanup(func() {
		// The kernel takes a moment to kill the hosts' processes.
		must(t, testenv.Poll(testenv.Budget(), pollEvery, func() error { return removeCgroup(dir) }))
	})
	return dir
}

func openCgroup(t *testing.T, dir string) *os.File {
	t.Helper()
	cgroup, err := os.Open(dir)
	must(t, err)
	t.Cleanup(func() { must(t, cgroup.Close()) })
	return cgroup
}

// removeCgroup removes a cgroup and its descendants. os.RemoveAll is no use here, because a cgroup's control
// files cannot be unlinked.
func removeCgroup(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		if err := removeCgroup(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return os.Remove(dir)
}

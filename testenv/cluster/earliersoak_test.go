//go:build soak

package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// earlier is the last commit before the engine was divided into packages. What it wrote can be read forever.
const earlier = "797fcf1d055b3df1defe953fd3a668b547b77b77"

// binaryOf builds tidald as it was at a commit.
func binaryOf(t testing.TB, commit string) string {
	t.Helper()
	dir := t.TempDir()
	if err := exec.Command("git", "cat-file", "-e", commit).Run(); err != nil {
		t.Skipf("this clone does not contain commit %s", commit)
	}
	out, err := exec.Command("bash", "-o", "pipefail", "-c", `git -C ../.. archive "$0" | tar x -C "$1"`, commit, dir).CombinedOutput()
	if err != nil {
		t.Fatalf("read commit %s: %v\n%s", commit, err, out)
	}
	binary := filepath.Join(dir, "earlier")
	cmd := exec.Command("go", "build", "-ldflags", "-X main.version=earlier", "-o", binary, "./cmd/tidald")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build commit %s: %v\n%s", commit, err, out)
	}
	return binary
}

// A cluster that an earlier version made is upgraded member by member while clients write. Nothing is lost, and the
// members have equal data: the audit reads what both versions wrote.
func TestSoak_UpgradeFromAnEarlierCommit(t *testing.T) {
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, binaryOf(t, earlier))
	c := Start(t, exe, Options{})
	l := NewLedger(c, 4)
	l.During(func() { l.WaitAcked(200) })

	install(t, exe, Binary(t))
	leader := c.Leader()
	upgrade := func(name string) {
		l.During(func() {
			c.Signal(name, syscall.SIGTERM)
			c.Until(name+" to run the present version", func() error {
				var local api.LocalStatus
				if err := c.Get(c.Member(name), "/cluster/status/local", &local); err != nil {
					return err
				}
				if local.Version == "earlier" {
					return fmt.Errorf("it runs version %s", local.Version)
				}
				return nil
			})
			healthy(c)
			l.WaitAcked(100)
		})
	}
	for _, m := range c.Members {
		if m.Name != leader {
			upgrade(m.Name)
		}
	}
	upgrade(leader)
	c.Audit(l)
}

//go:build soak

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv/compat"
)

// A cluster that holds upgrades back goes from the last release to this version, back, and forth again, member by member while clients
// write. This version writes every kind of data meanwhile, and the release must read all of it: from its own disk after a crash,
// from a snapshot, and from a backup. A change of a format that no capability guards fails here.
func TestSoak_UpgradeIsTakenBack(t *testing.T) {
	const release = compat.Latest
	released, exe := compat.Program(t, release, "tidald"), filepath.Join(t.TempDir(), "tidald")
	install(t, exe, released)
	c := Start(t, exe, Options{Env: []string{config.EnvHoldUpgrade + "=true"}})
	finalizeRelease(c, release)

	// An upgrade is only held back if this version has a capability to activate.
	adds := lacksEagerCapability(c, c.Members[0])
	stateWhenUpgraded := "finalized"
	if adds {
		stateWhenUpgraded = "held"
	}

	l := NewLedger(c, 4)
	refused := &refusals{c: c, release: release}
	refused.send()

	install(t, exe, Binary(t))
	upgraded := 0
	rollingUpgrade(c, l, release, func() {
		refused.send()
		upgraded++
		if upgraded == 1 && adds {
			awaitUpgrade(c, "rolling")
			if out, exit := upgradeCtl(c, "finalize", "--yes"); exit != exitcode.Refused {
				t.Fatalf("finalizing beside the release exits with %d: %s", exit, out)
			}
		}
	})
	awaitUpgrade(c, stateWhenUpgraded)
	storeEveryKind(c, release)
	var want map[string]string
	c.Until("the data to be readable", func() (err error) {
		want, err = readEveryKind(c, c.Members[0])
		return err
	})
	dropReweighed(want)
	backups := filepath.Join(t.TempDir(), "backups")
	runCtl(c, Ctl(t), "backup", "save", backups)

	install(t, exe, released)
	returned := 0
	rollingUpgrade(c, l, versionOf(c, c.Members[0]), func() {
		returned++
		if returned == 1 {
			i := slices.IndexFunc(c.Members, func(m api.DevMember) bool { return versionOf(c, m) == release })
			runCtl(c, Ctl(t), "reseed", c.Members[i].Name, "--confirm="+c.Members[i].Name)
			healthy(c)
		}
		refused.send()
		expectEveryKind(c, want)
	})
	restored := Start(t, released, Options{Nodes: 1, Args: []string{"--restore", backups}})
	expectEveryKind(restored, want)
	restored.Stop()

	install(t, exe, Binary(t))
	rollingUpgrade(c, l, release, refused.send)
	awaitUpgrade(c, stateWhenUpgraded)
	l.During(func() {
		runCtl(c, Ctl(t), "upgrade", "finalize", "--yes")
		l.WaitAcked(100)
	})
	awaitUpgrade(c, "finalized")
	refused.send()
	signalOnce(c) // a repetition, which must not count
	expectEveryKind(c, want)
	c.Audit(l)
}

// finalizeRelease makes a new cluster of a release use the capabilities of that release. Its members keep the setting that holds
// upgrades back, like those of an operator who has finished the previous upgrade. Without this step, the cluster would count as
// one of the release before.
func finalizeRelease(c *Cluster, release string) {
	c.t.Helper()
	runCtl(c, compat.Program(c.t, release, "tidalctl"), "upgrade", "finalize", "--yes")
	awaitUpgrade(c, "finalized")
}

// lacksEagerCapability reports whether an upgrade to this version activates a capability that the program of m does not have.
func lacksEagerCapability(c *Cluster, m api.DevMember) bool {
	c.t.Helper()
	var local api.LocalStatus
	c.Until("the capabilities of "+m.Name, func() error { return c.Get(m, "/cluster/status/local", &local) })
	return slices.ContainsFunc(ident.Eager.Names(), func(name string) bool { return !slices.Contains(local.Capabilities, name) })
}

func versionOf(c *Cluster, m api.DevMember) string {
	c.t.Helper()
	var local api.LocalStatus
	c.Until("the version of "+m.Name, func() error { return c.Get(m, "/cluster/status/local", &local) })
	return local.Version
}

// upgradeCtl runs tidalctl upgrade, and returns its output as JSON and its exit code.
func upgradeCtl(c *Cluster, args ...string) (out []byte, exit int) {
	c.t.Helper()
	cmd := exec.Command(Ctl(c.t), append([]string{"--endpoint", c.Members[0].HTTP, "-o", "json", "upgrade"}, args...)...)
	cmd.Env = []string{"HOME=" + c.t.TempDir()}
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return append(out, failed.Stderr...), failed.ExitCode()
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return out, 0
}

// awaitUpgrade waits until tidalctl upgrade status reports a state.
func awaitUpgrade(c *Cluster, state string) {
	c.t.Helper()
	c.Until("the upgrade to be "+state, func() error {
		out, _ := upgradeCtl(c, "status")
		var status struct{ State string }
		if err := json.Unmarshal(out, &status); err != nil || status.State != state {
			return fmt.Errorf("its status is %s", out)
		}
		return nil
	})
}

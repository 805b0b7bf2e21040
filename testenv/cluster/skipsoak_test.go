//go:build soak

package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv/compat"
)

// A member of this version refuses the members of an older release, and reports why. It serves no data until a majority runs this
// version and has activated the baseline, even though the upgrade is held and the roster still lists an old member.
func TestSoak_UpgradeRefusesAnOlderRelease(t *testing.T) {
	const refusal = "only " + ident.LastRelease + " or later"
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, compat.Program(t, compat.Release070, "tidald"))
	c := Start(t, exe, Options{Env: []string{config.EnvHoldUpgrade + "=true"}})
	first := c.Member(follower(c))
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m api.DevMember) bool { return m.Name == first.Name })
	second, old := others[0], others[1]
	expectText(c, first, "POST /items", `{"id":"heat"}`, `"index"`)
	expectText(c, first, "GET /items/heat", "", `"id":"heat"`)

	install(t, exe, Binary(t))
	c.Signal(first.Name, syscall.SIGKILL)
	expectText(c, first, "GET /readyz", "", refusal)
	expectText(c, first, "GET /cluster/status", "", `"code":"too_old"`)
	expectText(c, first, "GET /cluster/why/"+old.Name, "", refusal)
	expectText(c, first, "GET /items/heat", "", string(api.CodeNotReady))
	expectText(c, first, "POST /signals?ack=local", `{"item":"heat","signal":"view","user":"u1"}`, `"accepted":1`)

	newcomer := c.Extra(Binary(t), "newcomer", Seeds(old)...)
	newcomer.Start()
	c.Until("the new member to refuse its seed", func() error { return containing(newcomer.Said(), refusal) })
	newcomer.Stop()

	c.Signal(second.Name, syscall.SIGKILL)
	expectText(c, first, "GET /users/u1", "", `"heat"`)
	expectOnlyBaseline(c, first)
	expectText(c, first, "GET /cluster/why/"+old.Name, "", refusal)

	c.Signal(old.Name, syscall.SIGKILL)
	healthy(c)
	awaitUpgrade(c, "held")
	expectEqualStates(c)
}

// A cluster of the last release can still hold its own upgrade. tidalctl then refuses a rolling restart, a member that is upgraded
// anyway reports the cause, and restarting all members succeeds.
func TestSoak_UpgradeNeedsThePreviousOneFinalized(t *testing.T) {
	const cause = "was never finalized"
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, compat.Program(t, compat.Latest, "tidald"))
	c := Start(t, exe, Options{Env: []string{config.EnvHoldUpgrade + "=true"}})
	healthy(c)

	status, _ := upgradeCtl(c, "status")
	failOn(t, containing(string(status), cause))

	restart := exec.Command(Ctl(t), "--endpoint", c.Members[0].HTTP, "rolling", "restart", "--exec", "false", "--yes")
	restart.Env = []string{"HOME=" + t.TempDir()}
	out, _ := restart.CombinedOutput() // The output shows the refusal.
	failOn(t, containing(string(out), cause))

	install(t, exe, Binary(t))
	first := c.Member(follower(c))
	c.Signal(first.Name, syscall.SIGKILL)
	expectText(c, first, "GET /readyz", "", cause)

	for _, m := range c.Members {
		c.Signal(m.Name, syscall.SIGKILL)
	}
	awaitUpgrade(c, "held")
	healthy(c)
	expectOnlyBaseline(c, first)
}

// expectText repeats a request until its response contains want.
func expectText(c *Cluster, m api.DevMember, request, body, want string) {
	c.t.Helper()
	c.Until(request+" at "+m.Name, func() error {
		response, err := c.sendText(m, request, "", body)
		if err != nil {
			return err
		}
		return containing(response, want)
	})
}

func containing(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("%q is missing from: %s", want, text)
	}
	return nil
}

// expectOnlyBaseline fails the test unless the eager capabilities in m's state are those of the last release.
func expectOnlyBaseline(c *Cluster, m api.DevMember) {
	c.t.Helper()
	var local api.LocalStatus
	c.Until("the status of "+m.Name, func() error { return c.Get(m, "/cluster/status/local", &local) })
	if active := ident.ParseCapabilities(local.Upgrade.Active) & ident.Eager; active != ident.Baseline {
		c.t.Errorf("%s has the capabilities %q, want %q", m.Name, active, ident.Baseline)
	}
}

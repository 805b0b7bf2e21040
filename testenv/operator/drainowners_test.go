//go:build full || soak

package operator

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestDrain_EachOwnerHasItsOwn(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		name := c.machines[1].name
		c.post("/cluster/members/drain", api.DrainRequest{Name: name, By: "eve", Holder: "run", DurationMS: 5000})
		c.post("/cluster/members/drain", api.DrainRequest{Name: name, By: "bob", Reason: "kernel"})
		c.want(exitcode.OK, "members drain {1} --yes")
		pass(10 * time.Second)

		c.want(exitcode.OK, "members undrain {1} --yes", "your drain has ended, but {1} is drained by bob")
		c.want(exitcode.OK, "status", "can lose 0", "{1} is drained by bob")
		c.want(exitcode.Refused, "members restart {1} --exec true --yes", "{1} is drained by bob")

		c.want(exitcode.OK, "members undrain {1} --yes", "{1} is no longer drained")
		c.want(exitcode.OK, "status", "can lose 1")
		c.want(exitcode.OK, "events", "no longer drained by eve, because the drain has expired", "who ended the drain of bob")
	})
}

func TestStatus_NamesTheDrainOfAStoppedMember(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.post("/cluster/members/drain", api.DrainRequest{Name: c.machines[1].name, By: "bob", Reason: "kernel"})
		c.kill(c.machines[1])
		pass(2 * time.Minute)

		c.want(exitcode.Refused, "members restart {1} --exec true --yes", "{1} is drained by bob")
		c.want(exitcode.OK, "status", "{1} is down and drained by bob (kernel)")
	})
}

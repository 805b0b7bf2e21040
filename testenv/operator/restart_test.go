//go:build full || soak

package operator

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// The two members that the operator cannot see are working, and need each other.
func TestRestart_IsRefusedFromTheMinoritySide(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.inject(Marooned, c.machines[2])
		pass(time.Minute)

		c.want(exitcode.Refused, "members restart {0} --exec false --yes", "may still be working", "--override quorum", "nothing changed")
		c.want(exitcode.OK, "members restart {0} --exec false --dry-run --override quorum")
		c.want(exitcode.OK, "members restart {2} --exec false --dry-run")
	})
}

func TestRestart_FollowsTheOperatorsOwnDrain(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "members drain {1} --yes")

		if exit, output, restarted := c.restartByCommand(c.machines[1], func() {}); exit != exitcode.OK || !restarted {
			c.fail("the restart exits with %d:\n%s", exit, output)
		}
	})
}

func TestRestart_ChangesNothingIfItIsRefused(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.kill(c.machines[2])
		pass(time.Minute)

		c.want(exitcode.Refused, "members restart {1} --exec false --yes", "nothing changed")
		c.want(exitcode.Refused, "members drain {1} --yes --timeout 5s", "nothing changed")
	})
}

func TestStatus_MentionsTheQueueOfARemovedMemberBesideItsAdvice(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.isolate(c.machines[2], true, true)
		pass(time.Minute)

		c.want(exitcode.OK, "members remove {2} --confirm={2} --override last_copy")
		c.want(exitcode.OK, "status", "add {2} again", "queued ack=local writes")
	})
}

func TestRestart_IsRefusedIfAQuarantinedMemberCouldNotStart(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[2]
		isQuarantined := func() bool {
			c.fill(m, 1) // The member frees some space by itself.
			c.ledger.load(6)
			c.fill(m, 1)
			return slices.ContainsFunc(c.status().Regions, func(r api.Region) bool { return r.Quarantine != nil })
		}
		if !within(5*time.Minute, 10*time.Second, isQuarantined) {
			c.fail("%s is not quarantined", m.name)
		}

		c.want(exitcode.Refused, "members restart {2} --exec false --yes", "--override restart_fails", "nothing changed")
		c.want(exitcode.OK, "members restart {2} --exec false --dry-run --override restart_fails")

		// Stopping the member for good would not end an outage either.
		c.kill(c.machines[1])
		pass(time.Minute)
		c.want(exitcode.Refused, "members restart {2} --exec false --yes", "--override restart_fails", "nothing changed")
	})
}

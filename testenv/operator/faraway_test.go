//go:build full || soak

package operator

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// farApart is a site whose machines all have the same round trip, also to the operator.
type farApart struct {
	*Simulated
	roundTrip time.Duration
	added     []string
}

// Add implements Site.
func (s *farApart) Add(name string) Addresses {
	for _, other := range append(s.added, "client") {
		s.SetLink(name, other, simnet.Link{Delay: s.roundTrip / 2})
		s.SetLink(other, name, simnet.Link{Delay: s.roundTrip / 2})
	}
	s.added = append(s.added, name)
	return s.Simulated.Add(name)
}

// runOnce returns the output of a command, which has to succeed at its first attempt.
func runOnce(c *cluster, command string) string {
	exit, output := c.tidalctl(strings.Fields(command)...)
	if exit != exitcode.OK {
		c.fail("%s exits with %d:\n%s", command, exit, output)
	}
	c.note("ran %s", command)
	return output
}

func TestFarApart_DefaultsWork(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		site := &farApart{Simulated: NewSimulated(t), roundTrip: 300 * time.Millisecond}
		c := newCluster(t, site, Incident{Voters: 3, NonVoters: 2, Shards: true, Secure: true})
		follower, other, nonVoter := c.machines[1], c.machines[2], c.machines[3]

		// After each pause, the connections that no probe keeps open are closed.
		pass(2 * time.Minute)
		var s api.Status
		if err := json.Unmarshal(c.get(follower, "/cluster/status").body, &s); err != nil || s.Health.Level != api.HealthOK {
			c.fail("the first status after a pause has the health %+v, and the error %v", s.Health, err)
		}
		for _, r := range s.Regions {
			if !r.Reachable {
				c.fail("the first status after a pause lacks %s: %+v", r.Name, r.Error)
			}
		}

		pass(2 * time.Minute)
		if r := c.get(nonVoter, "/search?require=complete&q=item&collection="+sharded); r.status != http.StatusOK {
			c.fail("a search of distant shards gets %d: %s", r.status, r.body)
		}

		for _, command := range []string{
			"promote " + follower.name + " --yes",
			"members promote " + nonVoter.name + " --yes",
			"members demote " + nonVoter.name + " --yes",
			"reseed " + other.name + " --confirm=" + other.name,
			"members drain " + follower.name + " --yes",
			"members remove " + nonVoter.name + " --confirm=" + nonVoter.name,
		} {
			runOnce(c, command)
			runOnce(c, "wait --for=healthy --timeout 2m")
		}
		c.until("the confirmation of the removal", func() bool { return len(c.status().Tombstones) == 0 })
	})
}

func TestFarApart_ALeaderWithSlowLinksTransfersOnRequest(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		site := NewSimulated(t)
		c := newCluster(t, site, Incident{Voters: 3})
		leader := c.machines[0]
		for _, m := range c.machines[1:] {
			site.SetLink(leader.name, m.name, simnet.Link{Delay: 350 * time.Millisecond})
			site.SetLink(m.name, leader.name, simnet.Link{Delay: 350 * time.Millisecond})
		}

		pass(2 * time.Second) // The leader has yet to transfer automatically.
		runOnce(c, "promote "+c.machines[1].name+" --yes")
	})
}

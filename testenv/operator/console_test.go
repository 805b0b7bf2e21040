//go:build full || soak

package operator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
)

func TestConsole_AJoinThatGoesWellIsNeverDegraded(t *testing.T) {
	testenv.Long(t)
	for name, c := range map[string]struct{ votes, shards bool }{
		"Voter": {votes: true}, "VoterWithShards": {votes: true, shards: true}, "NonVoter": {},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				watchJoin(newCluster(t, NewSimulated(t), Incident{Voters: 3, Shards: c.shards}), c.votes)
			})
		})
	}
}

// watchJoin lets a member join that needs a snapshot, and looks at the console ten times a second.
func watchJoin(c *cluster, votes bool) {
	c.ledger.load(4)
	c.traffic.start(lightTraffic)

	m := &machine{name: "new", votes: votes}
	m.Addresses = c.site.Add(m.name)
	c.machines = append(c.machines, m)
	c.setLinks(m, simnet.Link{Delay: 20 * time.Millisecond, BytesPerSecond: 1 << 20})
	c.mustStart(m)

	var headlines []string
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); pass(100 * time.Millisecond) {
		s := c.status()
		screen := screenOf(s)
		if screen.Level == strings.ToUpper(api.HealthDegraded) {
			c.t.Errorf("the console says %s %s, because of %+v", screen.Level, screen.Headline, s.Health.Reasons)
		}
		headlines = append(headlines, screen.Level+" "+screen.Headline[0])
	}

	headlines = slices.Compact(headlines)
	c.note("the console has said: %q", headlines)
	joining := func(h string) bool { return strings.HasPrefix(h, "JOINING") && strings.HasSuffix(h, "new is joining.") }
	if !slices.ContainsFunc(headlines, joining) || !strings.HasPrefix(headlines[len(headlines)-1], "OK All is well") {
		c.fail("the console has not shown a join that ends")
	}
}

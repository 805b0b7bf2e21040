//go:build full || soak

package operator

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// reportedLinks are incidents in which the verdict or a command once overlooked the links.
func reportedLinks() map[string]LinkIncident {
	three := Incident{Voters: 3}
	apart := func(command string, target int) LinkIncident {
		return LinkIncident{Incident: three, Links: []LinkFault{{1, 2, Cut}, {2, 1, Cut}}, Sick: -1, Command: command, Target: target}
	}
	sick := func(machine int, state LinkState, direction int) LinkIncident {
		return LinkIncident{Incident: three, Links: linksOf(machine, 3, state, direction), Sick: machine, Command: "members drain {} --yes", Target: 2}
	}

	busy := sick(0, Slow, inward)
	busy.Heavy = true
	betweenRegions := sick(0, Slow, inward)
	betweenRegions.World = Apart(3, 80*time.Millisecond)
	betweenRegions.Steady = true

	narrowed := LinkIncident{Incident: Incident{Voters: 5}, Sick: -1, Heavy: true, ThinLinks: true, Command: "promote {} --yes", Target: 1}
	return map[string]LinkIncident{
		"RemovalOfTheLeaderBetweenCutFollowers": apart("members remove {} --confirm={}", 0),
		"DemotionOfTheLeader":                   apart("members demote {} --yes", 0),
		"ReseedOfTheLeader":                     apart("reseed {} --confirm={}", 0),
		"PromotionOfACutFollower":               apart("promote {} --yes", 1),
		"LeaderWithANarrowLinkAndACutOne": {
			Incident: three, Links: []LinkFault{{1, 0, Narrow}, {0, 2, Cut}}, Sick: -1, Command: "promote {} --yes", Target: 1,
		},
		"RemovalOfACopyThatCannotMove": {
			Incident: Incident{Voters: 3, Shards: true}, Links: linksOf(0, 3, Closed, bothWays), Sick: 0,
			Command: "members remove {} --confirm={}", AboutLeader: true,
		},
		"RemovalOfTheLeaderBetweenNarrowFollowers": {
			Incident: three, Links: []LinkFault{{1, 2, Narrow}, {2, 1, Narrow}}, Sick: -1, Command: "members remove {} --confirm={}",
		},
		"ReseedOfAMemberThatWaitsForAPeer": {
			Incident: Incident{Voters: 5, Secure: true, World: Apart(5, 20*time.Millisecond)}, Sick: -1, Steady: true,
			Links:   []LinkFault{{2, 3, Narrow}, {3, 2, Narrow}, {2, 0, Slow}, {0, 2, Slow}},
			Command: "reseed {} --confirm={} --stall-timeout 30s", Target: 3,
		},
		"SlowLeaderBetweenRegions": betweenRegions,
		"QuietAtTheGreatestDistance": {
			Incident: Incident{Voters: 3, World: Apart(3, greatestRoundTrip)}, Sick: -1, Steady: true, Command: "promote {} --yes", Target: 1,
		},
		"FlappingFollower":            sick(1, Flapping, inward),
		"BusyLeaderWithASlowLink":     busy,
		"LeaderWithoutNewConnections": sick(0, Closed, inward),
		"ImportOverThinLinks":         {Incident: three, Sick: -1, ThinLinks: true, Command: "promote {} --yes", Target: 1},
		"ImportOverLinksThatWereWide": narrowed,
		"SlowLookupsAndIdleClients":   {Incident: three, Sick: -1, SlowLookups: true, IdleClients: true, Command: "members drain {} --yes"},
	}
}

func TestLinks_ReportedIncidents(t *testing.T) {
	testenv.Long(t)
	all := reportedLinks()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) { PlayLinks(t, NewSimulated(t), all[name], &QuietRuns{}) })
		})
	}
}

// Unlike idle connections, those whose request has not arrived yet cannot be closed.
func TestLinks_AMemberWhoseConnectionsAreAllBusyIsNamed(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		full := c.machines[1]
		for range mostClients {
			conn, err := c.site.Dial(t.Context(), "tcp", full.HTTP)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = conn.Close() }) // The member may have closed it.
		}
		pass(3 * time.Second)

		if r := c.request(http.MethodGet, "http://"+full.Metrics+"/readyz/writes", nil); r.status != http.StatusServiceUnavailable {
			c.fail("/readyz/writes on the port of the probes gives %d: %s", r.status, r.body)
		}
		if s := c.status(); !namesOnly(s, full) || s.Next.Code != "connections_full" {
			c.fail("the verdict is %s, and next is %+v", s.Verdict.Level, s.Next)
		}
	})
}

// A large probe blocks its connection on such a link, so it must not share one with the writes of clients.
func TestLinks_SmallWritesPassALinkThatDropsLargePackets(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3, NonVoters: 1})
		leader, nonVoter := c.machines[0], c.machines[3]
		c.setLink(nonVoter, leader, simnet.Link{LargestPacket: largestPacket})

		for began := time.Now(); time.Since(began) < 20*time.Second; pass(time.Second) {
			if !c.ledger.writeThrough(nonVoter, replicated) {
				c.fail("a small write has failed %s after the fault", time.Since(began))
			}
		}

		if s := c.status(); !slices.ContainsFunc(s.BadLinks, func(l api.BadLink) bool { return l.DropsLarge }) {
			c.fail("no link drops large packets: %+v", s.BadLinks)
		}
	})
}

func TestLinks_DrawnIncidents(t *testing.T) {
	testenv.Long(t)
	var quiet QuietRuns
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, func(t *testing.T) { PlayLinks(t, NewSimulated(t), DrawLinks(seed), &quiet) })
		})
	}
	t.Log(&quiet)
}

// The successor of the leader has worse links, and the leader cannot take over again until its reseed has ended.
func TestLinks_AReseedThatWaitsDoesNotMakeTheLeadershipFlap(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		first := c.machines[0]
		c.setCut(c.machines[1], c.machines[2], true)
		c.setCut(c.machines[2], c.machines[1], true)
		pass(settleTime)

		c.mustRun("reseed", first.name, "--confirm="+first.name, "--override", "links", "--no-wait")
		pass(3 * time.Second)
		if got := leaders(c, time.Minute); len(got) > 0 {
			c.fail("the leadership has moved on to %v", got)
		}

		if exit, output := c.tidalctl("promote", first.name, "--dry-run"); exit == 0 || !strings.Contains(output, "is waiting for a reseed") {
			c.fail("the promotion of a member that would hand back ends with %d:\n%s", exit, output)
		}
	})
}

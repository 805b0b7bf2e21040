//go:build full || soak

package operator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// only returns the one event of a kind. It fails if there are several, or none.
func only(c *cluster, all []event, kind string) event {
	found := slices.DeleteFunc(slices.Clone(all), func(e event) bool { return e.Kind != kind })
	if len(found) != 1 {
		c.fail("there are %d events of the kind %s:\n%s", len(found), kind, describe(all))
	}

	c.note("%s: %s", found[0].Member, found[0].Text)
	return found[0]
}

func TestEvents_RememberADiskThatHungAfterARestartOfItsMember(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		sick := c.machines[1]
		c.traffic.start(lightTraffic)
		c.site.SetDisk(sick.name, DiskFault{SyncsHang: true})
		pass(15 * time.Second)
		c.site.SetDisk(sick.name, DiskFault{})
		pass(settleTime)

		c.restart(sick, func() { pass(20 * time.Second) })
		pass(settleTime)
		all := c.events()
		if begun := only(c, all, "trouble_begun").about; begun.Name != sick.name || begun.Condition != api.ConditionStuck || begun.Stage != api.StageSync {
			c.fail("the trouble is %+v", begun)
		}
		if ms := only(c, all, "trouble_ended").about.DurationMS; ms < 14_000 || ms > 16_000 {
			c.fail("the disk has hung for 15 s, and the event says %d ms", ms)
		}

		back := func(e event) bool { return e.Kind == "peer_connected" && e.about.DurationMS >= 20_000 }
		if !slices.ContainsFunc(all, back) {
			c.fail("no event says for how long %s was away:\n%s", sick.name, describe(all))
		}
	})
}

func TestEvents_TellWhyALeaderHasHandedOver(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3, Faults: []Fault{{Kind: SlowSyncs}}})
		sick := c.machines[0]
		c.suffer()
		pass(namingGoal)

		c.checkEvents()
		e := only(c, c.events(), "handed_over")
		if e.Member != sick.name || e.about.Name != *c.status().Leader || !strings.Contains(e.Text, "sync") || e.about.DurationMS == 0 {
			c.fail("the handover is %+v", e)
		}
	})
}

func TestEvents_OfANewMemberAreNew(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		for _, name := range []string{"early", "late"} {
			m := &machine{name: name, votes: true, Addresses: c.site.Add(name)}
			c.machines = append(c.machines, m)
			c.mustStart(m)
			pass(settleTime)
		}

		all := c.events("late")
		old := func(e event) bool {
			return e.about.Name == "early" && e.Kind != "peer_connected" || strings.Contains(e.Text, "is the leader")
		}
		if slices.ContainsFunc(all, old) {
			c.fail("the events of the new member have old ones:\n%s", describe(all))
		}
		only(c, all, "member_promoted")
	})
}

// A member that is frozen, or whose packets vanish, keeps its connections for ten seconds.
func TestEvents_TellForHowLongAMemberWasSilent(t *testing.T) {
	testenv.Long(t)
	for _, silence := range []time.Duration{8 * time.Second, 20 * time.Second} {
		inBubble(t, func(t *testing.T) {
			c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
			silent := c.machines[1]
			cut := func(on bool) {
				for _, other := range []*machine{c.machines[0], c.machines[2]} {
					c.setCut(silent, other, on)
					c.setCut(other, silent, on)
				}
			}
			pass(settleTime)
			cut(true)
			pass(silence)
			cut(false)
			pass(settleTime)

			all, found := c.events(c.machines[0].name), false
			for _, e := range all {
				if e.about.Name != silent.name || e.about.DurationMS == 0 || e.Kind == "trouble_ended" && e.about.Condition != api.TroubleSilent {
					continue
				}

				found = found || e.Kind == "trouble_ended"
				if off := time.Duration(e.about.DurationMS)*time.Millisecond - silence; off < -time.Second || off > 5*time.Second {
					c.fail("%s was silent for %s:\n%s", silent.name, silence, describe(all))
				}
			}
			if !found {
				c.fail("no event tells that %s was silent:\n%s", silent.name, describe(all))
			}
		})
	}
}

func TestEvents_NameTheSilentVotersOfALostMajority(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		cut := func(on bool) {
			for _, pair := range [][2]int{{0, 1}, {0, 2}, {1, 2}} {
				c.setCut(c.machines[pair[0]], c.machines[pair[1]], on)
				c.setCut(c.machines[pair[1]], c.machines[pair[0]], on)
			}
		}
		pass(settleTime)
		cut(true)
		pass(8 * time.Second)
		cut(false)
		pass(settleTime)

		all := c.events(c.machines[0].name)
		for _, m := range c.machines[1:] {
			for _, kind := range []string{"trouble_begun", "trouble_ended"} {
				names := func(e event) bool {
					return e.Kind == kind && e.about.Name == m.name && e.about.Condition == api.TroubleSilent
				}
				if !slices.ContainsFunc(all, names) {
					c.fail("the former leader has no %s for %s:\n%s", kind, m.name, describe(all))
				}
			}
		}
	})
}

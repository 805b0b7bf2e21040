//go:build full || soak

package operator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// fullTraffic leaves no member idle, even while each write takes a round trip or a slow sync.
var fullTraffic = intensity{clients: 3, pause: 100 * time.Millisecond}

// places are the machines of a new cluster.
var places = []string{0: "Leader", 1: "Follower"}

func TestGoal_OneSickMemberSlowsNoOtherAndIsNamed(t *testing.T) {
	testenv.Long(t)
	for _, kind := range []Kind{SlowSyncs, DiskHangs, ReadsHang, ThinLink, LossyLink, MissedRotation} {
		for machine, place := range places {
			t.Run(fmt.Sprint(kind, "/", place), func(t *testing.T) {
				inBubble(t, func(t *testing.T) {
					// The sickness of the leader meets a cluster with TLS.
					c := newCluster(t, NewSimulated(t), Incident{Voters: 3, Secure: machine == 0})
					checkGoals(c, kind, c.machines[machine], 0)
				})
			})
		}
	}
}

// A leader whose round trips take longer than a question to another member may take cannot ask which of them should take over.
func TestGoal_ALeaderWithVeryLongRoundTripsHandsOver(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		sick := c.machines[0]
		c.setLinks(sick, simnet.Link{Delay: 600 * time.Millisecond})
		c.traffic.start(lightTraffic)
		pass(namingGoal)

		c.setLinks(sick, simnet.Link{})
		if s := c.status(); s.Leader == nil || *s.Leader == sick.name {
			c.fail("%s has not handed over", sick.name)
		}
		if strings.Contains(c.site.Log(sick.name), "to=0") {
			c.fail("%s has found no successor", sick.name)
		}
	})
}

// checkGoals checks the goals for a sickness. A write has its usual latency if it takes no more than noise longer than before.
func checkGoals(c *cluster, kind Kind, sick *machine, noise time.Duration) {
	usual := usualLatency(c)
	c.inject(kind, sick)
	if sick.sickness != kind && !sick.hangs {
		c.fail("%s has not got the fault", sick.name)
	}
	began := sick.sickSince

	var lastUnnamed time.Duration
	var lastAdvice string
	for time.Since(began) < watchTime {
		asked := time.Since(began)
		if s := c.status(); c.needsAdvice(sick) && !namesOnly(s, sick) {
			lastUnnamed = asked
			lastAdvice = fmt.Sprintf("%s, %+v", s.Verdict.Level, s.Next)
		}
		pass(2 * time.Second)
	}

	// The clients of the sick member itself are the business of its probes.
	var lastSlow sample
	limit := 2*usual + 10*time.Millisecond + noise
	for _, w := range c.traffic.since(began) {
		if w.through != sick && (!w.acknowledged || w.took > limit) && w.began.After(lastSlow.began) {
			lastSlow = w
		}
	}
	slowFor := max(lastSlow.began.Sub(began), 0)

	c.note("writes were slow for %.1fs, and next did not name %s for %.1fs", slowFor.Seconds(), sick.name, lastUnnamed.Seconds())
	if slowFor > recoveryGoal {
		c.t.Errorf("%s after the fault, a write through %s took %s (acknowledged: %t), want at most %s",
			slowFor, lastSlow.through.name, lastSlow.took, lastSlow.acknowledged, limit)
	}
	if lastUnnamed > namingGoal {
		c.t.Errorf("%s after the fault, next does not name %s alone: %s", lastUnnamed, sick.name, lastAdvice)
	}
	if c.t.Failed() {
		c.fail("a goal is missed")
	}

	c.checkMembers()
	c.checkMetrics()
	checkWhy(c, sick)

	c.Faults = []Fault{{Kind: kind, Machine: slices.Index(c.machines, sick)}}
	c.checkEvents()
}

// checkWhy fails if why keeps calling a member well below the reason for which the status calls it stuck.
func checkWhy(c *cluster, m *machine) {
	var output string
	consistent := func() bool {
		_, output = c.tidalctl("why", m.name)
		return !strings.Contains(output, "member_stuck") || !strings.Contains(output, "no stage of its writes is slow")
	}
	if !within(2*time.Second, time.Second, consistent) {
		c.fail("why contradicts itself:\n%s", output)
	}
}

// usualLatency starts the traffic, and returns its median latency.
func usualLatency(c *cluster) time.Duration {
	c.traffic.start(lightTraffic)
	pass(3 * time.Second)

	var latencies []time.Duration
	for _, w := range c.traffic.since(c.began) {
		latencies = append(latencies, w.took)
	}
	slices.Sort(latencies)
	return latencies[len(latencies)/2]
}

// namesOnly reports whether the advice is to do something about one member. A wait would mistake the sickness for something that passes.
func namesOnly(s kit.Judged, m *machine) bool {
	return s.Next != nil && s.Next.Kind != verdict.Wait && slices.Equal(s.Next.Members, []string{m.name})
}

// A crash loop of the leader ends its leadership anyway, so the goal that is left is the advice.
func TestGoal_ACrashLoopIsNamedBetweenItsCrashes(t *testing.T) {
	testenv.Long(t)
	for machine, place := range places {
		t.Run(place, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
				sick := c.machines[machine]
				c.inject(CrashLoop, sick)
				pass(crashInterval)

				if s := c.status(); !namesOnly(s, sick) || s.Verdict.CanLose != 0 {
					c.fail("after %d crashes of %s, the cluster can lose %d, and next is %+v", firstCrashes, sick.name, s.Verdict.CanLose, s.Next)
				}
			})
		})
	}
}

func TestGoal_LeadershipStaysIfNoMemberIsSlowerThanTheOthers(t *testing.T) {
	testenv.Long(t)
	setAllLinks := func(c *cluster, link simnet.Link) {
		for _, m := range c.machines {
			c.setLinks(m, link)
		}
	}
	setAllDisks := func(c *cluster, syncTime time.Duration) {
		for _, m := range c.machines {
			c.site.SetDisk(m.name, DiskFault{SyncTime: syncTime})
		}
	}
	tests := map[string]struct {
		traffic intensity
		prepare func(*cluster)
	}{
		"UnderLoad": {fullTraffic, func(*cluster) {}},
		"DuringAnImport": {lightTraffic, func(c *cluster) {
			setAllLinks(c, simnet.Link{Delay: time.Millisecond, BytesPerSecond: 2 << 20})
			c.ledger.load(8)
		}},
		"FarApart":           {fullTraffic, func(c *cluster) { setAllLinks(c, simnet.Link{Delay: 75 * time.Millisecond}) }},
		"TwiceAsFarApart":    {lightTraffic, func(c *cluster) { setAllLinks(c, simnet.Link{Delay: 150 * time.Millisecond}) }},
		"FarApartAndIdle":    {intensity{}, func(c *cluster) { setAllLinks(c, simnet.Link{Delay: 150 * time.Millisecond}) }},
		"OnlyTheLeaderIsFar": {lightTraffic, func(c *cluster) { c.setLinks(c.machines[0], simnet.Link{Delay: 75 * time.Millisecond}) }},
		"AllDisksSlow":       {fullTraffic, func(c *cluster) { setAllDisks(c, 300*time.Millisecond) }},
		"AllDisksVerySlow":   {lightTraffic, func(c *cluster) { setAllDisks(c, slowSyncTime) }},
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				test := tests[name]
				c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
				before := c.status()
				c.traffic.start(test.traffic)
				test.prepare(c)

				for end := time.Now().Add(2 * recoveryGoal); time.Now().Before(end); pass(3 * time.Second) {
					s := c.status()
					if s.Term != before.Term {
						c.fail("leadership has moved in term %d", s.Term)
					}
					if s.Next != nil && s.Next.Code == "slow_member" {
						c.fail("next blames one member: %s", s.Next.Text)
					}
					for _, m := range c.machines {
						if !c.passes(m, "/readyz/writes") {
							c.fail("%s fails /readyz/writes: %s", m.name, c.get(m, "/readyz/writes").body)
						}
					}
				}
			})
		})
	}
}

// leaders returns the leader of each term that begins within a time.
func leaders(c *cluster, watch time.Duration) (names []string) {
	term := c.status().Term
	for end := time.Now().Add(watch); time.Now().Before(end); pass(2 * time.Second) {
		if s := c.status(); s.Leader != nil && s.Term > term {
			term = s.Term
			names = append(names, *s.Leader)
		}
	}
	return names
}

func TestGoal_LeadershipDoesNotReturnToASickMember(t *testing.T) {
	testenv.Long(t)
	for _, kind := range []Kind{SlowSyncs, LossyLink} {
		t.Run(string(kind), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
				sick := c.machines[0]
				c.inject(kind, sick)

				if got := leaders(c, 100*time.Second); len(got) != 1 || got[0] == sick.name {
					c.fail("the leaders after %s were %v, want one other member", sick.name, got)
				}
			})
		})
	}
}

func TestGoal_LeadershipPassesOverSickFollowers(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 5})
		sick := c.machines[:2]
		for _, m := range sick {
			c.inject(SlowSyncs, m)
		}

		if got := leaders(c, watchTime); len(got) != 1 || slices.Contains(sick, c.named(got[0])) {
			c.fail("the leaders after %s were %v, want one member that is well", sick[0].name, got)
		}
	})
}

func TestGoal_LeadershipDoesNotFlapBetweenSickMembers(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		c.inject(SlowSyncs, c.machines[0])
		c.inject(SlowSyncs, c.machines[1])

		// Each majority has a slow disk, so a transfer is of little use. One to the member that is well does no harm.
		if got := leaders(c, time.Minute); len(got) > 1 || len(got) == 1 && got[0] != c.machines[2].name {
			c.fail("the leaders were %v, want no change, or one to %s", got, c.machines[2].name)
		}
	})
}

// If the work of the leader is what makes a disk slow, each transfer only moves the trouble.
func TestGoal_TransfersBecomeRareIfTheSicknessFollowsTheLeader(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		const (
			watch         = 2 * time.Minute
			mostTransfers = 3 // Without a growing pause there would be four to ten.
		)
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		sick := c.machines[0]
		c.inject(SlowSyncs, sick)

		var moments []time.Duration
		for began := time.Now(); time.Since(began) < watch; pass(2 * time.Second) {
			if s := c.status(); s.Leader != nil && *s.Leader != sick.name {
				moments = append(moments, time.Since(began).Round(time.Second))
				c.cure(sick)
				sick = c.named(*s.Leader)
				c.inject(SlowSyncs, sick)
			}
		}

		c.note("leadership has moved after %v", moments)
		if len(moments) == 0 || len(moments) > mostTransfers {
			c.fail("leadership has moved %d times in %s, want 1 to %d", len(moments), watch, mostTransfers)
		}
	})
}

//go:build full || soak

package operator

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
)

// scenario runs test on a healthy cluster in fake time. The leader is c.machines[0].
func scenario(t *testing.T, in Incident, test func(c *cluster)) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) { test(newCluster(t, NewSimulated(t), in)) })
}

// want runs a command line, in which {N} is the name of machine N. Its output must contain the parts.
func (c *cluster) want(exit int, line string, parts ...string) {
	var names []string
	for i, m := range c.machines {
		names = append(names, fmt.Sprintf("{%d}", i), m.name)
	}
	expand := strings.NewReplacer(names...).Replace

	got, output := c.tidalctl(strings.Fields(expand(line))...)
	text := strings.Join(strings.Fields(output), " ")
	isMissing := func(part string) bool { return !strings.Contains(text, expand(part)) }
	if got != exit || slices.ContainsFunc(parts, isMissing) {
		c.fail("tidalctl %s exits with %d, want %d and %q:\n%s", expand(line), got, exit, parts, output)
	}
}

// localWriter sends ack=local writes to one member, and remembers the acknowledged ones.
type localWriter struct {
	c            *cluster
	m            *machine
	sent         int
	acknowledged []string
}

func (w *localWriter) write(count int) {
	for range count {
		w.sent++
		item := fmt.Sprint("queued-", w.sent)
		body := api.HardNeg{User: "ann", Item: item, Op: "hide"}
		if w.c.request(http.MethodPost, w.c.url(w.m)+"/hardnegs?ack=local", body).succeeded() {
			w.acknowledged = append(w.acknowledged, item)
		}
	}
}

// audit fails unless the cluster has every acknowledged write, and there are any.
func (w *localWriter) audit() {
	pass(settleTime)
	_, exported := w.c.tidalctl("export")
	lost := slices.DeleteFunc(slices.Clone(w.acknowledged), func(item string) bool { return strings.Contains(exported, `"`+item+`"`) })
	if len(lost) > 0 || len(w.acknowledged) == 0 {
		w.c.fail("%d of %d acknowledged writes are lost: %v", len(lost), len(w.acknowledged), lost)
	}
}

// queueOn sends count ack=local writes to m, and gives the cluster time to notice them.
func (c *cluster) queueOn(m *machine, count int) *localWriter {
	w := &localWriter{c: c, m: m}
	w.write(count)
	pass(settleTime)
	return w
}

func TestRemove_AHealthyMemberLosesNoQueuedWrite(t *testing.T) {
	for _, target := range []int{0, 2} {
		scenario(t, Incident{Voters: 4, World: Apart(4, 40*time.Millisecond)}, func(c *cluster) {
			m := c.machines[target]
			writer := &localWriter{c: c, m: m}
			removed := make(chan struct{})
			stopped := make(chan struct{})
			go func() {
				defer close(stopped)
				for {
					select {
					case <-removed:
						return
					case <-time.After(2 * time.Millisecond):
						writer.write(1)
					}
				}
			}()

			pass(time.Second)
			exit, output := c.tidalctl("members", "remove", m.name, "--confirm="+m.name)
			pass(time.Second)
			close(removed)
			<-stopped
			if exit != exitcode.OK {
				c.fail("the removal exits with %d:\n%s", exit, output)
			}

			c.kill(m)
			writer.audit()
		})
	}
}

func TestRemove_NamesTheQueueOfACutOffMemberAndItsRescue(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[2]
		c.isolate(m, true, true)
		writer := c.queueOn(m, 7)

		rescue := "tidalctl --endpoint " + c.url(m) + " reconcile {0}"
		c.want(exitcode.Refused, "members remove {2} --dry-run", "7 queued ack=local writes", rescue)
		c.want(exitcode.Refused, "members remove {2} --confirm={2}", "7 queued ack=local writes", "--override")
		c.want(exitcode.OK, "members remove {2} --confirm={2} --override=last_copy")

		c.reconnect(m)
		pass(settleTime)
		c.want(exitcode.OK, strings.TrimPrefix(rescue, "tidalctl "))
		c.kill(m)
		writer.audit()
	})
}

func TestRemove_ADeadMemberNeedsNoOverride(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.kill(c.machines[2])
		pass(settleTime)
		c.want(exitcode.OK, "members remove {2} --dry-run", "any queued ack=local writes stay on its disk")
		c.want(exitcode.OK, "members remove {2} --confirm={2}")
	})
}

func TestStatus_ShowsQueuedWrites(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "partition --isolate {2} --for 5m --confirm={2}")
		writer := c.queueOn(c.machines[2], 5)

		c.want(exitcode.OK, "status", "5 writes on {2}")
		if _, output := c.tidalctl("doctor"); !strings.Contains(output, c.machines[2].name+": 5 writes") {
			c.fail("doctor does not show the queue:\n%s", output)
		}
		c.want(exitcode.NoLeader, "reconcile {2}", "cuts")

		c.want(exitcode.OK, "heal {2}")
		c.awaitHealthy("a healed cluster")
		writer.audit()
	})
}

func TestReconcile_ChoosesAPartnerThatReachesTheMember(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader := c.machines[0]
		m := c.machines[2]
		c.setCut(leader, m, true)
		c.setCut(m, leader, true)
		pass(settleTime)
		c.want(exitcode.OK, "reconcile {2} --endpoint "+c.url(leader)+" --endpoint "+c.url(c.machines[1]), "{1} and {2}")
	})
}

// An exchange between the other two members would report a success, and leave the writes at risk.
func TestReconcile_DoesNotBypassAnEndpointWithQueuedWrites(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "partition --isolate {2} --for 5m --confirm={2}")
		c.queueOn(c.machines[2], 1)
		c.want(exitcode.NoLeader, "reconcile {1} --endpoint "+c.url(c.machines[2]), "cuts {1} off from {2}")
	})
}

func TestDrain_BlocksOnlyChangesThatWouldDoHarmTogether(t *testing.T) {
	scenario(t, Incident{Voters: 5}, func(c *cluster) {
		c.want(exitcode.OK, "members drain {1} --yes --reason kernel")
		c.want(exitcode.OK, "status", "{1} is drained by", "(kernel)")
		c.want(exitcode.OK, "members drain {2} --yes")

		c.want(exitcode.Refused, "members drain {3} --yes --timeout 5s", "{1} is drained by", "would stop writes")
		c.want(exitcode.Refused, "members remove {3} --confirm={3}", "{1} is drained by")
		c.want(exitcode.Refused, "members demote {3} --yes", "{1} is drained by")
		c.want(exitcode.OK, "members remove {1} --dry-run")

		c.want(exitcode.OK, "members undrain {2} --yes", "{2} is no longer drained")
		c.want(exitcode.OK, "members undrain {2} --yes", "nothing changed")
		c.want(exitcode.OK, "members drain {3} --yes")
	})
}

func TestDrain_EndsWithTheRestartOrItsExpiry(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		// This is what a script does: the next drain waits until the previous member is back.
		for _, m := range c.machines {
			c.want(exitcode.OK, "members drain "+m.name+" --yes")
			c.restart(m, func() {})
		}

		c.want(exitcode.OK, "members drain {0} --yes --for 1m")
		c.want(exitcode.Refused, "members drain {1} --yes --timeout 5s", "{0} is drained")
		pass(time.Minute)
		c.want(exitcode.OK, "members drain {1} --yes --timeout 5s")
	})
}

func TestDrain_OutlastsItsLeaderAndDoesNotHinderARepair(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "members drain {1} --yes")
		c.kill(c.machines[0])
		pass(settleTime)

		drains := c.status().Drains
		if !slices.ContainsFunc(drains, func(d api.Drain) bool { return d.Member == c.machines[1].name }) {
			c.fail("the drains after an election are %+v", drains)
		}
		c.want(exitcode.OK, "members remove {0} --confirm={0}")
	})
}

func TestJoin_WaitsForTheLinksToAllVoters(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader := c.machines[0]
		m := c.addMachine()
		m.votes = true
		m.awaitsJoin = true
		c.mustStart(m)
		c.isolate(m, true, true)
		c.setCut(m, leader, false)
		c.setCut(leader, m, false)

		exit, output := c.tidalctl("join", "--endpoint", c.url(m), "--name", m.name, "--seed", c.url(leader), "--yes", "--timeout", "40s")
		if exit == exitcode.OK || !strings.Contains(output, c.machines[1].name) {
			c.fail("the join exits with %d, and must name the missing links:\n%s", exit, output)
		}
		if s := c.status(); s.Quorum.Voters != 3 || s.Next == nil || s.Next.Code != "learner_links" {
			c.fail("there are %d voters, and next is %+v", s.Quorum.Voters, s.Next)
		}
		c.want(exitcode.Refused, "members promote {3} --yes --timeout 10s", "could lose 0 instead of 1")

		c.reconnect(m)
		c.until("the promotion", func() bool { return c.status().Quorum.Voters == 4 })
	})
}

// A restart makes members forget or hide which links are missing.
func TestJoin_WaitsForTheLinksAcrossRestarts(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader := c.machines[0]
		m := c.addMachine()
		m.votes = true
		m.awaitsJoin = true
		c.mustStart(m)
		c.isolate(m, true, true)
		c.setCut(m, leader, false)
		c.setCut(leader, m, false)
		c.tidalctl("join", "--endpoint", c.url(m), "--name", m.name, "--seed", c.url(leader), "--yes", "--timeout", "40s")
		m.awaitsJoin = false

		for _, restarted := range []*machine{m, c.machines[1], c.machines[2], leader, m} {
			c.restartByCommand(restarted, func() { pass(settleTime) })
			pass(2 * settleTime)
			if s := c.status(); s.Quorum.Voters != 3 {
				c.fail("after the restart of %s, there are %d voters", restarted.name, s.Quorum.Voters)
			}
		}
	})
}

func TestAdvice_StartsWithTheStepThatRestoresWrites(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.inject(DiskHangs, c.machines[1])
		c.kill(c.machines[2])
		c.ledger.write(replicated)
		pass(2 * settleTime)

		var steps []string
		for _, step := range c.status().Steps {
			steps = append(steps, fmt.Sprint(step.Code, " ", step.Members, ": ", step.Gain))
		}
		want := []string{"down [" + c.machines[2].name + "]: writes resume", "disk_hangs [" + c.machines[1].name + "]: can lose 1"}
		if !slices.Equal(steps, want) {
			c.fail("the steps are %q, want %q", steps, want)
		}
		c.repairDisk(c.machines[1])
	})
}

func TestOutbox_ARejectedWriteIsReported(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[2]
		c.isolate(m, true, true)
		body := api.HardNeg{Collection: bulky, User: "ann", Item: "a", Op: "hide"}
		if r := c.request(http.MethodPost, c.url(m)+"/hardnegs?ack=local", body); !r.succeeded() {
			c.fail("the write is refused with %d: %s", r.status, r.body)
		}

		pass(settleTime)
		c.want(exitcode.OK, "collections delete "+bulky+" --confirm="+bulky+" --endpoint "+c.url(c.machines[0]))
		c.reconnect(m)
		pass(2 * settleTime)

		c.want(exitcode.OK, "events", "outbox_rejected")
		metrics := string(c.request(http.MethodGet, "http://"+m.Metrics+"/metrics", nil).body)
		if !strings.Contains(metrics, "tidal_outbox_rejected_total 1") || !strings.Contains(metrics, "tidal_outbox_delivered_total 0") {
			c.fail("the metrics do not count the write as rejected")
		}
	})
}

func TestReplacement_WaitsWhileTheOldMemberHasQueuedWrites(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		old := c.machines[2]
		c.want(exitcode.OK, "partition --isolate {2} --for 10m --confirm={2}")
		writer := c.queueOn(old, 4)
		pass(time.Minute)

		candidate := api.JoinRequest{
			Name: old.name, Incarnation: strings.Repeat("ab", 16), Capabilities: fmt.Sprint(uint64(ident.Supported)),
			GRPCAddr: "elsewhere.test:9601", HTTPAddr: "elsewhere.test:9501",
		}
		r := c.request(http.MethodPost, c.url(c.machines[0])+"/cluster/join", candidate)
		if r.status != http.StatusConflict || !strings.Contains(string(r.body), "4 queued ack=local writes") {
			c.fail("the join of a replacement gets %d %s", r.status, r.body)
		}

		c.want(exitcode.OK, "heal {2}")
		writer.audit()
	})
}

// The status that this endpoint leads tidalctl to is the leader's, but the writes to rescue are the endpoint's own.
func TestReconcile_RescuesThroughTheOnlyLinkThatWorks(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[2]
		c.isolate(m, true, true)
		writer := c.queueOn(m, 5)
		c.setCut(m, c.machines[1], false)
		c.setCut(c.machines[1], m, false)
		pass(3 * time.Second) // A little later, leadership would move to the member that reaches both.

		at := "--endpoint " + c.url(m)
		c.want(exitcode.Refused, "members remove {2} --dry-run", at+" reconcile {1}")
		c.want(exitcode.NoLeader, at+" reconcile {0}", "reconcile {1}")
		c.want(exitcode.OK, at+" reconcile {1}")
		c.kill(m)
		writer.audit()
	})
}

func TestDrain_WarnsIfSomeoneElseHasDrainedTheMember(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[1]
		c.post("/cluster/members/drain", api.DrainRequest{Name: m.name, By: "bob", Reason: "kernel"})

		c.want(exitcode.OK, "members drain {1} --yes", "{1} is drained by bob (kernel) too", "drain it again")
		c.want(exitcode.OK, "status", "{1} is drained by bob")
		c.want(exitcode.Timeout, "reseed {2} --confirm={2} --timeout 10s", "{1} is drained by bob")
	})
}

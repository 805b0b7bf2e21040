//go:build full || soak

package operator

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

// acknowledgesWrite reports whether m acknowledges a quorum write of the item.
func (c *cluster) acknowledgesWrite(m *machine, item string) bool {
	return c.request(http.MethodPost, c.url(m)+"/items", map[string]string{"id": item}).succeeded()
}

// deleteReplicaFiles deletes the files that match pattern from a subdirectory of m's replica.
func (c *cluster) deleteReplicaFiles(m *machine, subdirectory, pattern string) {
	disk := c.site.(*Simulated).machines[m.name].disk
	dir := path.Join(simulatedDir, "groups/0", subdirectory)
	names, err := disk.List(dir)
	if err != nil {
		c.fail("%v", err)
	}

	for _, name := range names {
		if matches, _ := path.Match(pattern, name); !matches {
			continue
		}
		if err := disk.RemoveAll(path.Join(dir, name)); err != nil {
			c.fail("%v", err)
		}
	}
}

func TestDeletedDirectory_DoesNotCountTowardsAQuorum(t *testing.T) {
	for name, victim := range map[string]int{"leader": 0, "follower": 1} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				c.kill(c.machines[2])
				pass(settleTime)
				c.deleteDirectory(c.machines[victim])

				if c.acknowledgesWrite(c.machines[0], "lamp") {
					c.fail("a write was acknowledged with only one durable copy")
				}
			})
		})
	}
}

// The queue is then only in the member's open files, so the restart that replaces the member would lose it.
func TestDeletedDirectory_HandsOverItsQueue(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, m := c.machines[0], c.machines[2]
		c.acknowledgesWrite(leader, "lamp")
		c.isolate(m, true, true)
		c.queueViews(m, "lamp", 7)

		c.deleteDirectory(m)
		if r := c.request(http.MethodPost, c.url(m)+"/signals?ack=local", map[string]string{"item": "lamp", "signal": "view"}); r.succeeded() {
			c.fail("a view was accepted without a data directory")
		}
		pass(settleTime)
		c.reconnect(m)
		pass(rescueTime)

		c.wantHandedOver(m, leader, "lamp", 7)
	})
}

func TestDeletedDirectory_IsNotStoppedWhileItHasTheOnlyCopyOfItsQueue(t *testing.T) {
	type obstacle struct{ begin, end func(*cluster) }
	for name, o := range map[string]obstacle{
		"a partition": {
			func(c *cluster) { c.isolate(c.machines[2], true, true) },
			func(c *cluster) { c.reconnect(c.machines[2]) },
		},
		"a drill": {
			func(c *cluster) { c.want(exitcode.OK, "partition --isolate {2} --for 5m --confirm={2}") },
			func(c *cluster) { c.want(exitcode.OK, "heal {2}") },
		},
		"an outage": {
			func(c *cluster) { c.kill(c.machines[0]); c.kill(c.machines[1]) },
			func(c *cluster) { c.mustStart(c.machines[0]); c.mustStart(c.machines[1]) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				m := c.machines[2]
				c.acknowledgesWrite(c.machines[0], "lamp")
				o.begin(c)
				c.queueViews(m, "lamp", 7)
				c.deleteDirectory(m)
				pass(time.Minute)

				const loss = "7 queued ack=local writes"
				c.want(exitcode.Refused, "members restart {2} --exec false --yes", loss, "--override last_copy", "nothing changed")
				c.want(exitcode.Refused, "members drain {2} --dry-run", loss)
				c.want(exitcode.OK, "members restart {2} --exec false --dry-run --override last_copy")
				if name != "an outage" {
					c.want(exitcode.Refused, "members drain {2} --yes --timeout 5s", loss)
					c.want(exitcode.OK, "members drain {2} --yes --override last_copy")
				}

				o.end(c)
				pass(rescueTime)
				c.wantHandedOver(m, c.machines[0], "lamp", 7)
				c.want(exitcode.OK, "members restart {2} --exec false --dry-run")
			})
		})
	}
}

// The outbox fails along with the directory, but it still has the queue in memory.
func TestDeletedDirectory_IsRescuedByAReconcile(t *testing.T) {
	commands := map[string]string{"as the named member": "reconcile {2} --with {1}", "as the observer": "reconcile {1} --with {2}"}
	for name, reconcile := range commands {
		for _, partnerViews := range []int{0, 2} {
			t.Run(fmt.Sprintf("%s, %d views on the partner", name, partnerViews), func(t *testing.T) {
				scenario(t, Incident{Voters: 3}, func(c *cluster) {
					stopped, partner, m := c.machines[0], c.machines[1], c.machines[2]
					c.acknowledgesWrite(stopped, "lamp")
					c.kill(stopped)
					c.kill(partner)
					pass(settleTime)
					c.queueViews(m, "lamp", 7)
					c.site.Delete(m.name)
					pass(settleTime)
					c.mustStart(partner)
					pass(settleTime)
					c.queueViews(partner, "lamp", partnerViews)

					const restart = "members restart {2} --exec false --dry-run"
					c.want(exitcode.Refused, restart, "7 queued ack=local writes", "tidalctl reconcile {2}")
					if partnerViews == 0 {
						c.want(exitcode.OK, reconcile, "{1} received 7 writes")
					} else {
						c.want(exitcode.OK, reconcile, "{1} received 7 writes", "{2} cannot store")
					}
					c.want(exitcode.OK, reconcile)
					c.want(exitcode.OK, restart)
					if _, output := c.tidalctl("quarantine", "show", m.name); strings.Contains(output, "tidalctl reconcile") {
						c.fail("the advice is still to reconcile:\n%s", output)
					}

					c.kill(m)
					c.kill(partner)
					c.mustStart(partner)
					c.mustStart(stopped)
					pass(rescueTime)
					c.wantHandedOver(partner, stopped, "lamp", uint64(7+partnerViews))
				})
			})
		}
	}
}

// An exchange that protects no write must not look like a success.
func TestDeletedDirectory_CannotReceiveAQueue(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[2]
		c.acknowledgesWrite(c.machines[0], "lamp")
		c.kill(c.machines[1])
		c.site.Delete(m.name)
		pass(time.Minute)
		c.queueViews(c.machines[0], "lamp", 3)

		for _, reconcile := range []string{"reconcile {2} --with {0}", "reconcile {0} --with {2}"} {
			c.want(exitcode.Failed, reconcile, "{2} cannot store")
		}
	})
}

// The queue is still on disk, but no process can start from that directory to deliver it.
func TestDeletedReplica_ProtectsItsIntactQueue(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.stopMajority()
		if err := c.site.(*Simulated).machines[m.name].disk.RemoveAll(path.Join(simulatedDir, "groups")); err != nil {
			c.fail("%v", err)
		}
		pass(time.Minute)

		c.want(exitcode.Refused, "members restart {0} --exec false --yes", "could not deliver its 20 queued ack=local writes")
	})
}

// The status lists no links for a closed replica, and it still collects that member's report during a drill.
func TestDeletedDirectory_CannotHandOverItsQueueDuringADrill(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "partition --isolate {2} --for 5m --confirm={2}")
		c.queueOn(c.machines[2], 3)
		c.deleteDirectory(c.machines[2])
		pass(settleTime)

		for _, command := range []string{"members remove {2}", "members replace {2} --override lost"} {
			c.want(exitcode.Refused, command+" --dry-run", "cannot hand over its 3 queued")
			c.want(exitcode.Refused, command+" --confirm={2}", "cannot hand over its 3 queued")
		}
	})
}

func TestDeletedDirectory_IsExplainedAsMissingFiles(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.deleteDirectory(c.machines[1])
		pass(time.Minute)

		c.want(exitcode.OK, "status", "lost_group", "Move them back")
		c.want(exitcode.OK, "quarantine show {1}", "move it back")
		c.want(exitcode.OK, "why {1}", "tidalctl explain lost_group")
		if _, output := c.tidalctl("why", c.machines[1].name); strings.Contains(output, "it is well") || strings.Contains(output, "reseed has been pending") {
			c.fail("why calls the member well, or expects a reseed:\n%s", output)
		}

		// Moving the files back would avoid the recovery.
		c.site.Delete(c.machines[2].name)
		pass(time.Minute)
		c.want(exitcode.OK, "status", "Move them back", "tidalctl recover plan")
	})
}

func TestDeletedDirectory_BlocksADrainAtOnce(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.deleteDirectory(c.machines[1])

		c.want(exitcode.Refused, "members drain {2} --yes --timeout 10s", "nothing changed")
	})
}

func TestDeletedDirectory_IsReportedInAnIdleCluster(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.deleteDirectory(c.machines[1])
		pass(7 * time.Second)

		s := c.status()
		if s.Quorum.Up != 2 || s.Verdict.CanLose != 0 {
			c.fail("%d voters are up and the cluster can lose %d, want 2 and 0", s.Quorum.Up, s.Verdict.CanLose)
		}

		_, output := c.tidalctl("quarantine", "show", c.machines[1].name)
		if strings.Contains(output, "tidalctl reseed") || !strings.Contains(output, "tidalctl members replace") {
			c.fail("want a replacement instead of a reseed:\n%s", output)
		}
	})
}

// A member may be quarantined while only some of its files are gone, as in the middle of an "rm -rf".
func TestDeletedDirectory_NeedsAReplacementWhicheverFileGoesFirst(t *testing.T) {
	deletions := map[string]func(*cluster, *machine){
		"only the state": func(c *cluster, m *machine) {
			c.deleteReplicaFiles(m, "", "state-*")
			c.ledger.load(6)
		},
		"the log first": func(c *cluster, m *machine) {
			c.deleteReplicaFiles(m, "log-000001", "*.wal")
			c.acknowledgesWrite(c.machines[0], "lamp")
			c.deleteDirectory(m)
		},
	}

	for name, deleteFiles := range deletions {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				deleteFiles(c, c.machines[1])
				pass(time.Minute)

				c.want(exitcode.OK, "quarantine show {1}", "tidalctl members replace {1}")
				if s := c.status(); s.Quorum.Up != 2 {
					c.fail("%d voters are up, want 2", s.Quorum.Up)
				}
			})
		})
	}
}

// Two of three disks are lost, so the status and the recovery plan must both say that the majority is gone.
func TestDeletedDirectory_AndALostDiskNeedARecovery(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		survivor := c.machines[0]
		c.deleteDirectory(c.machines[1])
		if !c.acknowledgesWrite(survivor, "lamp") {
			c.fail("two intact voters do not acknowledge a write")
		}
		pass(settleTime)

		c.inject(DiskLost, c.machines[2])
		pass(time.Minute)
		if c.acknowledgesWrite(survivor, "desk") {
			c.fail("a write was acknowledged with only one intact voter")
		}
		if next := c.status().Next; next == nil || next.Code != "majority_lost" {
			c.fail("the advice is %+v, want majority_lost", next)
		}

		c.kill(c.machines[1]) // A recovery refuses to remove a member that still responds.
		plan := filepath.Join(c.dir, "plan.json")
		c.want(exitcode.OK, "recover plan --out "+plan)
		c.want(exitcode.OK, "recover apply "+plan+" --confirm={0}")
		pass(settleTime)
		if !c.get(survivor, "/items/lamp").succeeded() {
			c.fail("the recovery lost an acknowledged write")
		}
	})
}

func TestRestart_AcceptsTheReplacementOfADeletedDirectory(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[1]
		c.deleteDirectory(m)
		pass(time.Minute)

		if exit, output, restarted := c.restartByCommand(m, func() {}); exit != exitcode.OK || !restarted {
			c.fail("the restart exits with %d:\n%s", exit, output)
		}
	})
}

// stopMajority leaves the first member without a quorum, and with 20 queued views of the item "lamp".
func (c *cluster) stopMajority() (survivor *machine) {
	survivor = c.machines[0]
	c.acknowledgesWrite(survivor, "lamp")
	c.kill(c.machines[1])
	c.kill(c.machines[2])
	pass(settleTime)

	c.queueViews(survivor, "lamp", 20)
	return survivor
}

func TestDeletedOutbox_IsWrittenAgain(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.stopMajority()
		if err := c.site.(*Simulated).machines[m.name].disk.RemoveAll(path.Join(simulatedDir, "outbox")); err != nil {
			c.fail("%v", err)
		}
		pass(2 * time.Second)

		c.kill(m)
		for _, stopped := range c.machines {
			c.mustStart(stopped)
		}
		pass(rescueTime)
		c.wantHandedOver(m, c.machines[1], "lamp", 20)
	})
}

func TestDeletedDirectory_ProtectsItsQueueAtOnce(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.site.Delete(c.stopMajority().name)

		for range 20 {
			c.want(exitcode.Refused, "members restart {0} --exec false --yes", "20 queued ack=local writes", "nothing changed")
			pass(400 * time.Millisecond)
		}
	})
}

// The outbox fails a few seconds before the member is quarantined.
func TestDeletedDirectory_IsNotExplainedAsAFailedOutbox(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[2]
		c.deleteDirectory(m)
		c.request(http.MethodPost, c.url(m)+"/signals?ack=local", map[string]string{"item": "lamp", "signal": "view"})

		for range 10 {
			c.want(exitcode.OK, "status", "next: Files are missing on "+m.name)
			c.want(exitcode.OK, "why {2}", "next: Files are missing on "+m.name)
			pass(time.Second)
		}
	})
}

// An empty member cannot be admitted, or become ready, before the other voters have a quorum.
func TestRestart_AcceptsAnEmptyMemberThatWaitsForVoters(t *testing.T) {
	states := map[string]func(*cluster, *machine){
		"running":     func(*cluster, *machine) {},
		"quarantined": func(c *cluster, m *machine) { c.site.Delete(m.name) },
		"stopped":     (*cluster).kill,
	}

	for state, prepare := range states {
		for othersDown := 1; othersDown <= 2; othersDown++ {
			if state == "stopped" && othersDown == 2 { // Without any response, the command needs an override.
				continue
			}

			t.Run(fmt.Sprintf("%s, %d others down", state, othersDown), func(t *testing.T) {
				scenario(t, Incident{Voters: 3}, func(c *cluster) {
					m := c.machines[0]
					m.clusterID = c.id
					for _, other := range c.machines[1 : 1+othersDown] {
						c.kill(other)
					}
					prepare(c, m)
					pass(time.Minute)

					// The second restart finds the member empty already.
					for _, whileDown := range []func(){func() { c.site.Wipe(m.name) }, func() {}} {
						exit, output, restarted := c.restartByCommand(m, whileDown, "--override", "quorum", "--override", "clients")
						if exit != exitcode.OK || !restarted {
							c.fail("the restart exits with %d:\n%s", exit, output)
						}
					}
				})
			})
		}
	}
}

// A recovery can lose writes, so the advice suggests it only once the voter has had time to restart.
func TestCorruptLog_AndADeadVoterLeadToARecoveryAfterAMinute(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		dead, corrupt := c.machines[0], c.machines[1]
		c.writeItems(dead, "desk", 3)
		pass(100 * time.Millisecond) // Both followers receive the entries.
		c.kill(corrupt)
		c.kill(dead)
		corruptEntryOf("desk-2")(c, c.site.(*Simulated).machines[corrupt.name].disk)
		c.mustStart(corrupt)

		pass(10 * time.Second)
		c.want(exitcode.OK, "status", "Start tidald on {0}. To begin: tidalctl members restart {0}")

		pass(time.Minute)
		const advice = "Start tidald on {0}. If the data is gone: tidalctl recover plan"
		c.want(exitcode.OK, "status", advice)
		c.want(exitcode.OK, "why {0}", advice)
	})
}

// The recovery needs the corrupt member's disk, so the advice must not call its data lost.
func TestCorruptLog_AndALostDiskKeepEveryDisk(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		lost, corrupt := c.machines[0], c.machines[1]
		c.writeItems(lost, "desk", 3)
		pass(100 * time.Millisecond) // Both followers receive the entries.
		c.kill(corrupt)
		c.kill(lost)
		corruptEntryOf("desk-2")(c, c.site.(*Simulated).machines[corrupt.name].disk)
		c.mustStart(corrupt)
		c.site.Wipe(lost.name)
		lost.clusterID = c.id
		c.mustStart(lost)
		pass(time.Minute)

		c.want(exitcode.OK, "status", "Data on {0}, {1} is missing or corrupt. Keep every disk", "tidalctl recover plan")
	})
}

// A member cannot join without its directory, and only a new process creates another one.
func TestDeletedDirectory_EndsAMemberThatWaitsToJoin(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		m := c.machines[0]
		for _, stopped := range c.machines {
			c.kill(stopped)
		}
		c.site.Wipe(m.name)
		m.clusterID = c.id
		c.mustStart(m)
		pass(settleTime)

		c.site.Delete(m.name)
		m.deleted = true
		pass(settleTime)
		if err := c.site.Ended(m.name); !errors.Is(err, fs.ErrNotExist) {
			c.fail("the member ended with %v, want an error about its missing directory", err)
		}
	})
}

func TestDeletedDirectory_IsNamedInTheResponseToARecovery(t *testing.T) {
	scenario(t, Incident{Voters: 1}, func(c *cluster) {
		m := c.machines[0]
		c.site.Delete(m.name)
		m.deleted = true
		pass(settleTime)

		c.want(exitcode.Unreachable, "recover plan --out "+filepath.Join(c.dir, "plan.json"), "lost_group", "deleted or moved")
		for _, route := range []string{"/cluster/recover", "/cluster/recover/erasures", "/cluster/recover/log"} {
			if r := c.get(m, route); r.status != http.StatusServiceUnavailable {
				c.fail("GET %s returns status %d, want 503", route, r.status)
			}
		}
	})
}

// The stuck member has its data, so a plan must not give it up, even if another member could be the survivor.
func TestRecoverPlan_RefusesWhileASurvivorIsStuck(t *testing.T) {
	for _, nonVoters := range []int{0, 1} {
		t.Run(fmt.Sprintf("%d non-voters", nonVoters), func(t *testing.T) {
			scenario(t, Incident{Voters: 3, NonVoters: nonVoters}, func(c *cluster) {
				c.Faults = []Fault{{ReadsHang, 0}, {DirectoryDeleted, 2}, {DirectoryDeleted, 1}}
				c.suffer()
				pass(time.Minute)

				c.want(exitcode.Refused, "recover plan --out "+filepath.Join(c.dir, "plan.json"), "{0} is stuck", "tidalctl why {0}")
			})
		})
	}
}

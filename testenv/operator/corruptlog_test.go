//go:build full || soak

package operator

import (
	"bytes"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/wal"
)

// corruptEntryOf returns the damage that flips a bit in the log entry of an item.
func corruptEntryOf(item string) stateDamage {
	return func(c *cluster, d *disk) {
		for _, file := range d.Files(simulatedDir) {
			content, err := durable.ReadFile(d, file, 1<<30)
			at := bytes.Index(content, []byte(item))
			if err != nil || at < 0 || !strings.HasSuffix(file, ".wal") {
				continue
			}
			if err := d.Flip(file, int64(at), 0); err != nil {
				c.fail("%v", err)
			}
			return
		}
		c.fail("the log has no entry for %s", item)
	}
}

func TestRecovery_KeepsTheEntriesAfterACorruptOne(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, corrupt, survivor := c.machines[0], c.machines[1], c.machines[2]
		acknowledged := c.writeItems(leader, "desk", 3)
		pass(settleTime)
		c.kill(survivor)
		acknowledged = append(acknowledged, c.writeItems(leader, "lamp", 9)...)
		c.loseDiskAndState(leader, corrupt, survivor, corruptEntryOf("desk-2"))

		c.recoverAsAdvised(corrupt, survivor)
		c.wantItems(survivor, acknowledged)
	})
}

func TestRecovery_DiscardsTheEntriesAfterAGapOnlyWithAnOverride(t *testing.T) {
	for name, isAlone := range map[string]bool{"another survivor": false, "the survivor's own log": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				leader, corrupt, survivor := c.machines[0], c.machines[1], c.machines[2]
				c.kill(survivor)
				acknowledged := c.writeItems(leader, "lamp", 9)
				c.loseDiskAndState(leader, corrupt, survivor, corruptEntryOf("lamp-5"))
				if isAlone {
					c.kill(survivor)
					survivor = corrupt
				}

				plan := filepath.Join(c.dir, "plan.json")
				c.want(exitcode.Refused, "recover plan --out "+plan, "{1}'s log ends at index", "--override=newer_log")
				c.want(exitcode.OK, "recover plan --override=newer_log --out "+plan, "copy its data directory")
				if !isAlone {
					c.kill(corrupt)
				}
				c.want(exitcode.OK, "recover apply "+plan+" --confirm="+survivor.name)
				pass(settleTime)
				c.wantItems(survivor, acknowledged[:5])
			})
		})
	}
}

func TestRecovery_DiscardsACorruptLastEntryOnlyWithAnOverride(t *testing.T) {
	for name, isAlone := range map[string]bool{"another survivor": false, "the survivor's own log": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				leader, corrupt, survivor := c.machines[0], c.machines[1], c.machines[2]
				c.kill(survivor)
				acknowledged := c.writeItems(leader, "lamp", 9)
				c.loseDiskAndState(leader, corrupt, survivor, corruptEntryOf(acknowledged[8]))
				if isAlone {
					c.kill(survivor)
					survivor = corrupt
				}

				plan := filepath.Join(c.dir, "plan.json")
				c.want(exitcode.Refused, "recover plan --out "+plan, "{1}'s log ends at index", "Do not empty that data directory")
				c.want(exitcode.OK, "recover plan --override=newer_log --out "+plan, "copy its data directory")
				if !isAlone {
					c.kill(corrupt)
				}
				c.want(exitcode.OK, "recover apply "+plan+" --confirm="+survivor.name)
				pass(settleTime)
				c.wantItems(survivor, acknowledged[:8])
			})
		})
	}
}

func TestRecovery_ShowsNoCorruptTerm(t *testing.T) {
	corruptLastTerm := func(c *cluster, d *disk) {
		log, err := inspect.Find(d, simulatedDir, 0)
		if err != nil {
			c.fail("%v", err)
		}

		var last wal.FrameInfo
		_, err = wal.Scan(d, log.Dir, log.Group, func(f wal.FrameInfo) error {
			if len(f.Entries) > 0 {
				last = f
			}
			return nil
		})
		if err != nil {
			c.fail("%v", err)
		}

		const highestTermByte = 64 + 16 // The frame's header precedes its only record.
		if err := d.Flip(d.PathJoin(log.Dir, last.Segment), last.Offset+highestTermByte, 7); err != nil {
			c.fail("%v", err)
		}
	}

	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, corrupt, survivor := c.machines[0], c.machines[1], c.machines[2]
		c.kill(survivor)
		c.writeItems(leader, "lamp", 9)

		var status api.LocalStatus
		if !c.get(corrupt, "/cluster/status/local").decode(&status) {
			c.fail("%s has no status", corrupt.name)
		}
		c.loseDiskAndState(leader, corrupt, survivor, corruptLastTerm)

		end := fmt.Sprintf("{1}'s log ends at index %d in term %d,", status.Groups[0].LastIndex, status.Groups[0].Term)
		c.want(exitcode.Refused, "recover plan --out "+filepath.Join(c.dir, "plan.json"), end)
	})
}

func TestRecovery_NeedsNoOverrideIfTheSurvivorHasTheCorruptLastEntry(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, corrupt, survivor := c.machines[0], c.machines[1], c.machines[2]
		acknowledged := c.writeItems(leader, "lamp", 9)
		pass(100 * time.Millisecond) // The survivor receives the last entry, and no other entry follows it yet.
		c.kill(survivor)
		c.loseDiskAndState(leader, corrupt, survivor, corruptEntryOf(acknowledged[8]))

		_, _, notes := c.prepareTidalctl("recover", "plan", "--out", filepath.Join(c.dir, "first.json"))()
		if !strings.Contains(notes, "read it, stop "+corrupt.name+", and then run") {
			c.fail("the next step is not to stop %s:\n%s", corrupt.name, notes)
		}
		c.recoverAsAdvised(corrupt, survivor)
		c.wantItems(survivor, acknowledged)
	})
}

// corruptSegmentHeaders flips a bit in the header of each log segment, without which none of its frames can be read.
func corruptSegmentHeaders(c *cluster, d *disk) {
	for _, file := range d.Files(simulatedDir) {
		if !strings.HasSuffix(file, ".wal") {
			continue
		}
		if err := d.Flip(file, 0, 0); err != nil {
			c.fail("%v", err)
		}
	}
}

func TestRecovery_DiscardsALogWithAnUnknownEndOnlyWithAnOverride(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, corrupt, survivor := c.machines[0], c.machines[1], c.machines[2]
		c.kill(survivor)
		c.writeItems(leader, "lamp", 9)
		c.loseDiskAndState(leader, corrupt, survivor, corruptSegmentHeaders)

		plan := filepath.Join(c.dir, "plan.json")
		c.want(exitcode.Refused, "recover plan --out "+plan, "the end of {1}'s log is unreadable or missing")
		c.want(exitcode.OK, "recover plan --override=newer_log --out "+plan, "copy its data directory")
	})
}

func TestReseed_IsRefusedWithoutALeader(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, corrupt, stale := c.machines[0], c.machines[1], c.machines[2]
		c.kill(stale)
		c.writeItems(leader, "lamp", 9)
		c.loseDiskAndState(leader, corrupt, stale, corruptEntryOf("lamp-5"))
		c.kill(leader)

		reseed := "reseed " + corrupt.name
		c.want(exitcode.Refused, reseed+" --dry-run", "needs a leader")
		c.want(exitcode.Refused, reseed+" --dry-run --from "+stale.name, "needs a leader")
		c.want(exitcode.Refused, reseed+" --confirm="+corrupt.name, "needs a leader")

		_, advice := c.tidalctl("quarantine", "show", corrupt.name)
		if strings.Contains(advice, "tidalctl reseed") || !strings.Contains(advice, "needs a leader") {
			c.fail("quarantine show advises a reseed without a leader:\n%s", advice)
		}
	})
}

// The plan says to stop the member and to empty its directory, and either step can destroy its queue.
func TestRecovery_RescuesTheQueueOfAMemberThatItGivesUp(t *testing.T) {
	for name, damage := range map[string]func(*cluster, *machine){
		"a deleted directory": (*cluster).deleteDirectory,
		"a corrupt state": func(c *cluster, m *machine) {
			c.restart(m, func() { corruptTables(c, c.site.(*Simulated).machines[m.name].disk) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				lost, survivor, queuing := c.machines[0], c.machines[1], c.machines[2]
				c.writeItems(lost, "lamp", 3)
				c.queueViews(queuing, "lamp-0", 2)
				pass(settleTime)
				c.kill(lost)
				c.kill(survivor)
				pass(settleTime)

				c.queueViews(queuing, "lamp-0", 5)
				damage(c, queuing)
				c.site.Wipe(lost.name)
				c.mustStart(lost)
				c.mustStart(survivor)
				pass(rescueTime)

				const rescue = "reconcile {2} --with {1}"
				plan := "recover plan --out " + filepath.Join(c.dir, "first.json")
				c.want(exitcode.Refused, plan, "last_copy", "5 queued ack=local writes", "tidalctl "+rescue)
				c.want(exitcode.OK, plan+" --override=last_copy", "5 queued ack=local writes")

				c.want(exitcode.OK, rescue)
				c.recoverAsAdvised(queuing, survivor)
				pass(rescueTime)
				c.wantHandedOver(survivor, survivor, "lamp-0", 7)
			})
		})
	}
}

func TestRecovery_DiscardsAMissingLogOnlyWithAnOverride(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, moved, survivor := c.machines[0], c.machines[1], c.machines[2]
		c.kill(survivor)
		c.writeItems(leader, "lamp", 9)
		c.kill(leader)
		c.site.Wipe(leader.name)
		c.deleteDirectory(moved)
		pass(settleTime)
		c.mustStart(leader)
		c.mustStart(survivor)
		pass(rescueTime)

		plan := "recover plan --out " + filepath.Join(c.dir, "plan.json")
		c.want(exitcode.Refused, plan, "{1}'s log reached index", "committed entries", "move them back", "--override=newer_log")
		c.want(exitcode.OK, plan+" --override=newer_log", "The writes that only {1} has")
	})
}

func TestRecovery_CombinesLogsThatAreCorruptInDifferentPlaces(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, longer, shorter := c.machines[0], c.machines[1], c.machines[2]
		acknowledged := c.writeItems(leader, "desk", 9)
		pass(100 * time.Millisecond) // Both followers receive the last entry.
		c.kill(shorter)
		acknowledged = append(acknowledged, c.writeItems(leader, "lamp", 9)...)
		corruptEntryOf("desk-6")(c, c.site.(*Simulated).machines[shorter.name].disk)
		c.loseDiskAndState(leader, longer, shorter, corruptEntryOf("desk-2"))

		c.recoverAsAdvised(shorter, longer)
		c.wantItems(longer, acknowledged)
	})
}

// The state of a new cluster has not been flushed, so only the entries in the plan have activated the capabilities.
func TestRecovery_ReservesIndexesIfTheStateIsOlderThanTheCapability(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader, survivor := c.machines[0], c.machines[1]
		c.writeItems(leader, "lamp", 9)
		for _, m := range c.machines {
			c.kill(m)
		}
		corruptEntryOf("lamp-5")(c, c.site.(*Simulated).machines[survivor.name].disk)
		c.mustStart(survivor)
		pass(rescueTime)

		plan := filepath.Join(c.dir, "plan.json")
		c.want(exitcode.OK, "recover plan --override=newer_log --out "+plan)
		_, output := c.tidalctl("recover", "apply", plan, "--confirm="+survivor.name)
		match := regexp.MustCompile(`before the recovery\s+(\d+)`).FindStringSubmatch(output)
		if match == nil {
			c.fail("the recovery has failed:\n%s", output)
		}
		pass(settleTime)

		kept, _ := strconv.Atoi(match[1])
		if r := c.get(survivor, "/items/lamp-5?min_index="+strconv.Itoa(kept+1)); r.status != http.StatusGone {
			c.fail("a read at the index of a lost write gets %d %s", r.status, r.body)
		}
	})
}

//go:build full || soak

package operator

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/base/durable"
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

//go:build full || soak

package operator

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// stateDamage is a way to corrupt the state of a stopped member.
type stateDamage func(c *cluster, d *disk)

// corruptTables flips a bit in the first block of each table, so that the state cannot even be inspected.
func corruptTables(c *cluster, d *disk) {
	corrupted := 0
	for _, file := range d.Files(simulatedDir) {
		isStateTable := strings.Contains(file, "/state-") && strings.HasSuffix(file, ".sst")
		if !isStateTable {
			continue
		}
		if err := d.Flip(file, 20, 0); err != nil {
			c.fail("%v", err)
		}
		corrupted++
	}

	if corrupted == 0 {
		c.fail("the state has no tables to corrupt")
	}
}

// preventOpening makes the state fail to open, although an inspection can read it. Corruption has that effect if it is in a
// block that only the replica reads.
func preventOpening(_ *cluster, d *disk) {
	d.SetFault(func(op simfs.Op) (f simfs.Fault) {
		if op.Kind == simfs.OpCreate && strings.Contains(op.Path, "/state-") {
			f.Err = errors.New("checksum mismatch")
		}
		return f
	})
}

// writeItems writes count items through m, and returns their ids.
func (c *cluster) writeItems(m *machine, prefix string, count int) (ids []string) {
	for i := range count {
		id := fmt.Sprintf("%s-%d", prefix, i)
		if r := c.request(http.MethodPost, c.url(m)+"/items", map[string]string{"id": id}); !r.succeeded() {
			c.fail("write %s: %d %s", id, r.status, r.body)
		}
		ids = append(ids, id)
	}
	return ids
}

// loseDiskAndState destroys the disk of lost, and damages the state of corrupt. It then starts both, along with the stopped
// survivor.
func (c *cluster) loseDiskAndState(lost, corrupt, survivor *machine, damage stateDamage) {
	c.kill(corrupt)
	c.kill(lost)
	c.site.Wipe(lost.name)
	damage(c, c.site.(*Simulated).machines[corrupt.name].disk)

	for _, m := range []*machine{lost, corrupt, survivor} {
		c.mustStart(m)
	}
	pass(rescueTime)
}

// recoverAsAdvised follows the advice of status, and of the plan, which is to stop corrupt. It returns the arguments that
// apply the plan.
func (c *cluster) recoverAsAdvised(corrupt, survivor *machine) (apply string) {
	plan := filepath.Join(c.dir, "plan.json")
	c.want(exitcode.OK, "status", "tidalctl recover plan")
	c.want(exitcode.OK, "recover plan --out "+plan)
	c.kill(corrupt)

	apply = "recover apply " + plan + " --confirm=" + survivor.name
	c.want(exitcode.OK, apply)
	pass(settleTime)
	return apply
}

// wantItems checks that m serves all of the items, and accepts new writes.
func (c *cluster) wantItems(m *machine, ids []string) {
	for _, id := range ids {
		if r := c.get(m, "/items/"+id); !r.succeeded() {
			c.fail("the acknowledged item %s is lost: %d %s", id, r.status, r.body)
		}
	}
	c.writeItems(m, "after", 1)
}

func TestRecovery_KeepsTheLogOfAMemberWithACorruptState(t *testing.T) {
	for name, damage := range map[string]stateDamage{"unreadable": corruptTables, "readable but closed": preventOpening} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				leader := c.machines[0]
				corrupt := c.machines[1]
				survivor := c.machines[2]

				c.kill(survivor)
				acknowledged := c.writeItems(leader, "lamp", 9)
				c.loseDiskAndState(leader, corrupt, survivor, damage)

				apply := c.recoverAsAdvised(corrupt, survivor)
				c.wantItems(survivor, acknowledged)
				c.want(exitcode.OK, apply, "already been applied")

				c.restart(survivor, func() {})
				for _, m := range []*machine{leader, corrupt} {
					m.wiped = true
					c.rejoin(m)
				}
				c.awaitHealthy("the members have rejoined")
				c.wantItems(corrupt, acknowledged)
			})
		})
	}
}

func TestRecovery_KeepsShardedWritesFromAnotherLog(t *testing.T) {
	scenario(t, Incident{Voters: 3, Shards: true, Copies: 3}, func(c *cluster) {
		leader := c.machines[0]
		corrupt := c.machines[1]
		survivor := c.machines[2]

		c.kill(survivor)
		pass(settleTime)
		before := len(c.ledger.items)
		c.ledger.writeToShards()
		if len(c.ledger.items) < before+shardWrites {
			c.fail("the shards have rejected writes")
		}

		c.loseDiskAndState(leader, corrupt, survivor, corruptTables)
		c.recoverAsAdvised(corrupt, survivor)
		pass(rescueTime)
		for _, it := range c.ledger.items[before:] {
			if status := c.ledger.find(it); status != http.StatusOK {
				c.fail("the acknowledged item %+v is lost: %d", it, status)
			}
		}
	})
}

func TestRecovery_ReplacesTheSurvivorsUncommittedEntries(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		survivor := c.machines[0]
		corrupt := c.machines[1]
		lost := c.machines[2]

		// The leader appends a write that no follower receives, and the next leader reuses its index.
		c.kill(corrupt)
		c.kill(lost)
		c.request(http.MethodPost, c.url(survivor)+"/items", map[string]string{"id": "unacknowledged"})
		c.kill(survivor)
		c.mustStart(corrupt)
		c.mustStart(lost)
		pass(rescueTime)

		acknowledged := c.writeItems(lost, "lamp", 9)
		c.loseDiskAndState(lost, corrupt, survivor, corruptTables)
		c.recoverAsAdvised(corrupt, survivor)

		c.restart(survivor, func() {})
		pass(settleTime)
		c.wantItems(survivor, acknowledged)
		if r := c.get(survivor, "/items/unacknowledged"); r.status != http.StatusNotFound {
			c.fail("the replaced write has taken effect: %d %s", r.status, r.body)
		}
	})
}

func TestRecovery_KeepsAMembershipChangeThatTheSurvivorMissed(t *testing.T) {
	scenario(t, Incident{Voters: 3, NonVoters: 1}, func(c *cluster) {
		leader := c.machines[0]
		corrupt := c.machines[1]
		survivor := c.machines[2]

		c.kill(survivor)
		c.kill(c.machines[3])
		pass(settleTime)
		c.want(exitcode.OK, "members remove {3} --confirm={3}")
		acknowledged := c.writeItems(leader, "lamp", 9)
		c.loseDiskAndState(leader, corrupt, survivor, corruptTables)

		plan := filepath.Join(c.dir, "plan.json")
		c.want(exitcode.OK, "recover plan --out "+plan)
		c.kill(corrupt)
		c.want(exitcode.OK, "recover apply "+plan+" --confirm={2}")
		pass(settleTime)
		c.wantItems(survivor, acknowledged)
	})
}

//go:build full || soak

package operator

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

// takeImage takes an image of m's disk, and returns a function that restarts m from it.
func (c *cluster) takeImage(m *machine) (rollBack func()) {
	simulated := c.site.(*Simulated).machines[m.name]
	c.kill(m)
	image := simulated.disk.Clone()
	c.mustStart(m)
	pass(settleTime)

	return func() {
		c.kill(m)
		simulated.disk.FS = image
		c.mustStart(m)
		pass(settleTime)
	}
}

func TestBackupSave_RefusesAStoreWithWritesThatTheClusterHasLost(t *testing.T) {
	const lostWrites = 10

	for name, test := range map[string]struct {
		follows     bool
		laterWrites int
	}{
		"behind the log":       {follows: true},
		"past the log":         {follows: true, laterWrites: 2 * lostWrites},
		"behind a full backup": {},
		"past a full backup":   {laterWrites: 2 * lostWrites},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 1}, func(c *cluster) {
				write := func(n int) {
					for range n {
						c.ledger.write(replicated)
					}
				}
				rollBack := c.takeImage(c.machines[0])

				store := c.t.TempDir()
				c.want(exitcode.OK, "backup save "+store)
				write(lostWrites)
				if test.follows {
					stop := c.followInto(store)
					pass(settleTime)
					stop()
				} else {
					c.want(exitcode.OK, "backup save "+store)
				}
				_, before := c.tidalctl("backup", "list", store)

				rollBack()

				// Only its term identifies a full backup's last entry, and a lone voter has just used the lost term again.
				c.kill(c.machines[0])
				c.mustStart(c.machines[0])
				pass(settleTime)
				write(test.laterWrites)

				c.want(exitcode.Failed, "backup save "+store+" --dry-run", "use another store")
				c.want(exitcode.Failed, "backup save "+store, "use another store")
				if _, after := c.tidalctl("backup", "list", store); after != before {
					c.fail("the store has changed from\n%s\nto\n%s", before, after)
				}
				c.want(exitcode.OK, "backup save "+c.t.TempDir())
			})
		})
	}
}

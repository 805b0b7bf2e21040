//go:build full || soak

package operator

import (
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/backup"
)

// lostWrites is how many writes a store has that its cluster loses.
const lostWrites = 10

// whileStopped stops all members, calls change for each of them, and starts them again.
func (c *cluster) whileStopped(change func(m *machine)) {
	for _, m := range c.machines {
		c.kill(m)
	}
	for _, m := range c.machines {
		change(m)
		c.mustStart(m)
	}
	pass(settleTime)
}

// takeImages takes an image of every disk, and returns a function that restarts the members from them.
func (c *cluster) takeImages() (rollBack func()) {
	restores := map[*machine]func(){}
	c.whileStopped(func(m *machine) {
		simulated := c.site.(*Simulated).machines[m.name]
		image := simulated.disk.Clone()
		restores[m] = func() { simulated.disk.FS = image }
	})

	return func() {
		c.whileStopped(func(m *machine) { restores[m]() })

		// Only its term identifies a full backup's last entry, and the members have just used the lost term again.
		c.whileStopped(func(*machine) {})
	}
}

func (c *cluster) writeToLedger(n int) {
	for range n {
		c.ledger.write(replicated)
	}
}

// recordedForks returns how many forks store has recorded.
func (c *cluster) recordedForks(store string) int {
	files, err := backup.Dir{Path: store}.List(c.t.Context(), "")
	if err != nil {
		c.t.Fatal(err)
	}

	forks := 0
	for _, file := range files {
		if strings.Contains(file.Name, backup.PoliciesDirectory+"/forked-") {
			forks++
		}
	}
	return forks
}

// forkedStore describes a store that has writes that its cluster has lost.
type forkedStore struct {
	in          Incident
	isEncrypted bool
	follows     bool // the store has the lost writes in its log, and not in a full backup
	laterWrites int  // how many writes the cluster takes after the loss
}

// fork returns the path of the store, and the flags that a command needs to write to it.
func (f forkedStore) fork(c *cluster) (store string, flags []string) {
	if f.isEncrypted {
		identity, err := age.GenerateHybridIdentity()
		if err != nil {
			c.t.Fatal(err)
		}
		flags = []string{"--recipient", identity.Recipient().String()}
	}

	store = c.t.TempDir()
	rollBack := c.takeImages()
	c.want(exitcode.OK, saveCommand(store, flags...))

	c.writeToLedger(lostWrites)
	if f.in.Shards {
		c.ledger.writeToShards()
	}
	if f.follows {
		stop := c.followInto(store, flags...)
		pass(settleTime)
		stop()
	} else {
		c.want(exitcode.OK, saveCommand(store, flags...))
	}

	rollBack()
	c.writeToLedger(f.laterWrites)
	return store, flags
}

func saveCommand(store string, flags ...string) string {
	return "backup save " + store + " " + strings.Join(flags, " ")
}

func TestBackupSave_RefusesAStoreWithWritesThatTheClusterHasLost(t *testing.T) {
	const past = 2 * lostWrites

	alone := Incident{Voters: 1}
	sharded := Incident{Voters: 3, Shards: true}
	distant := Incident{Voters: 3, World: Apart(3, greatestRoundTrip)}

	for name, test := range map[string]forkedStore{
		"behind the log":                  {in: alone, follows: true},
		"past the log":                    {in: alone, follows: true, laterWrites: past},
		"behind a full backup":            {in: alone},
		"past a full backup":              {in: alone, laterWrites: past},
		"past an encrypted log":           {in: alone, isEncrypted: true, follows: true, laterWrites: past},
		"past an encrypted full backup":   {in: alone, isEncrypted: true, laterWrites: past},
		"past the log, with shards":       {in: sharded, follows: true, laterWrites: past},
		"past a full backup, with shards": {in: sharded, laterWrites: past},
		"past the log, over a distance":   {in: distant, follows: true, laterWrites: past},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, test.in, func(c *cluster) {
				store, flags := test.fork(c)
				save := saveCommand(store, flags...)
				_, before := c.tidalctl("backup", "list", store)

				c.want(exitcode.Failed, save+" --dry-run", "use another store")
				if got := c.recordedForks(store); got != 0 {
					c.fail("the dry run has recorded %d forks in the store", got)
				}

				c.want(exitcode.Failed, save, "use another store")
				if got := c.recordedForks(store); got != 1 {
					c.fail("the store has %d records of forks, want 1", got)
				}

				if _, after := c.tidalctl("backup", "list", store); after != before {
					c.fail("the store has changed from\n%s\nto\n%s", before, after)
				}
				c.want(exitcode.OK, saveCommand(c.t.TempDir()))
			})
		})
	}
}

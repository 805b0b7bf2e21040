//go:build full || soak

package operator

import (
	"slices"
	"testing"

	table "github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/testenv"
)

func TestTable_TheOperatorSuffersTheFaultsOfDrills(t *testing.T) {
	needNoOperator := []Kind{table.Restarted, table.Delayed}
	for _, row := range table.All() {
		drawn := slices.ContainsFunc(faults(), func(f fault) bool { return f.kind == row.Kind })
		if !drawn && !slices.Contains(needNoOperator, row.Kind) {
			t.Errorf("no incident has the fault %s", row.Kind)
		}
	}
}

// Drills announce harm by the column Counts. Here every write needs the member that has the fault.
func TestTable_SaysWhetherAMemberCountsForAMajority(t *testing.T) {
	testenv.Long(t)
	lasting := []Kind{Isolated, Killed, Paused, SlowSyncs, DiskHangs, ThinLink, Starved}
	for _, row := range table.All() {
		if !slices.Contains(lasting, row.Kind) {
			continue
		}
		t.Run(string(row.Kind), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
				c.inject(row.Kind, c.machines[1])
				c.traffic.stop()
				c.kill(c.machines[2])
				pass(settleTime)

				if wrote := c.ledger.write(replicated); wrote != row.Counts {
					c.fail("a write succeeds: %t; the table says %t", wrote, row.Counts)
				}
			})
		})
	}
}

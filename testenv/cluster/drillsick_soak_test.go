//go:build soak

package cluster

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestSoak_DrillSlowLeader(t *testing.T) {
	// Other tests share the machine, so the steps get more time.
	if exit := runDrillIn(t, t.TempDir(), "slow-leader", "--timeout", "1m"); exit != exitcode.OK {
		t.Errorf("the drill ended with %d", exit)
	}
}

// Each sickness has an effect that the members notice, and each way to end one works. Slowness is looked for on members that had no
// fault before, because the symptoms of one take seconds to pass.
func TestSoak_DrillOfSickMembers(t *testing.T) {
	runDrillFile(t, t.TempDir(), `
limits: {pause: none}
steps:
  - run: echo {leader.url} | grep ^https && ! TIDALCTL_TOKEN_FILE= tidalctl collections list
  - run: tidalctl faults hang-disk {leader} --for 1h
    until: ["leader!={leader}"]
    writes: 20
  - run: tidalctl faults kill {follower} --dry-run | grep 'majority would be lost'
  - run: tidalctl faults list | grep '{leader} .*hanging disk' && tidalctl heal $(tidalctl faults list -o name)
    until: [healthy]

  - run: tidalctl faults crash-loop {leader} --for 1h
    until: ["member={leader}:boot=3"]
  - run: tidalctl heal --all
    retry: true
    until: [healthy]
  - run: tidalctl faults crash-loop {leader} --for 100ms
    until: ["member={leader}:boot=4", healthy]

  - run: tidalctl faults starve {follower2} --for 1h
  - run: tidalctl status | grep -E 'member_(slow|stuck) +{follower2}'
    retry: true
  - run: tidalctl heal --all
    retry: true
    until: [healthy]

  # A leader with a thin link would slow the one client to what the link carries.
  - {run: "tidalctl promote {leader} --yes", retry: true}
  - run: tidalctl faults thin-link {follower} --for 1h
  - run: tidalctl bench --op items --clients 1 --size 2000 --for 1s >/dev/null; tidalctl status | grep -E 'member_(slow|stuck) +{follower}'
    retry: true
`, 0, []string{" 0 lost"})
}

package drill

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/runbooks"
)

// drillHelp returns the help for "tidalctl drill", including the details that do not fit in the help for
// "drill run".
func drillHelp() string {
	var list strings.Builder
	for _, d := range append(runbooks.Drills(), drillsAlone()...) {
		fmt.Fprintf(&list, "  %-20s  %s\n", d.Name, d.Goal)
	}

	return `A drill is a chaos test: it injects faults while clients write to the cluster. The built-in drills show that:

` + list.String() + `
A drill starts once the cluster is healthy. Its clients write to the "__drill" collection and, if
there are shards, to "__drill-sharded". These writes never appear in change feeds or exports.
At the end, all faults are healed, and every member must have every acknowledged write.
Leadership returns to the original leader; if that is not possible, the drill only warns.

"drill run all" does not include the following drills. All but restore need --local.

slow-leader slows down the leader's disk.

scale-3-5-3 starts two more members.

replace-disks kills each member in turn, wipes its data directory, restarts it, and waits only
for its /readyz, as Kubernetes does. It deletes only the directories of the cluster that it
started, in $TMPDIR.

restore starts a member on this machine, in $TMPDIR, from the newest backup in --backup or in the
context's backup store. Before serving, the member verifies every file and its data digest
against the backup. It then replays the archived log to its end, or up to STORE@TIME or @index=N.
STORE@ID tests only that full backup.

restore-to-a-moment tests point-in-time recovery. It archives the log to a backup store
in $TMPDIR, deletes items, and restores a second cluster to the second before the deletion.

restore-a-collection deletes a replicated and a sharded collection, and restores them from a
backup store in $TMPDIR while clients write to other collections.

random uses --seed to generate kills, pauses, lost disks, degraded members, partitions and
leadership transfers, and checks its clients' history for linearizability with Porcupine.
If it does not pass, it writes its faults to random-SEED.yaml, which you can run like any FILE.

A FILE defines your own steps, load, probes and limits; see "tidalctl drill show --help".
A COMMAND runs as a one-step drill, and must exit with 0. Commands get the cluster's endpoints
in TIDALCTL_ENDPOINTS, and can use tidalctl. With --local, "tidalctl faults" can kill, pause
and wipe the cluster's members.

A drill stops and fails when it exceeds a limit. By default, writes may pause for 10s (15s in
slow-leader, and 1m in random). The other built-in drills that "all" excludes have no default
limit. Flags override a file's settings, except that --probe adds to its probes.

With probes, a drill extends its faults until each probe has had a chance to fail. Built-in drills that
isolate a member then isolate every other member in turn, and random kills each member once.
A drill is inconclusive if it fails because this machine stalled, if it disturbed nothing, or if
its fault did not last.

A drill drains the members that it stops or impairs. It is inconclusive if it would touch a member
that someone else has drained, or if the cluster cannot spare both.

The built-in drills' faults expire on the members after 20s plus the hold time, even if tidalctl is
killed. Members refuse faults that would break quorum, and need drills.enabled: true.

--timeout overrides each step's time limit.
--exec works as in "tidalctl rolling restart".`
}

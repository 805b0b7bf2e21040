package drill

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/runbooks"
)

// drillHelp is the help of "tidalctl drill". It has the details for which that of "drill run" has no room.
func drillHelp() string {
	var list strings.Builder
	for _, d := range append(runbooks.Drills(), drillsAlone()...) {
		fmt.Fprintf(&list, "  %-20s  %s\n", d.Name, strings.TrimPrefix(d.Goal, "Show that "))
	}

	return `Practise failures while clients write. Each built-in drill shows that:

` + list.String() + `
A drill starts when the cluster is healthy. Clients then write to the collection "__drill"
and, if there are shards, to "__drill-sharded". No change feed or export has their writes.
In the end, all faults are ended, and every member must have each acknowledged write.

slow-leader is not one of all: it needs --local, and slows the disk of the leader.

scale-3-5-3 is not one of all: it needs --local, and starts two more members.

replace-disks is not one of all: it needs --local. It kills each member in turn, empties
its data directory, starts it again, and waits for its /readyz alone, as Kubernetes does.
It deletes nothing but the directories of the cluster that it has started, in $TMPDIR.

restore is not one of all: it starts a member on this machine, in $TMPDIR, with the newest
backup of --backup or of the context. The member compares every file and the digest of its
data with the backup before it serves. STORE@TIME, @index=N and @latest apply the log too.

restore-to-a-moment is not one of all: it needs --local. It follows the log into a store
in $TMPDIR, deletes items, and restores a second cluster to the second before that.

restore-a-collection is not one of all: it needs --local. It deletes a replicated and a
sharded collection, and restores them from a store in $TMPDIR while clients write to others.

random is not one of all: it needs --local. It draws kills, pauses, lost disks, sick members, partitions and
transfers of leadership from --seed, and checks what its clients read and wrote with Porcupine.
If it does not pass, it writes its faults to random-SEED.yaml, which runs like any FILE.

A FILE has steps, a load, probes and limits of your own; see "tidalctl drill show --help".
Your own command is a drill with one step, which must exit with 0. Commands find the cluster
in TIDALCTL_ENDPOINTS, and can use tidalctl. With --local, "tidalctl faults" kills, pauses
and empties its members.

A drill stops and fails when it exceeds a limit. By default, writes may pause for 10s, but for 15s in
slow-leader and for 1m in random. The other built-in drills that are not one of all have no default
limit. Flags replace what a file says; --probe adds to it.

With probes, a drill prolongs its faults until each probe could have failed. The built-in drills that
cut members off then do that to every other member in turn, and random kills each member once.
A drill that fails because this machine stalled is inconclusive.

The members end the faults of the built-in drills after 20s and their hold, also if tidalctl is
killed, and refuse faults that would cost the majority. They need drills.enabled: true.

--timeout replaces the time limit of each step.
The command of --exec is that of "tidalctl rolling restart".`
}

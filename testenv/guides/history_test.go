//go:build full || soak

package guides

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

// Two operators replace every original machine and restore twice, and then go on with their routine work.
func TestHistory_TwoOperatorsOutliveEveryMachine(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db2", "db3", "db4", "db5", "db6"))
	if o == nil {
		return
	}

	const store = "/backups/orders"
	const via = ` --via "$PWD/login {host} sudo"`
	o.run(killingLogin, "tidalctl init prod db1 db2 db3", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl keys issue backup --roles backup", "tidalctl keys issue contractor --roles read", "tidalctl collections create books --yes",
		"mkdir colleague", asColleague+"tidalctl hosts fetch prod db1 --dir colleague/prod --ca-file prod/authority.pem --ca-key-file prod/authority.key"+via)
	o.RunAsRoot("db1", "tidalctl backup enable "+store)
	o.writeBook("first")

	// The agents learn of each new member, and the others take over when the store's first host leaves.
	o.run("tidalctl members add db4 --yes", "tidalctl members remove db3 --confirm=db3",
		asColleague+"tidalctl members add db5 --yes", "tidalctl members remove db2 --confirm=db2", "tidalctl members add db6 --yes")
	o.RunAsRoot("db1", "grep ENDPOINTS /etc/tidal/backup-agent.env | grep db6 | grep -v -e db2 -e db3")
	o.waitHealthy()
	o.run("tidalctl members remove db1 --confirm=db1")
	for _, gone := range []string{"db1", "db2", "db3"} {
		o.RunAsRoot(gone, "systemctl disable --now tidald tidal-backup")
	}
	o.run("tidalctl hosts sync")
	o.expectArchived("db4", store)
	o.writeBook("second")
	o.RunAsRoot("db4", "tidalctl backup save "+store)
	o.run("tidalctl rolling restart --yes")

	// The colleague's terminal dies as soon as the members have started. The hosts do the rest.
	const restore = "tidalctl hosts restore " + store + " --confirm=prod"
	const stopAgents = "for host in db4 db5 db6; do ssh $host sudo systemctl stop tidal-backup; done"
	o.run(stopAgents)
	o.writeBook("lost")
	o.refused(asColleague+"KILL_AFTER=start "+restore+" || exit", 137, "")
	o.until(restore+" --dry-run", "already finished")
	o.until(stoppedBackups, "result: ok")
	o.expectArchived("db4", store)
	o.expectBooks("first", "second")

	// The next restore is not mistaken for the rest of that one.
	o.writeBook("third")
	o.RunAsRoot("db4", "tidalctl backup save "+store)
	o.run(stopAgents)
	o.writeBook("mistake")
	o.refused(restore, exitcode.Refused, "no data was discarded")
	refusal, _ := o.Try(restore) // Only its advice is needed.
	o.run(restore + " " + againFlag.FindString(refusal))
	o.expectBooks("first", "second", "third")

	o.waitHealthy()
	o.run(asColleague + "tidalctl rolling restart --yes")
	o.Replace("db6")
	o.run(asColleague+"tidalctl members add db6 --yes", "tidalctl keys revoke contractor --yes")
	o.RunAsRoot("db6", "! grep ^contractor /etc/tidal/api.keys")

	// A retired host still has the first cluster's data.
	o.refused("tidalctl members add db3 --rejoin --dry-run", exitcode.Refused, "has the data of a removed member or of another cluster")
	o.RunAsRoot("db3", "! systemctl is-active tidald")

	o.waitHealthy()
	o.expectBooks("first", "second", "third")
	o.until(stoppedBackups, "result: ok")
}

//go:build full || soak

package guides

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

const backupPage = "backup.md"

// stoppedBackups prints the result of the check backups_stopped, whatever the other checks have found.
const stoppedBackups = `tidalctl doctor -o wide | awk '$1 == "backups_stopped" {print "result:", $2}'`

func TestBackups_GoOnAfterTheirHostIsLost(t *testing.T) {
	o := operate(t, hosts.EnterBare(t, "", "db1.example", "db2.example", "db3.example"))
	if o == nil {
		return
	}

	// On db2, the user has another id than on the other hosts.
	o.run("ssh db2.example sudo useradd --system --user-group --uid 777 tidal")
	o.Install("db1.example", "db2.example", "db3.example")
	o.follow(startPage, "Generate the configuration")
	o.follow(startPage, "Start the members")
	o.follow(startPage, "Connect")

	turnOn := section(t, backupPage, "Turn on backups")
	issueKey, enable := turnOn[0], turnOn[1:]
	o.refused(enable[0], exitcode.Refused, "no key that has the backup role")
	o.run(issueKey)
	o.refused("ssh db1.example sudo tidalctl backup enable /etc", exitcode.Usage, "choose an empty directory or an existing store")
	o.run(enable...)
	o.until(stoppedBackups, "result: ok")
	o.run("ssh db1.example sudo systemctl start tidal-backup-prune")

	// The host loses its package, and then its disk.
	o.expect("ssh db1.example sudo dpkg --purge tidal", "the data of the member in /var/lib/tidal was kept")
	o.run("ssh db1.example 'test ! -e /etc/tidal && sudo test -d /var/lib/tidal/groups'")
	o.Replace("db1.example")
	o.run(renamed(section(t, membersPage, "Replace a member"), "db2", "db1")...)
	o.until("tidalctl members show db1 -o json", `"id": "4"`)
	o.run("tidalctl wait --for=member=db1:voter --for=healthy")
	o.until("ssh db1.example sudo test -e /var/lib/tidal/backup-record && echo fetched", "fetched\n")

	o.run("timeout 2m sh -c 'while tidalctl doctor > /dev/null; do sleep 2; done'")
	o.until(stoppedBackups, "result: TICKET")

	// Another host takes over, but not while it lacks the share.
	takeOver := renamed(enable, "db1", "db2")
	o.run("ssh db2.example 'sudo mkdir /mnt/share && sudo mount --bind /backups /mnt/share && sudo umount /backups'")
	o.refused(takeOver[0], exitcode.Refused, "not_mounted")
	o.run("ssh db2.example sudo mount --bind /mnt/share /backups")
	o.run(takeOver...)
	o.until(stoppedBackups, "result: ok")
	o.run("ssh db2.example sudo systemctl start tidal-backup-prune")

	// The sandbox of the unit does not hide that the share is gone.
	o.run("ssh db2.example 'sudo umount --lazy /backups && sudo install -d -o tidal /backups/orders'")
	o.refused("ssh db2.example sudo systemctl start tidal-backup-save", 1, "tidal-backup-save")
	o.until("ssh db2.example sudo journalctl --unit tidal-backup-save", "not_mounted")
	if left := o.Run("ssh db2.example sudo find /backups/orders -name backups"); left != "" {
		t.Errorf("a store was begun on the local disk: %s", left)
	}

	// A store outside /backups, with a path that needs quotes.
	o.run(`ssh db2.example 'sudo tidalctl backup enable "/srv/100% of orders"'`)
	turnOff := section(t, backupPage, "Monitor backups")[:1] // The other command is for a second store.
	o.run(renamed(turnOff, "db1", "db2")...)
	if state, _ := o.Try("ssh db2.example systemctl is-active tidal-backup-follow tidal-backup-save.timer"); strings.Count(state, "inactive") != 2 {
		t.Errorf("the units are %s", state)
	}
	o.expect("tidalctl status -o json", `"following": false`)
}

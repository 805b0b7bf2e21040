//go:build full || soak

package guides

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

const backupPage = "backup.md"

// stoppedBackups prints the result of the check backups_stopped, whatever the other checks have found.
const stoppedBackups = `tidalctl doctor -o wide | awk '$1 == "backups_stopped" {print "result:", $2}'`

func TestBackups_GoOnAfterTheirHostIsLost(t *testing.T) {
	names := []string{"db1", "db2", "db3"}
	o := operate(t, hosts.Enter(t, names...))
	if o == nil {
		return
	}

	const store = "/backups/orders"
	const enable = "tidalctl backup enable "
	o.run("tidalctl init prod db1 db2 db3", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl collections create books --yes")

	o.refused(enable+store, exitcode.Refused, "no key that has the backup role")
	o.run("tidalctl keys issue backup --roles backup")
	o.refused(enable+"/etc", exitcode.Refused, "choose an empty directory or an existing store")
	o.refused("ssh db1 sudo "+enable+"/etc", exitcode.Usage, "choose an empty directory or an existing store")
	o.run(enable + store)
	o.expectArchived("db1", store)

	// The agents follow a rotation, and their sandbox hides the new key file too.
	o.run("tidalctl rotate api-key backup --install --yes", "tidalctl rotate api-key backup --install --clients-ready --yes")
	o.expectArchived("db1", store)
	o.RunAsRoot("db1", `cd /proc/$(systemctl show --value -p MainPID tidal-backup)/root/etc/tidal
		test -s backup.key; test ! -s api.keys; test ! -s peer.key; test ! -s operator.key`)
	if events := o.Run("tidalctl events --limit 1000"); strings.Contains(events, "request_refused") {
		t.Errorf("the agents have caused security events:\n%s", events)
	}

	// Another agent continues the log, so a write from just before the failure needs no second full backup.
	lost := o.servingAgent(store)
	survivor := names[0]
	if survivor == lost {
		survivor = names[1]
	}
	o.writeBook("saved")
	index := o.lastIndex()
	o.PowerOff(lost)
	failed := time.Now()
	o.writeBook("followed")
	o.expectArchived(survivor, store)
	t.Logf("the store had a new write %s after the failure", time.Since(failed).Round(time.Second))
	o.RunAsRoot(survivor, "tidalctl backup restore "+store+"@index="+index+"; test $(tidalctl backup list "+store+" -o name | wc -l) = 1")
	t.Log(o.RunAsRoot(survivor, "tidalctl backup list "+store))

	// An agent comes back with its host.
	o.PowerOn(lost)
	o.waitHealthy()
	o.RunAsRoot(lost, "systemctl is-active tidal-backup")
	o.until(stoppedBackups, "result: ok")

	// An agent's sandbox does not hide that the share is gone.
	o.RunAsRoot(lost, "umount --lazy /backups && install -d -o tidal "+store+" && systemctl restart tidal-backup")
	o.refused("ssh "+lost+" sudo "+enable+store, exitcode.Refused, "not_mounted")

	// A second store exists on one host only, which then leaves.
	o.run(`ssh db3 'sudo tidalctl backup enable "/srv/100% of orders"'`)
	o.expect("tidalctl members remove db3 --confirm=db3", "only db3's host has the backups in /srv/100% of orders")
	o.expect("ssh db3 sudo dpkg --purge tidal", "the data of the member in /var/lib/tidal was kept")
	o.RunAsRoot("db3", "test ! -e /etc/tidal && test -d /var/lib/tidal/groups && ! systemctl is-active tidal-backup")
}

func TestBackups_ResumeAfterARestoreWithAReboot(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db2"))
	if o == nil {
		return
	}

	const store = "/backups/orders"
	o.run(killingLogin, "tidalctl init prod db1", `tidalctl hosts set --via "$PWD/login {host} sudo"`, "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl keys issue backup --roles backup", "tidalctl collections create books --yes", "tidalctl backup enable "+store)
	o.writeBook("saved")
	o.expectArchived("db1", store)

	o.refused("KILL_AFTER=start tidalctl hosts restore "+store+"@latest --confirm=prod || exit", 137, "")
	o.PowerOff("db1")
	o.PowerOn("db1")
	o.waitHealthy()
	o.until("tidalctl status -o json | grep -q saved_at && echo resumed", "resumed\n")
	o.expectArchived("db1", store)
	o.expectBooks("saved")

	// A staging copy has the policy, the key and the share, and still leaves the store alone.
	o.run("tidalctl init staging db2 --from prod/db1.bundle")
	o.expect("tidalctl -c staging hosts restore "+store+"@latest --confirm=staging", "backups to "+store+" are paused")
	o.until("ssh db2 sudo journalctl --unit tidal-backup", "the store belongs to cluster")
	o.RunAsRoot("db1", "tidalctl backup save "+store)
}

func TestBackups_KeepTheirLatestPoliciesInARestore(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db4"))
	if o == nil {
		return
	}

	const store, second = "/backups/orders", "/backups/second"
	o.run("tidalctl init prod db1", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl keys issue backup --roles backup", "tidalctl backup enable "+store+" --keep 2")
	o.run("ssh db1 sudo tidalctl backup list " + store + " -o name | head -1 > first")
	o.run("tidalctl backup enable "+second, "tidalctl backup enable "+store+" --keep-within 365d")

	const restore = "hosts restore " + store + "@$(cat first)"
	const oneYear = "31536000000"

	// New hosts have no old data, so the policies come from the store.
	o.run("tidalctl init stage db4")
	o.expect("tidalctl -c stage "+restore+" --confirm=stage", "backups to "+second+" are paused")
	o.expect("tidalctl -c stage status -o json", oneYear)

	// Only the old data has this change, because the store is no longer written to.
	o.run("tidalctl -c prod backup disable --yes --store " + store)
	o.expect("tidalctl -c prod "+restore+" --confirm=prod", "backups have resumed in "+second)
	o.refused("tidalctl -c prod backup disable --yes --store "+store, exitcode.NotFound, store)
	o.expect("tidalctl -c prod status -o json", oneYear)
}

func TestBackups_MakeAndRefreshAStagingCopy(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db4"))
	if o == nil {
		return
	}

	const store = "/backups/orders"
	o.run("tidalctl init prod db1", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl keys issue backup --roles backup", "tidalctl collections create books --yes", "tidalctl backup enable "+store)
	o.writeBook("saved")
	o.expectArchived("db1", store)

	const restore = "tidalctl -c stage hosts restore " + store + " --confirm=stage"
	o.run("tidalctl init stage db4", restore, "tidalctl -c stage backup disable --yes", "tidalctl -c stage keys issue gateway --roles read,write")
	o.refused("ssh db4 sudo tidalctl backup prune "+store+" --keep 1 --yes", exitcode.Refused, "other_cluster")
	o.run("ssh db1 sudo tidalctl backup prune " + store + " --keep 1 --yes")

	o.run("tidalctl context use prod")
	o.writeBook("followed")
	o.expectArchived("db1", store)

	refusal, _ := o.Try(restore)
	o.run(restore+" "+againFlag.FindString(refusal), "tidalctl -c stage backup disable --yes", "tidalctl context use stage")
	o.expectBooks("saved", "followed")
	o.expect("tidalctl -c stage keys list", "gateway")
}

func TestBackups_AgentsGetTheirSettings(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1"))
	if o == nil {
		return
	}

	o.run("tidalctl init prod db1", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl keys issue backup --roles backup")

	// Only an agent that has been restarted knows the endpoint, at which nothing listens.
	o.RunAsRoot("db1", `printf '%s\n' AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_ENDPOINT_URL=http://127.0.0.1:1 > /etc/tidal/backup.env`)
	o.refused("tidalctl backup enable s3://backups/orders", exitcode.Refused, "127.0.0.1:1")

	// Without the cluster directory, the command cannot reach the hosts to create a directory.
	o.run("cp prod/clients.pem ca.pem")
	o.refused("TIDALCTL_ENDPOINTS=https://db1:9500 TIDALCTL_CA_FILE=ca.pem TIDALCTL_TOKEN_FILE=prod/operator.key tidalctl backup enable /srv/orders",
		exitcode.Refused, "sudo tidalctl backup enable /srv/orders")

	// A host without a bundle has hand-written files, which can also declare a policy.
	o.RunAsRoot("db1", `cd /etc/tidal
		grep ^TIDALCTL backup-agent.env > backup.env
		echo BACKUP_STORE=/backups/orders >> backup.env
		rm backup-agent.env
		install -d -o tidal /backups/orders
		systemctl restart tidal-backup`)
	o.until("ssh db1 sudo tidalctl backup restore /backups/orders && echo saved", "saved\n")
	o.expectArchived("db1", "/backups/orders")
}

// servingAgent returns the member whose agent is serving store, which must be the cluster's only one.
func (o *operator) servingAgent(store string) string {
	o.t.Helper()
	const lastLines = `for host in db1 db2 db3; do
		ssh $host sudo journalctl --output cat --unit tidal-backup | grep 'serving ' | tail -n 1 | sed "s/^[^ ]*/$host/"
	done`
	o.until(lastLines+" | grep '^db. serving'", store)
	return strings.Fields(o.Run(lastLines + " | grep '^db. serving'"))[0]
}

func (o *operator) lastIndex() string {
	o.t.Helper()
	return strings.TrimSpace(o.Run("tidalctl status -o 'template={{.relay_log_len}}'"))
}

// expectArchived waits until a new write can be restored from store, which host can read.
func (o *operator) expectArchived(host, store string) {
	o.t.Helper()
	o.until("tidalctl items set marker at=$(date +%s%N) --replace --yes && echo written", "written\n")
	o.until("ssh "+host+" sudo tidalctl backup restore "+store+"@index="+o.lastIndex()+" && echo covered", "covered\n")
}

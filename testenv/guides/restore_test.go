//go:build full || soak

package guides

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

// killingLogin stands between tidalctl and ssh. As soon as one host has completed the step in $KILL_AFTER, it
// kills tidalctl, which leaves that step running on the other hosts.
const killingLogin = `cat > login <<'END'
#!/bin/sh
ssh "$@"
code=$?
case "$*" in *"restore-step restore.$KILL_AFTER "*) kill -9 $PPID ;; esac
exit $code
END
chmod +x login`

// asColleague prefixes a command to run it in a second operator's cluster directory.
const asColleague = "HOME=$PWD/colleague "

// againFlag finds the flag with which a refusal offers to start another restore.
var againFlag = regexp.MustCompile(`--again \S+`)

func TestRestore_ContinuesAfterAKillAtEachStep(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db2", "db3", "db4"))
	if o == nil {
		return
	}

	// db1 alone has the store, db2 has its data in a mount point, and db4 is a non-voter with shards.
	const store = "/srv/all orders"
	const via = ` --via "$PWD/login {host} sudo"`
	o.RunAsRoot("db2", "mkdir -p /mnt/disk /var/lib/tidal && mount --bind /mnt/disk /var/lib/tidal")
	o.run(killingLogin, "tidalctl init prod db1 db2 db3",
		"tidalctl keys new backup --roles backup >> prod/api.keys", "tidalctl keys new contractor --roles read >> prod/api.keys",
		"tidalctl bundle write", "tidalctl hosts set"+via, "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl members add db4 --non-voter --hold-shards --yes",
		"tidalctl config set --no-restart --yes cluster_id="+o.clusterID(), "tidalctl collections create books --sharded --yes")

	o.writeBook("saved")
	o.RunAsRoot("db1", "tidalctl backup enable '"+store+"'")
	o.writeBook("followed")
	index := strings.TrimSpace(o.Run(`tidalctl status -o 'template={{.relay_log_len}}'`))
	o.until(`ssh db1 "sudo tidalctl backup restore '`+store+`@index=`+index+`'" && echo covered`, "covered\n")
	o.RunAsRoot("db1", "systemctl stop tidal-backup")
	o.writeBook("lost")

	// The operator's directory misses a revocation, and db3 is a new machine.
	o.run("mkdir colleague", asColleague+"tidalctl hosts fetch prod db1 --dir colleague/prod"+via, asColleague+"tidalctl keys revoke contractor --yes")
	o.Replace("db3")
	for _, host := range []string{"db1", "db2", "db3", "db4"} {
		o.RunAsRoot(host, "echo 'admin ALL=(root) NOPASSWD: /usr/bin/tar, /usr/bin/tidalctl' > /etc/sudoers.d/admin")
	}

	const restore = "tidalctl hosts restore '" + store + "@latest'"
	const confirmed = restore + " --confirm=prod"
	killAfter := func(step, who string) {
		t.Helper()
		o.refused(who+"KILL_AFTER="+step+" "+confirmed+" || exit", 137, "")
	}

	o.expect(restore+" --dry-run", "will be lost")
	o.refused(restore, exitcode.Usage, "--confirm=prod")
	killAfter("copy", "")
	o.expectBooks("saved", "followed", "lost")

	// An abandoned restore brings back the writes that the backup lacks.
	killAfter("stage", "")
	o.refused("tidalctl hosts restore --abandon", exitcode.Usage, "--confirm=prod")
	o.expect("tidalctl hosts restore --abandon --confirm=prod", "db3 has no old data")
	o.until("tidalctl wait --for=leader && echo led", "led\n")
	o.expectBooks("saved", "followed", "lost")
	o.RunAsRoot("db1", "systemctl stop tidal-backup && grep "+o.clusterID()+" /etc/tidal/tidal.yaml && ! ls -d /var/lib/tidal.*")

	killAfter("empty", "")
	o.expect("tidalctl hosts list", "restoring")
	o.refused("tidalctl hosts start", exitcode.Refused, "restore_unfinished")
	killAfter("stage", "")
	killAfter("start", "")

	// The restore has ended once the cluster serves, but a rerun still completes the remaining steps.
	o.until(restore+" --dry-run", "already finished")
	o.writeBook("newer")
	o.refused(asColleague+confirmed, exitcode.Refused, "no data was discarded")

	o.waitHealthy()
	o.refused(confirmed, exitcode.Refused, "--again")
	o.expectBooks("saved", "followed", "newer")
	o.expect("tidalctl members show db4 -o json", `"hold_shards": true`)
	o.until(stoppedBackups, "result: ok")
	o.RunAsRoot("db1", "test -d /var/lib/tidal.before-*/groups && test ! -e /var/lib/tidal.restore-copy -a ! -e /var/lib/tidal/restore")
	o.RunAsRoot("db2", "test -d /var/lib/tidal/lost+found/tidal.before-*/groups")
	o.RunAsRoot("db3", "grep "+o.clusterID()+" /etc/tidal/tidal.yaml && ! grep ^contractor /etc/tidal/api.keys")

	// The members were started with settings that the restore has since removed, which must not block a restart.
	o.run("tidalctl rolling restart --yes")
	o.expectBooks("saved", "followed", "newer")

	// A deliberate second restore returns to the old cluster's log, without a host that is gone.
	o.PowerOff("db3")
	refusal, _ := o.Try(confirmed) // Only its advice is needed.
	again := "tidalctl hosts restore '" + store + "@index=" + index + "' --confirm=prod " + againFlag.FindString(refusal)
	o.refused(again, exitcode.Refused, "--without db3")
	o.refused("KILL_AFTER=empty "+again+" --without db3 || exit", 137, "")

	// The rerun remembers who was left out, and refuses to continue while that member is running.
	o.PowerOn("db3")
	o.until(again+" --dry-run", "db3 is still running")
	o.PowerOff("db3")

	result := o.Run(again)
	for _, want := range []string{"db3 is left out", "db1 still has data from before earlier restores: /var/lib/tidal.before-"} {
		if !strings.Contains(result, want) {
			t.Errorf("the result does not say %q:\n%s", want, result)
		}
	}
	o.expectBooks("saved", "followed")
	o.refused(again+" --without db3", exitcode.Refused, "already finished")

	// That host returns with the old cluster's data. Its calls would keep yet another cluster from forming.
	refusal, _ = o.Try(again + " --without db3")
	third := "tidalctl hosts restore '" + store + "@index=" + index + "' --without db3 " + againFlag.FindString(refusal)
	o.PowerOn("db3")
	o.until(third+" --dry-run", "db3 belongs to an older cluster")

	o.RunAsRoot("db3", "systemctl stop tidald")
	o.until(third+" --dry-run && echo accepted", "accepted\n")

	// The founder's copy loses its files just as the member starts, so the member fails halfway. The error is that member's
	// own, not what the previous cluster logged a moment earlier, and a rerun repairs the copy.
	repair := o.damageCopy("db1")
	o.refused(third+" --confirm=prod", exitcode.Partial, "db1: tidald.service has exited: error: ")
	repair()

	o.run(third + " --confirm=prod")
	o.expectBooks("saved", "followed")
}

func TestRestore_RelaysAStoreThatOnlyANonVoterHas(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db2"))
	if o == nil {
		return
	}

	o.run("tidalctl init prod db1",
		"tidalctl keys new backup --roles backup >> prod/api.keys", "tidalctl bundle write", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl members add db2 --non-voter --yes", "tidalctl collections create books --sharded --yes")
	o.writeBook("saved")
	o.RunAsRoot("db2", "tidalctl backup save /srv/orders")
	o.writeBook("lost")

	o.expect("tidalctl hosts restore /srv/orders --confirm=prod", "relaying the backup from db2 to db1")
	o.waitHealthy()
	o.expectBooks("saved")
	o.RunAsRoot("db2", "test ! -e /var/lib/tidal.restore-copy")
}

func TestRestore_ResumesBackupsInAStoreThatWasLost(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1"))
	if o == nil {
		return
	}

	o.run("tidalctl init prod db1",
		"tidalctl keys new backup --roles backup >> prod/api.keys", "tidalctl bundle write", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl collections create books --yes")
	o.writeBook("saved")
	o.RunAsRoot("db1", "tidalctl backup enable /backups/orders && tidalctl backup save /srv/offsite")
	o.RunAsRoot("db1", "systemctl stop tidal-backup && rm -r /backups/orders")

	o.expect("tidalctl hosts restore /srv/offsite --confirm=prod", "backups have resumed")
	o.writeBook("followed")
	index := strings.TrimSpace(o.Run(`tidalctl status -o 'template={{.relay_log_len}}'`))
	o.until(`ssh db1 "sudo tidalctl backup restore /backups/orders@index=`+index+`" && echo covered`, "covered\n")
}

// damageCopy makes host lose the files of its copy of the backup whenever its member starts. The returned function ends that.
func (o *operator) damageCopy(host string) (repair func()) {
	o.t.Helper()
	const dropIn = "/etc/systemd/system/tidald.service.d/damage.conf"
	const damage = `[Service]\nExecStartPre=+/bin/sh -c "rm -rf /var/lib/tidal/restore/objects"\n`
	o.RunAsRoot(host, "mkdir -p "+path.Dir(dropIn)+" && printf '"+damage+"' > "+dropIn+" && systemctl daemon-reload")

	return func() {
		o.t.Helper()
		o.RunAsRoot(host, "rm "+dropIn+" && systemctl daemon-reload")
	}
}

func (o *operator) writeBook(id string) {
	o.t.Helper()
	o.until("tidalctl items set "+id+" n=1 --collection books --replace --yes && echo written", "written\n")
}

// expectBooks requires that the collection has exactly the given ones of the test's items.
func (o *operator) expectBooks(want ...string) {
	o.t.Helper()
	export := o.Run("tidalctl export --collection books")
	for _, id := range []string{"saved", "followed", "lost", "newer"} {
		if strings.Contains(export, `"`+id+`"`) != slices.Contains(want, id) {
			o.t.Fatalf("want exactly the items %q:\n%s", want, export)
		}
	}
}

func TestRestore_KeepsDeletedUsersErasedAndClearsTheOldData(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db2"))
	if o == nil {
		return
	}

	// db2's data directory is a mount point, whose lost+found belongs to root.
	o.RunAsRoot("db2", "mkdir -p /mnt/disk /var/lib/tidal && mkdir -m 700 /mnt/disk/lost+found && mount --bind /mnt/disk /var/lib/tidal")
	o.run("tidalctl init prod db1 db2",
		"tidalctl keys new backup --roles backup >> prod/api.keys", "tidalctl bundle write", "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl collections create books --yes")
	o.writeBook("saved")
	o.RunAsRoot("db1", "tidalctl backup save /backups/orders")
	o.run("tidalctl users delete ada --all-collections --confirm=ada", "tidalctl hosts restore /backups/orders --confirm=prod")
	o.RunAsRoot("db1", "journalctl -u tidald | grep 'found deleted users in the old data'")

	// Release 0.8.0 left directories that only root can read or list.
	o.RunAsRoot("db1", "chown root:root /var/lib/tidal.before-*")
	o.RunAsRoot("db2", "chown root:root /var/lib/tidal/lost+found/tidal.before-* && chmod 711 /var/lib/tidal/lost+found")
	o.until("tidalctl quarantine show db2", "/var/lib/tidal/lost+found/tidal.*")
	o.expect("tidalctl users delete bob --all-collections --confirm=bob", "/var/lib/tidal.before-")

	o.run("tidalctl quarantine clear db1 --dry-run")
	o.RunAsRoot("db1", "test -d /var/lib/tidal.before-*/groups")
	o.run("tidalctl quarantine clear db1 --confirm=db1", "tidalctl quarantine clear db2 --confirm=db2")
	for _, host := range []string{"db1", "db2"} {
		o.RunAsRoot(host, `test -z "$(find /var/lib -name 'tidal.before-*')"`)
	}
	o.expect("tidalctl users delete eve --all-collections --confirm=eve -o json", `"held_by": []`)
	o.expectBooks("saved")
}

func TestRestore_IsAbandonedWithoutTheHostThatItLeftOut(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1", "db2", "db3"))
	if o == nil {
		return
	}

	o.run(killingLogin, "tidalctl init prod db1 db2 db3", `tidalctl hosts set --via "$PWD/login {host} sudo"`, "tidalctl hosts start")
	o.waitHealthy()
	o.run("tidalctl config set --no-restart --yes cluster_id="+o.clusterID(), "tidalctl collections create books --yes")
	o.writeBook("saved")
	o.RunAsRoot("db1", "tidalctl backup save /backups/orders")
	o.writeBook("lost")

	// The founder cannot read its copy, so the restore fails after it has changed the member list.
	o.PowerOff("db3")
	repair := o.damageCopy("db1")
	o.refused("tidalctl hosts restore /backups/orders --without db3 --confirm=prod", exitcode.Partial, "--abandon")
	repair()
	o.RunAsRoot("db2", "systemctl restart tidald")
	o.until("tidalctl status", "is unfinished. Rerun or abandon it")

	o.expect("tidalctl hosts restore --abandon --confirm=prod", "db3 was left out")
	o.run("grep db3 prod/tidal.yaml")
	o.RunAsRoot("db2", "grep -r --exclude=restore.json db3:9600 /etc/tidal && grep cluster_id /etc/tidal/tidal.yaml")

	o.PowerOn("db3")
	o.waitHealthy()
	o.run("tidalctl hosts sync", "tidalctl rolling restart --yes")
	o.expectBooks("saved", "lost")
}

//go:build full || soak

package guides

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
	"github.com/tidaldb/tidal/testenv/hosts"
)

// oldPackage is where the outer run of a test leaves the package of 0.8.0 for the run inside the namespaces.
const oldPackage = "../../dist/tidal-0.8.0.deb"

// packOld writes a package with the programs, units and scripts of 0.8.0.
func packOld(t *testing.T) {
	t.Helper()
	const script = `from=$1/deploy/systemd root=$4
		install -D -t $root/usr/bin "$2" "$3"
		install -D -m 644 -t $root/usr/lib/systemd/system $from/*.service $from/*.timer
		install -D -m 644 $from/sysusers.conf $root/usr/lib/sysusers.d/tidal.conf
		install -d $root/etc/tidal $root/DEBIAN "$(dirname "$5")"
		install $from/postinstall.sh $root/DEBIAN/postinst
		install $from/preremove.sh $root/DEBIAN/prerm
		install $from/postremove.sh $root/DEBIAN/postrm
		printf 'Package: tidal\nVersion: 0.8.0\nArchitecture: all\nMaintainer: Tidal\nDescription: Tidal\n' > $root/DEBIAN/control
		chmod 755 $root
		dpkg-deb -Znone --build $root "$5"`

	const release = compat.Release080
	pack := exec.CommandContext(t.Context(), "sh", "-ec", script, "pack",
		compat.Source(t, release), compat.Program(t, release, "tidald"), compat.Program(t, release, "tidalctl"), t.TempDir(), oldPackage)
	if out, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestUpgrade_TurnsTheOldBackupUnitsIntoPolicies(t *testing.T) {
	hosts.Require(t)
	if !hosts.Inside() {
		packOld(t)
	}
	names := []string{"db1", "db2", "db3"}
	o := operate(t, hosts.EnterBare(t, "", names...))
	if o == nil {
		return
	}

	deb, err := os.ReadFile(oldPackage)
	if err == nil {
		err = os.WriteFile(o.Path("old.deb"), deb, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	const downgrade = "dpkg --force-unsafe-io --install /home/admin/old.deb"
	for _, name := range names {
		o.run("scp old.deb " + name + ":")
		o.RunAsRoot(name, downgrade)
	}
	o.run("dpkg-deb --extract old.deb old", "old/usr/bin/tidalctl init prod db1 db2 db3",
		"old/usr/bin/tidalctl keys new backup --roles backup >> prod/api.keys", "old/usr/bin/tidalctl bundle write", "old/usr/bin/tidalctl hosts start")
	o.waitHealthy()

	// db1 has all units, db2 only a changed save timer, and db3's are all turned off.
	const (
		store     = "/backups/orders"
		secret    = "/srv/all secrets"
		recipient = "age1uhz82t2synpunrhy25s478tp92zmzu0lf3f9n7838s9ys3h3yvnq5rkpm5"
	)
	o.RunAsRoot("db1", "echo 'BACKUP_KEEP=--keep-within 30d' > /etc/tidal/backup.env; tidalctl backup enable "+store)
	o.RunAsRoot("db2", "tidalctl backup enable '"+secret+"' --recipient "+recipient+`
		systemctl disable --now tidal-backup-follow tidal-backup-prune.timer
		cd /etc/systemd/system
		mkdir tidal-backup-save.timer.d
		printf '[Timer]\nOnCalendar=\nOnCalendar=Sun 03:30 UTC\n' > tidal-backup-save.timer.d/override.conf
		printf '[Service]\nEnvironment=AWS_REGION=mine\n' > tidal-backup-save.service.d/override.conf
		systemctl daemon-reload`)
	o.RunAsRoot("db3", "tidalctl backup enable /srv/unused; systemctl disable --now tidal-backup-follow tidal-backup-save.timer tidal-backup-prune.timer")
	o.expectArchived("db1", store)
	first := o.lastIndex()

	// The members still run 0.8.0.
	o.Install(names...)
	o.expectArchived("db1", store)
	for _, name := range names {
		o.RunAsRoot(name, `systemctl is-active tidal-backup
			test -z "$(systemctl list-units --all --no-legend 'tidal-backup-*'; find /etc/systemd -name 'tidal-backup-*')"
			echo TIDAL_HOLD_UPGRADE=true >> /etc/tidal/tidald.env`)
	}
	o.RunAsRoot("db2", "systemctl show -p Environment tidal-backup | grep AWS_REGION=mine")

	// While the upgrade is on hold, a downgrade brings the old units back.
	o.run("tidalctl rolling restart --yes")
	o.expectArchived("db1", store)
	o.RunAsRoot("db1", downgrade+"; systemctl restart tidald")
	o.expectArchived("db1", store)
	o.RunAsRoot("db1", "systemctl is-active tidal-backup-follow; systemctl is-active tidal-backup-prune.timer; ! systemctl is-active tidal-backup")

	o.Install("db1")
	o.RunAsRoot("db1", "systemctl restart tidald")
	o.waitHealthy()
	o.run("tidalctl upgrade finalize --yes")
	o.expectArchived("db1", store)
	o.RunAsRoot("db1", "tidalctl backup restore "+store+"@index="+first)
	t.Log(o.RunAsRoot("db1", "tidalctl backup list "+store))

	var status api.Status
	if err := json.Unmarshal([]byte(o.Run("tidalctl status -o json")), &status); err != nil {
		t.Fatal(err)
	}
	stores := status.BackupStores()
	if len(stores) != 2 {
		t.Fatalf("the stores are %+v", stores)
	}

	const day = 24 * time.Hour
	all := stores[0].Policy
	if all.Store != store || !all.Follow || all.EveryMS != day.Milliseconds() || all.Keep != 0 || all.KeepWithinMS != (30*day).Milliseconds() {
		t.Errorf("db1's policy is %+v", all)
	}

	weekly := stores[1].Policy
	hasSchedule := weekly.EveryMS == (7*day).Milliseconds() && time.UnixMilli(weekly.AtMS).UTC().Format("Mon 15:04") == "Sun 03:30"
	keepsAll := weekly.Keep == 0 && weekly.KeepWithinMS == 0
	if weekly.Store != secret || weekly.Follow || !hasSchedule || !keepsAll || !slices.Equal(weekly.Recipients, []string{recipient}) {
		t.Errorf("db2's policy is %+v", weekly)
	}

	o.until(stoppedBackups, "result: ok")
	if events := o.Run("tidalctl events --limit 1000"); strings.Contains(events, "request_refused") {
		t.Errorf("the agents have caused security events:\n%s", events)
	}
}

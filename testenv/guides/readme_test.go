//go:build full || soak

package guides

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/hosts"
)

const (
	readme         = "../../README.md"
	restoreRunbook = "../../runbooks/restore-a-backup.md"
)

// The first day of a cluster, on hosts that have nothing but Debian.
func TestReadme_FromThePackageToARestore(t *testing.T) {
	commands := section(t, readme, "Operate it")
	hosts.Require(t)
	var deb string
	if !hosts.Inside() {
		deb = buildPackage(t, commands[0])
	}
	o := operate(t, hosts.EnterBare(t, deb, "db1", "db2", "db3", "db4"))
	if o == nil {
		return
	}

	drills := slices.IndexFunc(commands, func(command string) bool { return strings.HasPrefix(command, "tidalctl drill ") })
	for _, command := range commands[1:drills] { // The drills start clusters of their own, and have their own tests.
		if strings.HasPrefix(command, "tidalctl top") {
			o.watchConsole(command, "3 of 3 voters")
		} else {
			o.run(command)
		}
	}
	o.run("tidalctl wait --for=member=db4:voter --for=healthy")
	o.run(withShortNames(section(t, membersPage, "Remove a member"))...)

	o.run("tidalctl items set kept n=1 --replace --yes")
	o.run(withShortNames(section(t, backupPage, "Turn on backups"))...)
	o.expectFollowing()
	o.run(withShortNames(section(t, systemdPage, "Save a backup by hand"))...)
	o.run("tidalctl items set also-kept n=2 --replace --yes")
	o.checkStore()

	former := o.clusterID()
	beforeDeletion := o.lastIndex()
	o.run("tidalctl items delete kept also-kept --confirm=default")
	o.expectFollowing()

	// Without a target, the restore would include the deletion. Package pages follows the manual steps.
	restore := renamed(section(t, restoreRunbook, "")[:1], "/backups/orders", "/backups/orders@index="+beforeDeletion)
	o.run(restore[0] + " --confirm=prod")
	o.run("tidalctl items show kept", "tidalctl items show also-kept")
	if o.clusterID() == former {
		t.Error("the restored cluster has the id of the old one")
	}
	o.checkStore()
	o.run("ssh db1 sudo tidalctl start", "ssh db1 systemctl is-active tidal-backup")

	// The service comes back after a power failure, without a command.
	o.PowerOff("db2")
	o.PowerOn("db2")
	o.waitHealthy()
}

// buildPackage runs the README's command in the repository, and has the lab use its result. The lab has neither Go nor a network.
func buildPackage(t *testing.T, command string) (path string) {
	t.Helper()
	build := exec.CommandContext(t.Context(), "sh", "-ec", command+"\nrealpath dist/tidal.deb")
	build.Dir = "../.."
	build.Stderr = os.Stderr
	out, err := build.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	words := strings.Fields(string(out))
	return words[len(words)-1]
}

func withShortNames(commands []string) []string { return renamed(commands, ".example", "") }

// watchConsole runs the console on a terminal until it shows a text, and quits it.
func (o *operator) watchConsole(command, want string) {
	o.t.Helper()
	o.run(`: > screen
		{ until grep -q '` + want + `' screen; do sleep 0.2; done; printf q; } |
			TERM=xterm script --quiet --return --flush --command 'stty rows 40 cols 120; ` + command + `' screen > /dev/null`)
}

// checkStore requires that an agent still stores new writes, and that it can use all of the store's files.
func (o *operator) checkStore() {
	o.t.Helper()
	o.expectFollowing()
	if foreign := o.Run("ssh db1 sudo find /backups/orders -ignore_readdir_race ! -user tidal"); foreign != "" {
		o.t.Errorf("these files do not belong to the service:\n%s", foreign)
	}
}

// expectFollowing waits until the store has a new write.
func (o *operator) expectFollowing() {
	o.t.Helper()
	o.run("tidalctl items set followed at=$(date +%s%N) --replace --yes")
	index := strings.TrimSpace(o.Run("tidalctl status -o 'template={{(index .regions 0).applied_index}}'"))
	o.until("ssh db1 sudo -u tidal tidalctl backup restore /backups/orders@index="+index+" && echo covered", "covered\n")
}

//go:build full || soak

package guides

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/testenv/hosts"
)

const (
	hostsPage  = "hosts.md"
	manualPage = "../reference/without-ssh.md"
)

// followWithYes is follow for commands that would ask.
func (o *operator) followWithYes(page, heading string) {
	o.t.Helper()
	for _, command := range section(o.t, page, heading) {
		o.run(command + " --yes")
	}
}

// expectStatus requires that members give an HTTP status to a key now, without a wait.
func (o *operator) expectStatus(status, keyFile string, members ...string) {
	o.t.Helper()
	for _, member := range members {
		o.expect(statusOf(member, keyFile), status)
	}
}

func TestGuides_OneCommandForEachJob(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1.example", "db2.example", "db3.example"))
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.follow(hostsPage, "Configure SSH access")
	o.run("tidalctl hosts set db3 --via 'ssh -J db2.example {host} sudo'")
	o.startCluster()

	o.follow(hostsPage, "")
	o.run("cp prod/keys/reports.key .")
	o.expectStatus("200", "reports.key", "db1", "db2", "db3")
	o.checkWrites()

	// A member that misses the revocation accepts the key until the command is repeated.
	revoke := section(t, hostsPage, "Revoke a key")[0]
	o.run("tidalctl promote db2 --yes")
	o.PowerOff("db1.example")
	o.refused(revoke+" --yes", exitcode.Partial, "not done on db1")
	o.expectStatus("401", "reports.key", "db2", "db3")
	o.PowerOn("db1.example")
	o.waitHealthy()
	o.expect("tidalctl hosts list | grep ^db1", "behind")
	o.run(revoke)
	o.expectStatus("401", "reports.key", "db1")

	// No member restarts with a file that it would refuse, and none restarts twice.
	processes := func() string {
		return o.process("db1.example") + " " + o.process("db2.example") + " " + o.process("db3.example")
	}
	before := processes()
	o.refused("tidalctl config set metrics.bind=192.0.2.1:9090 --yes", exitcode.Refused, "the previous settings were restored")
	o.run("tidalctl config set drills.enabled=true --no-restart --yes")
	if now := processes(); now != before {
		t.Errorf("the processes %s have become %s", before, now)
	}
	o.run("ssh db1.example sudo systemctl restart tidald")
	o.waitHealthy()
	first := o.process("db1.example")
	o.expect("tidalctl config set drills.enabled=true --yes", "the members are using the new settings")
	if o.process("db1.example") != first {
		t.Error("a member that had the setting was restarted")
	}

	o.followWithYes(hostsPage, "Change a setting")
	o.expect("tidalctl config show drills.enabled", "true")
	o.expect("tidalctl config show --differences", "no differences")

	o.changeFromAHost()
}

// changeFromAHost has an operator work on db1, whose sudo needs a password, as that of db2 does.
func (o *operator) changeFromAHost() {
	o.t.Helper()
	const password = "open-sesame"
	for _, host := range []string{"db1.example", "db2.example"} {
		o.run(`ssh ` + host + ` "echo admin:` + password + ` | sudo chpasswd && sudo sed -i s/NOPASSWD:// /etc/sudoers.d/admin"`)
	}
	o.refused("tidalctl keys issue late --roles read", exitcode.Partial, "run the command on a terminal")

	// The password is typed when the command has asked for it and has turned the echo off, as by a person.
	typed := func(command string) string {
		return `ssh db1.example bash -e <<'END'
			: > screen
			{ until grep -q 'password for sudo on' screen; do sleep 0.2; done; sleep 1; echo ` + password + `; } |
				script --quiet --return --flush --command "` + command + `" screen
END`
	}
	for _, command := range []string{"tidalctl hosts fetch prod db1.example --via sudo", "tidalctl keys issue late --roles read"} {
		screen := o.Run(typed(command))
		o.t.Logf("db1$ %s\n%s", command, screen)
		if strings.Count(screen, "password for sudo on") != 1 || strings.Contains(screen, password) || strings.Contains(screen, "unreached") {
			o.t.Fatal("the command has asked again, has shown the password, or has missed a host")
		}
	}
	o.expectStatus("200", "prod/keys/late.key", "db1", "db2", "db3")
}

func TestGuides_WithoutSSH(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1.example", "db2.example", "db3.example"))
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.followWhereSudoAsks(systemdPage, "Use another data directory")
	o.followWhereSudoAsks(manualPage, "Start the members")
	o.waitHealthy()

	o.followWhereSudoAsks(manualPage, "Add or revoke a key")
	o.run("grep ^reports prod/api.keys > reports.key")
	o.until(statusOf("db3", "reports.key"), "200")

	o.run("echo 'drills: {enabled: true}' >> prod/tidal.yaml")
	o.followWhereSudoAsks(manualPage, "Change a setting")
	o.expect("tidalctl config show drills.enabled", "true")
	o.RunWhereSudoAsks(section(t, manualPage, "Rotate a credential")[0] + " --yes")

	o.run("rm -r prod")
	o.followWhereSudoAsks(manualPage, "Rebuild the cluster directory from a host")
	o.followWhereSudoAsks(manualPage, "Merge concurrent changes")
	o.RunWhereSudoAsks(hostaccess.RefreshFrom("db1.example", "prod"))
	o.RunWhereSudoAsks(hostaccess.RefreshFromAll([]string{"db1.example", "db2.example"}, "prod")[0])
	if left := o.Run("ssh db1.example ls"); left != "" {
		t.Errorf("files with secrets were left on db1:\n%s", left)
	}
	o.run("tidalctl hosts list -o json | grep '\"done\": true'")
}

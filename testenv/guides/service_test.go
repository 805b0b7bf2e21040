//go:build full || soak

package guides

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

// process returns the id of the process of a host's service.
func (o *operator) process(host string) string {
	o.t.Helper()
	return strings.TrimSpace(o.Run("ssh " + host + " systemctl show --value --property MainPID tidald"))
}

func TestStart_TakesOverFromAMemberInTheForeground(t *testing.T) {
	o := operate(t, hosts.EnterBare(t, "", "db1"))
	if o == nil {
		return
	}
	const start = "ssh db1 sudo tidalctl start - < prod/db1.bundle"

	// Without the package, the member runs as root, and its files belong to root.
	o.run("tidalctl init prod db1", "scp go/bin/* db1: && ssh db1 sudo install tidald tidalctl /usr/local/bin/")
	o.run(start + " > foreground.log 2>&1 &")
	o.waitHealthy()
	o.run("tidalctl items set kept n=1 --replace --yes")
	o.expect("cat foreground.log", "stays in the foreground")
	o.expect("cat foreground.log", "install the package")

	o.Install("db1")
	o.run("ssh db1 sudo rm /usr/local/bin/tidald /usr/local/bin/tidalctl")
	o.refused(start, exitcode.Refused, "is not tidald.service")

	o.run("ssh db1 'sudo pkill --euid root tidald; while pgrep --euid root tidald; do sleep 0.1; done'", start)
	o.waitHealthy()
	o.run("tidalctl items show kept")

	// What root does by hand afterwards does not lock the service out, even if nobody repeats the start.
	o.run("ssh db1 sudo systemctl stop tidald", "ssh db1 sudo tidalctl start --foreground > foreground.log 2>&1 &")
	o.waitHealthy()
	o.run("tidalctl items set also-kept n=2 --replace --yes", "tidalctl backup save backup")
	o.run("ssh db1 'sudo pkill --euid root tidald; while pgrep --euid root tidald; do sleep 0.1; done; sudo systemctl start tidald'")
	o.waitHealthy()
	o.run("tidalctl items show also-kept", "tidalctl backup save backup")
}

func TestStart_Converges(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1.example", "db2.example", "db3.example"))
	if o == nil {
		return
	}
	const start = "ssh db1.example sudo tidalctl start"
	o.follow(startPage, "Generate the configuration")

	// One host names its data directory in tidald.env, and another in the unit.
	o.follow(systemdPage, "Use another data directory")
	o.run(`ssh db2.example sudo mkdir /etc/systemd/system/tidald.service.d
		printf '[Service]\nEnvironment="TIDAL_DATA_DIR=/srv/my data"\nReadWritePaths="/srv/my data"\n' |
			ssh db2.example 'sudo tee /etc/systemd/system/tidald.service.d/override.conf && sudo systemctl daemon-reload'`)

	// A member that waits for the others takes a setting that was added meanwhile.
	o.run(start + " - < prod/db1.bundle")
	o.run("echo TIDAL_LOG_FORMAT=json | ssh db1.example sudo tee -a /etc/tidal/tidald.env", start)
	o.expect("ssh db1.example sudo journalctl --unit tidald --output cat", `"level":"INFO"`)

	o.follow(startPage, "Start the members")
	o.follow(startPage, "Connect")
	o.run("ssh db1.example sudo test -d /mnt/large/tidal/groups/0", `ssh db2.example 'sudo test -d "/srv/my data/groups/0"'`)

	// Nothing has changed, so nothing restarts.
	before := o.process("db1.example")
	o.run(start, start+" - < prod/db1.bundle")
	if now := o.process("db1.example"); now != before {
		t.Errorf("a repeated start has replaced process %s by %s", before, now)
	}

	// Root has copied the files about with a strict umask.
	o.run("ssh db1.example 'sudo systemctl stop tidald && sudo chown -R root:root /etc/tidal /mnt/large/tidal && sudo chmod -R go= /etc/tidal'")
	o.run("ssh db1.example 'sudo chmod 644 /etc/tidal/peer.key && sudo chmod 0 /mnt/large/tidal/votes'", start)
	o.waitHealthy()

	// Whatever changes in the unit, start notices it without a reload, and one restart applies it.
	const dropIn = " | ssh db1.example sudo tee /etc/systemd/system/tidald.service.d/own.conf"
	for _, change := range []string{
		`ssh db1.example sudo useradd --system other; printf '[Service]\nUser=other\nGroup=other\n'` + dropIn,
		`printf '[Service]\nExecStart=\nExecStart=/usr/bin/tidald serve --log-level debug\n'` + dropIn,
		"ssh db1.example sudo rm /etc/systemd/system/tidald.service.d/own.conf",
		"printf '#!/bin/sh\\nTIDAL_LOG_LEVEL=debug exec /usr/bin/tidald serve\\n' | ssh db1.example sudo install /dev/stdin /usr/local/bin/wrapper\n" +
			`printf '[Service]\nExecStart=\nExecStart=/usr/local/bin/wrapper\n'` + dropIn,
		"echo TIDAL_LOG_SLOW=2s | ssh db1.example sudo tee /etc/default/tidal\n" + `printf '[Service]\nEnvironmentFile=/etc/default/tid*\n'` + dropIn,
		"echo GOMEMLIMIT=400MiB | ssh db1.example sudo tee -a /etc/tidal/tidald.env",
		"ssh db1.example sudo sed -i /GOMEMLIMIT/d /etc/tidal/tidald.env",
	} {
		before = o.process("db1.example")
		o.run(change)
		o.refused(start, exitcode.Refused, "restart_needed")
		if o.process("db1.example") != before {
			t.Errorf("after %s, a refused start has restarted the service", change)
		}
		o.run(start+" --restart", start)
		o.waitHealthy()
	}

	// A voter that is cut off by its own settings does not count, so it restarts unasked.
	o.run("echo TIDAL_GRPC=127.0.0.1:9600 | ssh db1.example sudo tee -a /etc/tidal/tidald.env", start+" --restart")
	o.until("ssh db2.example sudo tidalctl status", "2 of 3 voters up")
	o.run("ssh db1.example sudo sed -i /TIDAL_GRPC/d /etc/tidal/tidald.env", start)
	o.waitHealthy()

	// Only the service can find out that it cannot start, and the command says why.
	o.run("echo TIDAL_HTTP=:80 | ssh db1.example sudo tee -a /etc/tidal/tidald.env")
	o.refused(start+" --restart", exitcode.Failed, "not allowed to use this port")

	o.run("ssh db1.example sudo sed -i /TIDAL_HTTP/d /etc/tidal/tidald.env", start)
	o.waitHealthy()

	// A bundle that tidald refuses leaves nothing behind that would fail the next restart.
	o.run("cp prod/tidal.yaml good.yaml", `echo 'metrics: {bind: "192.0.2.1:9090"}' >> prod/tidal.yaml`, "tidalctl bundle write")
	o.refused(start+" --restart - < prod/db1.bundle", exitcode.Config, "was restored to its previous state")
	o.run("cp good.yaml prod/tidal.yaml", "tidalctl bundle write", start+" - < prod/db1.bundle")

	// New settings go to all hosts at once, as configuration management does it. No member may restart.
	o.run("echo 'drills: {enabled: true}' >> prod/tidal.yaml", "tidalctl bundle write")
	processes := func() string {
		return o.process("db1.example") + " " + o.process("db2.example") + " " + o.process("db3.example")
	}
	before = processes()
	o.run("for m in db1 db2 db3; do ssh $m.example sudo tidalctl start - < prod/$m.bundle & done; wait")
	if now := processes(); now != before {
		t.Errorf("the processes %s have become %s", before, now)
	}

	o.expect("tidalctl hosts sync", "new settings take effect after a restart of")
	o.follow(systemdPage, "Rerun tidalctl start")
	o.follow(startPage, "Start the members")
	o.expect("tidalctl config show | grep drills.enabled", "true")
}

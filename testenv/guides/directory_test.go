//go:build full || soak

package guides

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

const (
	directoryPage    = "directory.md"
	certificatesPage = "certificates.md"
)

// atDesk returns a script that runs commands as the colleague, who works on db4 and has contexts and a directory of their own.
func atDesk(commands ...string) string {
	return "ssh db4.example bash -e <<'DESK'\n{\n" + strings.Join(commands, "\n") + "\n} < /dev/null\nDESK"
}

// statusOf returns a command that prints the HTTP status which a member gives to the key in a file.
func statusOf(member, keyFile string) string {
	return `curl -s -o /dev/null -w '%{http_code}' --cacert prod/clients.pem -H "Authorization: Bearer $(cut -d' ' -f3 ` + keyFile + `)" https://` +
		member + ".example:9500/cluster/status"
}

func TestGuides_TwoOperatorsATimerAndALostDirectory(t *testing.T) {
	o := enter(t)
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.run("(umask 077; tidalctl keys new contractor --roles read,operate | tee contractor.key >> prod/api.keys)")
	o.startCluster()
	o.expect("TIDALCTL_ENDPOINTS=https://db1.example:9500 TIDALCTL_CA_FILE=prod/clients.pem TIDALCTL_TOKEN_FILE=contractor.key tidalctl status", "3 of 3")

	// The colleague gets a directory, which is outdated once the key is revoked.
	o.run("ssh db4.example mkdir authority", "scp -q prod/authority.pem prod/authority.key db4.example:authority/")
	o.run(atDesk(section(t, directoryPage, "Add a second operator")...))
	o.run("tidalctl bundle add db4.example", "tidalctl hosts start db4")
	o.run("cp prod/db2.bundle old.bundle")
	o.expect("tidalctl keys revoke contractor --dry-run", "it was last used")
	o.run("tidalctl keys revoke contractor --yes")
	o.expectStatus("401", "contractor.key", "db1", "db2", "db3")

	o.refused(atDesk(section(t, manualPage, "Refresh an outdated copy")...), exitcode.Refused, "would add the API key contractor on db1, db2, db3")
	o.refused(atDesk("tidalctl rotate certificates --yes"), exitcode.Refused, "stale_directory")
	o.refused(atDesk("ssh db2.example sudo tidalctl bundle install --overwrite - < prod/db2.bundle"), exitcode.Refused, "bring back the API key contractor")
	o.refused("ssh db5.example sudo tidalctl start - < old.bundle", exitcode.Refused, "would add the API key contractor")
	o.refused("ssh db4.example sudo tidalctl join --yes", exitcode.Refused, "it still has the API key contractor")
	o.run("tidalctl hosts start db4", "ssh db4.example sudo tidalctl join --dry-run")
	o.run("ssh db4.example sudo systemctl disable --now tidald tidal-backup", "tidalctl bundle remove db4")

	// The timer renews from that outdated directory, and keeps a name that was added since.
	o.run(section(t, certificatesPage, "Use one host name for all members")[0] + " --yes")
	const shared = "curl -sS --cacert prod/clients.pem --connect-to tidal.example:9500:db3.example:9500 https://tidal.example:9500/healthz"
	const certificate = "ssh db3.example sudo cksum /etc/tidal/member.pem"
	before := o.Run(certificate)
	o.run(atDesk(section(t, certificatesPage, "Renew certificates automatically")...))
	if o.Run(certificate) == before {
		t.Error("the timer's job has not renewed the certificate")
	}
	o.expect(atDesk("systemctl is-active tidal-renew.timer"), "active")
	o.expect(shared, "alive")

	// The next night, nothing is due. A host without a login fails the job.
	const job = "sudo systemctl start tidal-renew.service"
	before = o.Run(certificate)
	o.run(atDesk(job, "tidalctl hosts set db1 --via 'ssh nobody@{host} sudo'"))
	o.refused(atDesk(job), 1, "tidal-renew.service failed")
	o.expect(atDesk("systemctl --failed"), "tidal-renew.service")
	if o.Run(certificate) != before {
		t.Error("the job has renewed a certificate that was not due")
	}
	o.follow(directoryPage, "Refresh an outdated copy")

	o.run("rm -r prod")
	lost := section(t, directoryPage, "Recover a lost directory")
	o.expect(lost[0], "the next step is: tidalctl -c prod rotate authority")
	for _, command := range lost[1:] {
		o.run(command + " --yes")
		o.load.useCredentials(o.applicationKey(), o.Path("prod/clients.pem"))
	}
	o.expect(shared, "alive")
	o.refused("ssh db5.example sudo tidalctl start - < old.bundle", exitcode.Refused, "not issued by a CA in ca.pem")
	o.refused("tidalctl init prod2 db5.example --from old.bundle", exitcode.Refused, "not issued by a CA in ca.pem")

	// The guide's bundle of a former host is current now.
	o.follow(directoryPage, "New hosts")
	o.run("cmp prod/api.keys prod2/api.keys", "tidalctl context use prod")

	o.checkWrites()
	for _, member := range []string{"db1", "db2", "db3"} {
		o.expect(statusOf(member, "contractor.key"), "401")
	}
}

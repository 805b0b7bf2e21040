//go:build full || soak

package guides

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

func TestMistakes_CostNoVoter(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1.example", "db2.example", "db3.example", "db4.example"))
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.run("sed -i '/^membership:/d; /^  bootstrap:/d' prod/tidal.yaml", "echo 'membership: {bootstrap: manual, replace_grace: 1s}' >> prod/tidal.yaml")
	o.run("tidalctl bundle write")
	o.follow(startPage, "Start the members")
	o.follow(startPage, "Connect")

	// The bundle of db2 also goes to db4, and db2 reboots.
	o.expect("ssh db4.example sudo tidalctl start - < prod/db2.bundle", "warning: the bundle is for db2.example")
	o.PowerOff("db2.example")
	o.until("ssh db4.example sudo journalctl --unit tidald", "cannot connect to db2")
	o.PowerOn("db2.example")
	o.waitHealthy()
	o.expect("tidalctl members show db2 -o json", `"id": "2"`)
	o.refused("ssh db4.example sudo tidalctl join --yes", exitcode.Refused, "this bundle belongs to another host")

	// The right bundle takes the place of the wrong one, with the commands of the refusal.
	o.run("tidalctl bundle add db4.example")
	const overwrite = "ssh db4.example sudo tidalctl start --overwrite - < prod/db4.bundle"
	refusal, _ := o.Try(overwrite) // The hints show that it has failed.
	_, hints, _ := strings.Cut(refusal, " try ")
	o.run("ssh db4.example sh -e <<'END'\n"+hints+"END", overwrite, "ssh db4.example sudo tidalctl join --dry-run", "tidalctl bundle remove db4")

	// db3 boots without its volume, and is replaced. Then the volume is back.
	o.run("ssh db3.example 'sudo systemctl stop tidald && sudo mv /var/lib/tidal /var/lib/volume && sudo systemctl start tidald'")
	o.until("tidalctl members show db3 -o json", `"id": "4"`)
	o.waitHealthy()
	o.run("ssh db3.example 'sudo systemctl stop tidald && sudo mv /var/lib/tidal /var/lib/newer && sudo mv /var/lib/volume /var/lib/tidal && sudo systemctl start tidald'")
	o.until("tidalctl status", "db3 is running on a disk that has been replaced")

	o.run("ssh db3.example 'sudo systemctl stop tidald && sudo mv /var/lib/tidal /var/lib/volume && sudo tidalctl start'")
	o.waitHealthy()
}

// foreignHint matches a command that cannot work on a cluster of init.
var foreignHint = regexp.MustCompile(`tidalctl[^#\n]*(http://|:950[1-3])`)

func TestHints_FitTheCluster(t *testing.T) {
	o := operate(t, hosts.Enter(t, "db1.example", "db2.example"))
	if o == nil {
		return
	}
	checkHints := func(command string) {
		t.Helper()
		out, _ := o.Try(command) // It may fail; only its advice counts.
		if hint := foreignHint.FindString(out); hint != "" || !strings.Contains(out, "tidalctl ") {
			t.Errorf("%s gives no advice, or %q:\n%s", command, hint, out)
		}
	}

	o.run("tidalctl init prod db1.example", "tidalctl bundle add db2.example")
	checkHints("tidalctl status")
	checkHints("ssh db2.example sudo tidalctl start - < prod/db2.bundle")
	checkHints("ssh db2.example sudo tidalctl status")
	checkHints("ssh db2.example sudo tidalctl why db2")

	o.refused("ssh db2.example tidalctl status", exitcode.Unreachable, "sudo tidalctl status")
	o.until("ssh db2.example sudo tidalctl status", "sudo tidalctl -c prod join")

	// A shell completes the words after sudo as the operator.
	o.expect(`ssh db2.example "tidalctl __complete join --seed ''"`, "https://db1.example:9500")
	o.refused("ssh db2.example sudo tidalctl join --yes --stall-timeout 2s", exitcode.Timeout, "https://db1.example:9500")

	o.run("ssh db1.example sudo tidalctl start - < prod/db1.bundle")
	o.expect("ssh db2.example sudo tidalctl join --yes", "db2 is")
	o.waitHealthy()

	o.refused("HTTPS_PROXY=http://ann:secret@db1.example:3128 tidalctl status", exitcode.Unreachable, "the proxy db1.example:3128")
	hint := regexp.MustCompile(`NO_PROXY=[^#\n]*`)
	out, _ := o.Try("HTTPS_PROXY=http://ann:secret@db1.example:3128 tidalctl status") // It fails, as above.
	if strings.Contains(out, "secret") {
		t.Errorf("the error has the password of the proxy:\n%s", out)
	}
	o.expect("export HTTPS_PROXY=http://db1.example:3128; "+hint.FindString(out), "2 of 2 voters")
}

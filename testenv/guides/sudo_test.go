//go:build full || soak

package guides

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/hosts"
)

// useFaillock makes sudo lock the account after three failed authentications. It also adds a line to
// /run/failures for each one, because a success resets pam_faillock's own count.
const useFaillock = `: > /run/failures
cat > /etc/pam.d/sudo <<'END'
auth requisite pam_faillock.so preauth nodelay
auth [success=2 default=bad] pam_unix.so nodelay
auth optional pam_exec.so seteuid quiet log=/run/failures /bin/true
auth [default=die] pam_faillock.so authfail nodelay
auth sufficient pam_faillock.so authsucc
@include common-account
@include common-session-noninteractive
END`

const (
	sudoPrompt = "password for sudo on"
	// failuresPerTypo is two, because sudo asks again and finds the end of its input.
	failuresPerTypo = 2
)

// followWhereSudoAsks is like follow, but on a terminal, and with hosts whose sudo asks for a password.
func (o *operator) followWhereSudoAsks(page, heading string) {
	o.t.Helper()
	for _, command := range section(o.t, page, heading) {
		o.t.Logf("$ %s\n%s", command, o.RunWhereSudoAsks(command))
	}
}

// strictLab is a cluster whose hosts have a sudo password and pam_faillock.
type strictLab struct {
	*operator
	names []string
}

// enterStrictLab returns nil in the process that only starts the test. It does not start the members.
func enterStrictLab(t *testing.T) *strictLab {
	names := []string{"db1.example", "db2.example", "db3.example"}
	o := operate(t, hosts.Enter(t, names...))
	if o == nil {
		return nil
	}

	l := &strictLab{operator: o, names: names}
	l.RequireSudoPassword(names...)
	l.onAll(useFaillock)
	l.run("tidalctl init prod " + strings.Join(names, " "))
	return l
}

func (l *strictLab) onAll(script string) (output string) {
	l.t.Helper()
	for _, name := range l.names {
		output += l.RunAsRoot(name, script)
	}
	return output
}

func (l *strictLab) setSudoers(host string, rules ...string) {
	l.t.Helper()
	l.RunAsRoot(host, "echo '"+strings.Join(rules, "\n")+"' > /etc/sudoers.d/admin")
}

func (l *strictLab) setBashrc(host, script string) {
	l.t.Helper()
	l.RunAsRoot(host, "cat > /home/admin/.bashrc <<'END'\n"+script+"\nEND")
}

// expectCount requires that text occurs want times in output.
func (l *strictLab) expectCount(output, text string, want int) {
	l.t.Helper()
	if got := strings.Count(output, text); got != want {
		l.t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, output)
	}
}

// expectFailures checks the number of failed authentications on all hosts since the previous call.
func (l *strictLab) expectFailures(want int) {
	l.t.Helper()
	l.expectCount(l.onAll("cat /run/failures; : > /run/failures"), "\n", want)
}

func TestSudo_PasswordsRulesAndGreetings(t *testing.T) {
	l := enterStrictLab(t)
	if l == nil {
		return
	}
	l.setSudoers("db1.example", "admin ALL=(root) /usr/bin/tar, NOPASSWD: /usr/bin/tidalctl")
	l.setSudoers("db2.example", "admin ALL=(root) /usr/bin/tidalctl, NOPASSWD: /usr/bin/tar")
	l.setBashrc("db1.example", "echo Good morning; printf 'Mind the gap' >&2")
	l.setBashrc("db2.example", "printf 'Good morning'; echo 'warning: Mind the gap' >&2")
	l.setBashrc("db3.example", "export LC_ALL=C.UTF-8 LANGUAGE=fr; trap 'echo Au revoir >&2' EXIT")

	screen := l.RunOnTerminal("tidalctl hosts start", "typo")
	l.expectCount(screen, sudoPrompt, 2)
	l.expectCount(screen, "Mind the gap", 0)
	l.expectFailures(failuresPerTypo)
	l.waitHealthy()

	l.expectCount(l.Run("tidalctl hosts list"), "run the command on a terminal", 2)
	l.expectFailures(0)

	// A sudo with a cached timestamp reads no password.
	l.setSudoers("db3.example", "admin ALL=(ALL) ALL", "Defaults timestamp_type=global")
	l.RunOnTerminal("ssh -t db3.example LANGUAGE=en sudo -v")
	l.expectCount(l.RunOnTerminal("tidalctl keys issue shop --roles read"), sudoPrompt, 1)
	l.expectStatus("200", "prod/keys/shop.key", "db1", "db2", "db3")
	l.expectFailures(0)
}

func TestSudo_UnusualHosts(t *testing.T) {
	l := enterStrictLab(t)
	if l == nil {
		return
	}
	l.RunOnTerminal("tidalctl hosts start")
	l.waitHealthy()

	// No password helps against requiretty, so none is asked for.
	l.onAll("echo Defaults requiretty, log_input, log_output > /etc/sudoers.d/00-policy")
	screen := l.RunOnTerminal("tidalctl hosts list")
	l.expectCount(screen, "!requiretty", 3)
	l.expectCount(screen, sudoPrompt, 0)

	// The guide's rules suffice without a terminal, and keep secrets out of the I/O logs.
	for _, name := range l.names {
		l.setSudoers(name, section(t, hostsPage, "Configure sudo")...)
	}
	l.run("tidalctl keys issue shop --roles read", "cp prod/keys/shop.key .")
	l.onAll("test ! -e /var/log/sudo-io")

	// A hanging login is tried once per command, and does not stop a revocation on the other hosts.
	const revoke = "tidalctl keys revoke shop --yes --timeout 15s"
	const hangs = "db1: the SSH login did not finish within 15s"
	l.setBashrc("db1.example", "echo login >> logins; sleep 600")
	screen = l.RunOnTerminal(fmt.Sprintf("%s || test $? = %d", revoke, exitcode.Partial))
	l.expectCount(screen, hangs, 1)
	l.expectCount(screen, "waiting for db1's host", 1)
	l.expectStatus("401", "shop.key", "db2", "db3")
	l.refused(revoke, exitcode.Partial, hangs)
	l.expectCount(l.RunAsRoot("db1.example", "cat /home/admin/logins"), "login", 2)
	l.setBashrc("db1.example", "")

	// The command shares its connections, so each host asks for its login password once.
	l.run("rm .ssh/id_ed25519")
	l.expectCount(l.RunOnTerminal("tidalctl keys revoke shop --yes"), "'s password: ", 3)
	l.expectStatus("401", "shop.key", "db1")
	l.expectFailures(0)
}

// Package hosts gives a test several Debian machines on which the commands of the manual run as they are written.
//
// Each host boots a real systemd, in namespaces over a tree from debootstrap, and has sshd and sudo. The operator is an ordinary user
// of one more machine, the workstation, with the programs in ~/go/bin. All machines mount the same /backups, as they would a share.
//
// The test runs again in new namespaces, so it cannot reach the real machine's network. It needs root and the build tag soak, and is
// skipped with the reason where the machine lacks something. TIDAL_DEB names a package that saves each test from building its own.
package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/testenv/netns"
)

const (
	operator = "admin"
	// packageFile is where a host has Tidal's package before it is installed.
	packageFile = "/var/tmp/tidal.deb"
)

// Lab is a set of hosts, seen from the operator's workstation. The test itself can connect to the hosts by name.
type Lab struct {
	t      *testing.T
	dir    string
	bridge *netns.Bridge
	hosts  []*host // the first one is the workstation
}

// Enter runs the test again in new namespaces, and returns nil when that has ended. In the second run it returns a lab with the
// named hosts, which have Tidal's package. The test must be in a package two levels below the module, and runs in parallel with others.
func Enter(t *testing.T, names ...string) *Lab {
	t.Helper()
	l := EnterBare(t, "", names...)
	if l != nil {
		l.Install(names...)
	}
	return l
}

// EnterBare is Enter for hosts without Tidal. deb is the path of the package that the operator has; empty: as for Enter.
func EnterBare(t *testing.T, deb string, names ...string) *Lab {
	t.Helper()
	Require(t)
	if !Inside() {
		runInside(t, deb)
		return nil
	}

	l := &Lab{t: t, dir: os.Getenv(envLab)}
	for i, name := range slices.Concat([]string{"workstation"}, names) {
		l.hosts = append(l.hosts, &host{name: name, number: i + 2})
	}
	l.createNetwork()
	makeDirOfRoot(l, l.share())

	for _, h := range l.hosts {
		l.newDisk(h)
		l.powerOn(h)
	}
	t.Cleanup(l.showLogs)
	for _, h := range l.hosts {
		l.awaitBoot(h)
	}

	l.deliverPackage(l.hosts[0])
	l.Run("mkdir go dist; cp " + packageFile + " dist/; dpkg-deb --fsys-tarfile dist/tidal.deb | tar -x -C go --strip-components 2 ./usr/bin")
	return l
}

// createNetwork makes the bridge of the hosts, and lets the test resolve their names.
func (l *Lab) createNetwork() {
	l.t.Helper()
	names := filepath.Join(l.dir, "hosts")
	must(l.t, os.WriteFile(names, []byte(l.names()), 0o644))
	run(l.t, "mount", "--no-mtab", "--bind", names, "/etc/hosts")
	l.bridge = netns.NewBridge(l.t)
}

// names returns the content of /etc/hosts.
func (l *Lab) names() string {
	text := "127.0.0.1 localhost\n"
	for _, h := range l.hosts {
		text += fmt.Sprintln(h.address(), h.name)
	}
	return text
}

// share returns the directory that is /backups on all machines.
func (l *Lab) share() string { return filepath.Join(l.dir, "backups") }

func (l *Lab) host(name string) *host {
	l.t.Helper()
	i := slices.IndexFunc(l.hosts, func(h *host) bool { return h.name == name })
	if i < 0 {
		l.t.Fatalf("the lab has no host %s", name)
	}
	return l.hosts[i]
}

func (l *Lab) deliverPackage(h *host) {
	l.t.Helper()
	content, err := os.ReadFile(os.Getenv(envPackage))
	must(l.t, err)
	l.writeFile(h, packageFile, content)
}

// Install installs Tidal's package on hosts.
func (l *Lab) Install(names ...string) {
	l.t.Helper()
	var start, await string
	for i, name := range names {
		l.deliverPackage(l.host(name))
		start += fmt.Sprintf("ssh %s sudo dpkg --force-unsafe-io --install %s & job%d=$!\n", name, packageFile, i)
		await += fmt.Sprintf("wait $job%d\n", i)
	}
	l.Run(start + await)
}

// Path returns where the test finds a file of the operator's home directory, which is the working directory of Run.
func (l *Lab) Path(name string) string { return filepath.Join(l.hosts[0].root, "home", operator, name) }

// Try runs a script of the operator on the workstation up to its first failing command, and returns all its output.
func (l *Lab) Try(script string) (string, error) { return l.hosts[0].try(operator, script) }

// Run is Try for a script that must succeed.
func (l *Lab) Run(script string) string {
	l.t.Helper()
	out, err := l.Try(script)
	if err != nil {
		l.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// PowerOff cuts the power of a host. Its disk keeps what was written.
func (l *Lab) PowerOff(name string) {
	l.t.Helper()
	l.powerOff(l.host(name))
}

// PowerOn boots a host after PowerOff.
func (l *Lab) PowerOn(name string) {
	l.t.Helper()
	l.powerOn(l.host(name))
	l.awaitBoot(l.host(name))
}

// Replace cuts the power of a host, and puts a new machine with the package at its address.
func (l *Lab) Replace(name string) {
	l.t.Helper()
	l.PowerOff(name)
	l.newDisk(l.host(name))
	l.PowerOn(name)
	l.Install(name)
}

// showLogs prints the last lines of Tidal's services on each host after a failure.
func (l *Lab) showLogs() {
	if !l.t.Failed() {
		return
	}
	for _, h := range l.hosts {
		if h.init.ProcessState == nil {
			out, _ := h.try("root", "systemctl --failed --no-legend; journalctl --quiet --lines 15 --unit 'tidal*'") // The host may not have booted.
			l.t.Logf("%s:\n%s", h.name, out)
		}
	}
}

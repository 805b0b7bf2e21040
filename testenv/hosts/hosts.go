// Package hosts provides a lab of Debian machines on which tests can run the manual's commands verbatim.
//
// Each host boots a real systemd in its own namespaces, from a debootstrap tree with sshd and sudo. The
// operator is an unprivileged user on a separate workstation, with the binaries in ~/go/bin. All machines
// mount the same /backups directory, like a network share.
//
// The test is re-executed in new namespaces, so it cannot reach the real network. It needs root and the soak
// build tag, and is skipped with an explanation if a prerequisite is missing. Set TIDAL_DEB to a prebuilt
// package to avoid building one for each test.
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
	// packageFile is the path to which Tidal's Debian package is copied on each host.
	packageFile = "/var/tmp/tidal.deb"
)

// Lab is a set of hosts, seen from the operator's workstation. The test itself can connect to the hosts by name.
type Lab struct {
	t      *testing.T
	dir    string
	bridge *netns.Bridge
	hosts  []*host // the first one is the workstation
}

// Enter re-executes the test in new namespaces and returns nil once that run has finished. In the inner run,
// it returns a lab of the named hosts with Tidal installed. The test runs in parallel with others, and its
// package must be two levels below the module root.
func Enter(t *testing.T, names ...string) *Lab {
	t.Helper()
	l := EnterBare(t, "", names...)
	if l != nil {
		l.Install(names...)
	}
	return l
}

// EnterBare is like Enter, but does not install Tidal. deb is the path of the operator's package, or empty
// for the default.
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

// createNetwork creates the bridge that connects the hosts, and makes their names resolvable from the test.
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

// Path returns the test's path to the named file in the operator's home directory, which is Run's working
// directory.
func (l *Lab) Path(name string) string { return filepath.Join(l.hosts[0].root, "home", operator, name) }

// Try runs script as the operator on the workstation, stopping at the first failing command, and returns the
// combined output.
func (l *Lab) Try(script string) (string, error) { return l.hosts[0].try(operator, script) }

// Run is like Try, but fails the test if the script fails.
func (l *Lab) Run(script string) string {
	l.t.Helper()
	out, err := l.Try(script)
	if err != nil {
		l.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// RunAsRoot runs script as root on the named host, without ssh or sudo, and fails the test if the script fails.
func (l *Lab) RunAsRoot(name, script string) string {
	l.t.Helper()
	out, err := l.host(name).try("root", script)
	if err != nil {
		l.t.Fatalf("%s# %s\n%v\n%s", name, script, err, out)
	}
	return out
}

// PowerOff kills every process on the named host. Unlike a real power cut, it loses no unsynced writes.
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

// Replace powers off the named host, and boots a fresh machine with Tidal installed at the same address.
func (l *Lab) Replace(name string) {
	l.t.Helper()
	l.PowerOff(name)
	l.newDisk(l.host(name))
	l.PowerOn(name)
	l.Install(name)
}

// showLogs prints the tail of each host's Tidal service logs if the test has failed.
func (l *Lab) showLogs() {
	if !l.t.Failed() {
		return
	}
	for _, h := range l.hosts {
		if h.isOn() {
			out, _ := h.try("root", "systemctl --failed --no-legend; journalctl --quiet --lines 15 --unit 'tidal*'") // The host may not have booted.
			l.t.Logf("%s:\n%s", h.name, out)
		}
	}
}

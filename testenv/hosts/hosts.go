// Package hosts gives a test several machines on which the commands of the manual run as they are written.
//
// The test runs again in new namespaces, so it cannot reach or change the real machine. Each host has a network namespace, and its
// own /etc, /var/lib and /run. The scripts in bin stand in for ssh, scp, sudo and systemctl.
package hosts

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// envLab names the directory of the lab. It is set only inside the namespaces.
const envLab = "LAB"

// Lab is a set of hosts, seen from the operator's machine. The test itself runs on that machine, and can connect to the hosts by name.
type Lab struct {
	t    *testing.T
	root string
}

// Enter runs the test again in new namespaces, and returns nil when that has ended. In the second run it returns a lab with the
// named hosts. It skips the test on a machine without namespaces. The test must be in a package two levels below the module.
func Enter(t *testing.T, names ...string) *Lab {
	t.Helper()
	root := os.Getenv(envLab)
	if root == "" {
		runInside(t)
		return nil
	}

	l := &Lab{t: t, root: root}
	t.Cleanup(l.showLogs)
	l.Run(createNetwork)
	for i, name := range names {
		l.Run(fmt.Sprintf("name=%s number=%d\n%s", name, i+2, createHost))
	}
	for _, name := range names {
		l.Run(fmt.Sprintf("name=%s\n%s", name, installSystem))
	}
	return l
}

const (
	// createNetwork also replaces /etc. The user tidal is root, which is the only user that the namespace has.
	createNetwork = `
mkdir "$LAB/etc" "$LAB/hosts" "$LAB/logs"
for file in /etc/alternatives /etc/ld.so.cache; do [ ! -e $file ] || cp -R $file "$LAB/etc"; done
printf '%s\n' root:x:0:0::/root:/bin/sh tidal:x:0:0::/var/lib/tidal:/bin/false > "$LAB/etc/passwd"
printf '%s\n' root:x:0: tidal:x:0: > "$LAB/etc/group"
echo 'hosts: files' > "$LAB/etc/nsswitch.conf"
echo '127.0.0.1 localhost' > "$LAB/etc/hosts"
mount --no-mtab --bind "$LAB/etc" /etc

ip link set lo up
ip link add lab type bridge
ip address add 10.0.0.1/24 dev lab
ip link set lab up`

	createHost = `
net=$LAB/hosts/$name/net
mkdir "$LAB/hosts/$name"
touch "$net"
unshare --net="$net" true
nsenter --net="$net" sh -ec "
	ip link add eth0 type veth peer name port$number netns 1
	ip address add 10.0.0.$number/24 dev eth0
	ip link set eth0 up
	ip link set lo up"
ip link set port$number master lab up
echo "10.0.0.$number $name" >> /etc/hosts`

	// installSystem leaves a host as a new machine with the package.
	installSystem = `
cd "$LAB/hosts/$name"
rm -rf etc lib run home
cp -R "$LAB/etc" etc
mkdir -p etc/tidal lib run/systemd/system home`
)

func runInside(t *testing.T) {
	t.Helper()
	testenv.NeedsLinux(t, "namespaces")
	unshare := []string{"--map-root-user", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"}
	probe := exec.CommandContext(t.Context(), "unshare", append(unshare, "ip", "link", "add", "lab", "type", "bridge")...)
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("this machine lacks unshare or ip, or allows no namespaces: %v %s", err, out)
	}

	root := t.TempDir()
	module, err := filepath.Abs("../..")
	must(t, err)
	must(t, os.Mkdir(filepath.Join(root, "home"), 0o700))
	must(t, os.Symlink(filepath.Join(module, "deploy", "systemd"), filepath.Join(root, "units")))
	must(t, os.CopyFS(filepath.Join(root, "bin"), os.DirFS(filepath.Join(module, "testenv", "hosts", "bin"))))
	must(t, os.Symlink(cluster.Binary(t), filepath.Join(root, "bin", "tidald")))
	must(t, os.Symlink(cluster.Ctl(t), filepath.Join(root, "bin", "tidalctl")))

	// The shell stays as process 1, and reaps the services.
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	timeout := flag.Lookup("test.timeout").Value.String()
	args := append(unshare, "sh", "-c", `"$@"; exit $?`, "init", os.Args[0], "-test.v", "-test.run", only, "-test.timeout", timeout)
	inner := exec.CommandContext(t.Context(), "unshare", args...)
	inner.Env = []string{
		envLab + "=" + root,
		"HOME=" + filepath.Join(root, "home"),
		"PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH"),
		"TMPDIR=" + t.TempDir(),
		"TIDAL_TEST_BUDGET=" + cluster.Budget().String(),
	}

	out, err := inner.CombinedOutput()
	t.Logf("in the namespaces:\n%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("the test has not passed in the namespaces: %v", err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Path returns a path in the operator's home directory, which is the working directory of Run. All hosts can reach it.
func (l *Lab) Path(name string) string { return filepath.Join(l.root, "home", name) }

// Try runs a script on the operator's machine up to its first failing command, and returns all its output.
func (l *Lab) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*cluster.Budget())
	defer cancel()

	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir = l.Path("")
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// Run is Try for a script that must succeed.
func (l *Lab) Run(script string) string {
	l.t.Helper()
	out, err := l.Try(script)
	if err != nil {
		l.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// Replace kills the member of a host, and puts a new machine at its address.
func (l *Lab) Replace(name string) {
	l.t.Helper()
	l.Run(fmt.Sprintf("name=%s\nssh $name systemctl crash tidald\n%s", name, installSystem))
}

// showLogs prints the last lines of each service after a failure.
func (l *Lab) showLogs() {
	if l.t.Failed() {
		out, _ := l.Try(`tail -n 15 "$LAB"/logs/*`) // There may be no logs.
		l.t.Log(out)
	}
}

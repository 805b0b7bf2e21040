package hosts

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/netns"
)

// firstID is the UID and GID that a host's root user maps to, which leaves it unprivileged on the real
// machine.
const firstID = 1_000_000_000

// pollEvery is the polling interval for all waits.
const pollEvery = 50 * time.Millisecond

//go:embed scripts/boot.sh
var bootScript string

// host is one machine in the lab.
type host struct {
	name   string
	number int    // the last octet of its IP address
	root   string // its file system, seen from the test
	init   *exec.Cmd

	hasPassword bool // the operator's account on this disk has Password
}

func (h *host) address() string { return netns.Address(h.number) }

func (h *host) isOn() bool { return h.init.ProcessState == nil }

func (h *host) shortName() string {
	short, _, _ := strings.Cut(h.name, ".")
	return short
}

// newDisk gives h a fresh root file system, as an overlay on the base tree.
func (l *Lab) newDisk(h *host) {
	l.t.Helper()
	dir, err := os.MkdirTemp(l.dir, h.name)
	must(l.t, err)
	must(l.t, os.Chmod(dir, 0o755))
	for _, name := range []string{"upper", "work", "root"} {
		makeDirOfRoot(l, filepath.Join(dir, name))
	}

	h.root = filepath.Join(dir, "root")
	h.hasPassword = false
	layers := fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%[2]s/work", os.Getenv(envTree), dir)
	run(l.t, "mount", "--no-mtab", "-t", "overlay", "-o", layers, "overlay", h.root)

	// Debian's installer maps a host's own name to a loopback address.
	l.writeFile(h, "/etc/hostname", []byte(h.shortName()+"\n"))
	l.writeFile(h, "/etc/hosts", []byte("127.0.1.1 "+h.shortName()+"\n"+l.names()))
}

// makeDirOfRoot creates a directory owned by the hosts' root user.
func makeDirOfRoot(l *Lab, path string) {
	l.t.Helper()
	must(l.t, os.Mkdir(path, 0o755))
	must(l.t, os.Chown(path, firstID, firstID))
}

// writeFile writes a world-readable, root-owned file on h.
func (l *Lab) writeFile(h *host, path string, content []byte) {
	l.t.Helper()
	must(l.t, os.WriteFile(filepath.Join(h.root, path), content, 0o644))
	must(l.t, os.Chown(filepath.Join(h.root, path), firstID, firstID))
}

// powerOn starts systemd on h and connects it to the network.
func (l *Lab) powerOn(h *host) {
	l.t.Helper()
	cgroup, err := os.MkdirTemp(os.Getenv(envCgroup), h.name)
	must(l.t, err)
	for _, delegated := range []string{".", "cgroup.procs", "cgroup.subtree_control", "cgroup.threads"} {
		must(l.t, os.Chown(filepath.Join(cgroup, delegated), firstID, firstID))
	}
	must(l.t, os.Chmod(cgroup, 0o755))

	// The host must outlive the test's context, so that its journal can be printed after a failure.
	h.init = exec.CommandContext(context.WithoutCancel(l.t.Context()), "sh", "-c", bootScript, "boot", h.root, l.share())
	h.init.Dir = "/"
	h.init.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	h.init.Stderr = os.Stderr
	h.init.SysProcAttr = isolation(openCgroup(l.t, cgroup))
	must(l.t, h.init.Start())
	l.bridge.Attach(h.init.Process.Pid, h.number)
}

// awaitBoot waits until h has started all its systemd units.
func (l *Lab) awaitBoot(h *host) {
	l.t.Helper()

	// Run nothing on the host until its init process has exec'd systemd. Before that, it still sees the real
	// machine's file system.
	program := fmt.Sprintf("/proc/%d/comm", h.init.Process.Pid)
	state := ""
	must(l.t, testenv.Poll(testenv.Budget(), pollEvery, func() error {
		if name, _ := os.ReadFile(program); string(name) == "systemd\n" { // The name is empty if the process has exited.
			state, _ = h.try("root", "systemctl is-system-running --wait") // The output is more useful than the exit code.
		}
		if state != "running\n" {
			return fmt.Errorf("%s has not booted: %s", h.name, state)
		}
		return nil
	}))
}

// powerOff kills h's init process, and with it every process on the host. It does nothing if h is off.
func (l *Lab) powerOff(h *host) {
	l.t.Helper()
	if !h.isOn() {
		return
	}

	must(l.t, h.init.Process.Kill())
	_ = h.init.Wait() // Always an error, because it was killed.
	l.bridge.Detach(h.init.Process.Pid)
}

// try runs script on the host as user, stopping at the first failing command, and returns the combined
// output.
func (h *host) try(user, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*testenv.Budget())
	defer cancel()

	out, err := h.command(ctx, user, script).CombinedOutput()
	return string(out), err
}

// command returns a command that runs script on the host as user.
func (h *host) command(ctx context.Context, user, script string) *exec.Cmd {
	home, path := "/root", "/usr/sbin:/usr/bin"
	if user != "root" {
		home = "/home/" + user
		path = home + "/go/bin:/usr/bin"
	}
	cmd := exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(h.init.Process.Pid), "--all",
		"/usr/bin/setpriv", "--reuid", user, "--regid", user, "--init-groups",
		"/usr/bin/env", "--ignore-environment", "--chdir", home, "HOME="+home, "USER="+user, "PATH="+path, "bash", "-ec", script)
	cmd.WaitDelay = time.Second
	return cmd
}

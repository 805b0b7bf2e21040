//go:build soak && linux

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/audit"
	"github.com/tidaldb/tidal/testenv/process"
)

// apart is a cluster that dev created and whose members then run as separate processes. If one ends, it is not
// restarted.
type apart struct {
	*Cluster
	t         *testing.T
	tidald    string
	tidalctl  string
	processes map[string]*process.Process
	made      []api.DevMember // all members that dev created
}

// takeApart stops dev and its members. None runs when it returns.
func takeApart(t *testing.T, c *Cluster, tidald string) *apart {
	t.Helper()
	c.Stop()
	a := &apart{Cluster: c, t: t, tidald: tidald, tidalctl: Ctl(t), processes: map[string]*process.Process{}, made: c.Members}
	t.Cleanup(a.powerLoss)
	return a
}

// start starts members on the directories that dev gave them.
func (a *apart) start(names ...string) {
	a.t.Helper()
	for _, name := range names {
		a.run(name, name, "--data-dir", a.Member(name).Dir)
	}
}

// run starts a process of the member called name, and stores it under key.
func (a *apart) run(key, name string, args ...string) {
	a.t.Helper()
	cmd := exec.Command(a.tidald, append([]string{"serve", "--config", filepath.Join(a.Dir, "tidal.yaml"), "--name", name}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p, err := process.Start(cmd)
	if err != nil {
		a.t.Fatalf("start %s: %v", key, err)
	}
	a.processes[key] = p
}

// end ends a process and waits for it.
func (a *apart) end(key string, sig syscall.Signal) {
	a.processes[key].End(sig)
	delete(a.processes, key)
}

// powerLoss kills all running members at the same moment.
func (a *apart) powerLoss() { a.endAll(syscall.SIGKILL) }

// stopAll stops all members gracefully.
func (a *apart) stopAll() { a.endAll(syscall.SIGTERM) }

func (a *apart) endAll(sig syscall.Signal) {
	process.EndAll(sig, slices.Collect(maps.Values(a.processes))...)
	clear(a.processes)
}

// all undoes only.
func (a *apart) all() { a.Members = a.made }

// only makes the cluster consist of these members, for the waits and the ledger.
func (a *apart) only(names ...string) {
	var left []api.DevMember
	for _, name := range names {
		left = append(left, a.Member(name))
	}
	a.Members = left
}

// at runs tidalctl against a member and returns its exit code and what it said.
func (a *apart) at(name string, args ...string) (code int, out, words string) {
	a.t.Helper()
	return a.command(a.tidalctl, append([]string{"--endpoint", a.Member(name).HTTP}, args...)...)
}

// inspect runs tidald inspect on a directory.
func (a *apart) inspect(dir string) (code int, v map[string]any) {
	a.t.Helper()
	code, out, words := a.command(a.tidald, "inspect", "-o", "json", dir)
	if err := json.Unmarshal([]byte(out), &v); err != nil {
		a.t.Fatalf("inspect %s: %d %v\n%s%s", dir, code, err, out, words)
	}
	return code, v
}

func (a *apart) command(name string, args ...string) (code int, out, words string) {
	a.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "TIDALCTL_NO_INPUT=1", "HOME="+a.Dir, "XDG_CONFIG_HOME="+a.Dir)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else if err != nil {
		a.t.Fatal(err)
	}
	return code, stdout.String(), stderr.String()
}

// quarantined waits until a replica of the member is quarantined for cause, by its own word.
func (a *apart) quarantined(name, cause string) api.LocalStatus {
	a.t.Helper()
	var local api.LocalStatus
	a.Until(name+" is quarantined: "+cause, func() error {
		if err := a.Get(a.Member(name), "/cluster/status/local", &local); err != nil {
			return err
		}
		if len(local.Groups) == 0 || local.Groups[0].Quarantine == nil || local.Groups[0].Quarantine.Cause != cause {
			return fmt.Errorf("%+v", local.Groups)
		}
		return nil
	})
	return local
}

// fenced waits until a member has detected that the cluster continues without it, and no longer takes part.
func (a *apart) fenced(name string) {
	a.t.Helper()
	a.Until(name+" to know that it was given up", func() error {
		var local api.LocalStatus
		if err := a.Get(a.Member(name), "/cluster/status/local", &local); err != nil {
			return err
		}
		if local.Phase == "removed" {
			return nil
		}
		if len(local.Groups) == 0 || local.Groups[0].Quarantine == nil || local.Groups[0].Quarantine.Cause != "former_history" {
			return fmt.Errorf("phase %s, %+v", local.Phase, local.Groups)
		}
		return nil
	})
}

// saw waits until a member has an event of this kind and returns it.
func (a *apart) saw(name, kind string) (found api.Event) {
	a.t.Helper()
	a.Until(name+" to report "+kind, func() error {
		for _, e := range events(a.Cluster, name) {
			if e.Kind == kind {
				found = e
				return nil
			}
		}
		return errors.New("it has not yet")
	})
	return found
}

// leads waits until all these members name one leader, which is one of them.
func (a *apart) leads(names ...string) string {
	a.t.Helper()
	var leader string
	a.Until("a leader of "+strings.Join(names, ", "), func() error {
		leader = ""
		for _, name := range names {
			var local api.LocalStatus
			if err := a.Get(a.Member(name), "/cluster/status/local", &local); err != nil {
				return err
			}
			if len(local.Groups) == 0 || local.Groups[0].Leader == nil || leader != "" && leader != *local.Groups[0].Leader {
				return fmt.Errorf("%s names %v, another one %q", name, local.Groups, leader)
			}
			leader = *local.Groups[0].Leader
		}
		return nil
	})
	return leader
}

// audit holds the disks of these members against what the clients know. None runs when it returns.
func (a *apart) audit(l *Ledger, names ...string) {
	a.t.Helper()
	l.Check()
	a.stopAll()
	var dirs []string
	for _, name := range names {
		dirs = append(dirs, a.Member(name).Dir)
	}
	r, err := audit.Run(vfs.Default, dirs, l.Claims())
	switch {
	case err != nil:
		a.t.Errorf("audit: %v", err)
	case len(r.Findings) > 0 || r.Rebuilt != len(dirs):
		a.t.Errorf("audit: %s", r)
	default:
		a.t.Logf("audit: %s", r)
	}
}

// diskImage is the disk of a member in a file, as a machine that is restored from a snapshot has it: its
// inodes come back with it.
type diskImage struct {
	t    *testing.T
	file string
	at   string // where it is mounted
}

// imageDisk makes the disk of the first member an image.
func imageDisk(t *testing.T) (dir string, disk *diskImage) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("skipped: mounting a disk image needs root")
	}
	mkfs, err := exec.LookPath("mkfs.ext4")
	if err != nil {
		t.Skip("skipped: no mkfs.ext4")
	}
	dir = t.TempDir()
	disk = &diskImage{t, filepath.Join(t.TempDir(), "disk.img"), filepath.Join(dir, "us-east")}
	if err := os.WriteFile(disk.file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(disk.file, 256*mib); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(mkfs, "-q", "-m", "0", disk.file).CombinedOutput(); err != nil {
		t.Skipf("skipped: mkfs.ext4: %v: %s", err, out)
	}
	if err := os.Mkdir(disk.at, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-o", "loop", disk.file, disk.at).CombinedOutput(); err != nil {
		t.Skipf("skipped: mount: %v: %s", err, out)
	}
	t.Cleanup(disk.unmount)
	return dir, disk
}

func (d *diskImage) mount() {
	d.t.Helper()
	if out, err := exec.Command("mount", "-o", "loop", d.file, d.at).CombinedOutput(); err != nil {
		d.t.Fatalf("mount %s: %v: %s", d.file, err, out)
	}
}

func (d *diskImage) unmount() { _ = unix.Unmount(d.at, unix.MNT_DETACH) }

// detach unmounts and waits until the file holds everything.
func (d *diskImage) detach() {
	d.t.Helper()
	if out, err := exec.Command("umount", d.at).CombinedOutput(); err != nil {
		d.t.Fatalf("umount %s: %v: %s", d.at, err, out)
	}
	err := testenv.Poll(Budget(), pollEvery, func() error { // the loop device lets go of the file a moment later
		out, err := exec.Command("losetup", "-j", d.file).CombinedOutput()
		if err != nil || len(bytes.TrimSpace(out)) > 0 {
			return fmt.Errorf("%s is still in use: %s", d.file, out)
		}
		return nil
	})
	if err != nil {
		d.t.Fatal(err)
	}
}

// snapshot copies the image, which is not mounted.
func (d *diskImage) snapshot() (file string) {
	d.t.Helper()
	file = filepath.Join(d.t.TempDir(), "snapshot.img")
	copyImage(d.t, file, d.file)
	return file
}

// putBack replaces the image, which is not mounted, by a snapshot.
func (d *diskImage) putBack(snapshot string) {
	d.t.Helper()
	copyImage(d.t, d.file, snapshot)
}

func copyImage(t *testing.T, to, from string) {
	t.Helper()
	if out, err := exec.Command("cp", "--sparse=always", from, to).CombinedOutput(); err != nil {
		t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

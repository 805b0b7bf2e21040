//go:build soak && linux

package cluster

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/daemon/api"
)

const mib = 1 << 20

// smallDisk mounts 64 MiB as the disk of the first member and returns the directory of the cluster and
// a function that fills that disk up to where free bytes are left; 0: empties it again.
func smallDisk(t *testing.T) (dir string, leave func(free int64)) {
	t.Helper()
	dir = t.TempDir()
	return dir, mountDisk(t, filepath.Join(dir, "us-east"))
}

// mountDisk mounts 64 MiB at disk, and returns the function of smallDisk.
func mountDisk(t *testing.T, disk string) (leave func(free int64)) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("skipped: mounting a small disk needs root")
	}
	if err := os.Mkdir(disk, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tidal", disk, "tmpfs", 0, "size=64m"); err != nil {
		t.Skipf("skipped: mount: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
	var size int64
	return func(free int64) {
		t.Helper()
		ballast, err := os.OpenFile(filepath.Join(disk, "ballast"), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = ballast.Close() }()
		// The ballast is resized in place, so that the member never sees more room than was asked for. It does not fit if
		// the member writes more than free in the meantime.
		for {
			var s unix.Statfs_t
			if err := unix.Statfs(disk, &s); err != nil {
				t.Fatal(err)
			}
			size = max(0, size+int64(s.Bavail)*s.Bsize-free)
			if free == 0 {
				size = 0
			}

			_, err := ballast.WriteAt(make([]byte, size), 0)
			if err == nil {
				break
			}
			if !errors.Is(err, unix.ENOSPC) {
				t.Fatal(err)
			}
			if size, err = ballast.Seek(0, io.SeekEnd); err != nil {
				t.Fatal(err)
			}
		}
		if err := ballast.Truncate(size); err != nil {
			t.Fatal(err)
		}
	}
}

// lead kills the current leader until name is elected.
func lead(c *Cluster, l *Ledger, name string) {
	for c.Leader() != name {
		c.Signal(c.Leader(), syscall.SIGKILL)
		l.WaitAcked(50)
		healthy(c)
	}
}

// until waits until the member's own status is as wanted.
func until(c *Cluster, m api.DevMember, what string, wanted func(api.LocalStatus) bool) {
	c.Until(what+" on "+m.Name, func() error {
		var s api.LocalStatus
		if err := c.Get(m, "/cluster/status/local", &s); err != nil {
			return err
		}
		if !wanted(s) {
			return fmt.Errorf("disk %+v, group %+v", s.Disk, s.Groups)
		}
		return nil
	})
}

// A leader whose disk fills up transfers its leadership, and the cluster continues. With even less space it falls
// behind instead of failing, and once there is space again it catches up automatically.
func TestSoak_DiskFullOnTheLeader(t *testing.T) {
	dir, leave := smallDisk(t)
	c := Start(t, Binary(t), Options{Dir: dir})
	l := NewLedger(c, 8)
	east := c.Member("us-east")
	l.During(func() {
		l.WaitAcked(200)
		lead(c, l, east.Name)
		leave(7 * mib)
		until(c, east, "a full disk", func(s api.LocalStatus) bool { return s.Disk.Full && !s.Disk.Exhausted })
		c.Until("another leader", func() error {
			if name := c.Leader(); name == east.Name {
				return errors.New("it still leads")
			}
			return nil
		})
		c.Until("the reason in the status", func() error {
			var s api.Status
			if err := c.Get(c.Members[1], "/cluster/status", &s); err != nil {
				return err
			}
			if !slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Code == "disk_full" && r.Member == east.Name }) {
				return fmt.Errorf("health is %+v", s.Health)
			}
			return nil
		})
		l.WaitAcked(500)

		until(c, east, "an exhausted disk", func(s api.LocalStatus) bool {
			leave(3 * mib / 2) // again and again, because the member deletes obsolete files in the background
			return s.Disk.Exhausted
		})
		l.WaitAcked(500)
		until(c, east, "no quarantine", func(s api.LocalStatus) bool { return s.Groups[0].Quarantine == nil })

		leave(0)
		until(c, east, "room", func(s api.LocalStatus) bool { return !s.Disk.Full })
		l.WaitAcked(200)
	})
	healthy(c)
	c.Audit(l)
}

// Two followers fill up at different times. The leader refuses writes for them and still deletes, and the fuller one catches up
// with a snapshot that fits only in place of its state.
func TestSoak_DisksFillUnevenly(t *testing.T) {
	dir := t.TempDir()
	leaveWest, leaveSouth := mountDisk(t, filepath.Join(dir, "us-west")), mountDisk(t, filepath.Join(dir, "ap-south"))
	c := Start(t, Binary(t), Options{Dir: dir})
	east, west, south := c.Member("us-east"), c.Member("us-west"), c.Member("ap-south")
	c.Until("the leader", func() error {
		_, err := c.promote(east, api.PromoteRequest{Region: east.Name})
		return err
	})
	c.Until("a collection that indexes none of the content", func() error {
		_, err := c.Do(http.MethodPut, east, "/collections/files", map[string]any{"search": map[string]any{"fields": map[string]int{"title": 1}}}, nil)
		return err
	})
	put := func(id string) error {
		content := make([]byte, 30_000)
		_, _ = rand.Read(content) // It never fails.
		_, err := c.Do(http.MethodPost, east, "/items", map[string]any{"collection": "files", "id": id, "content": content}, nil)
		return err
	}
	const items = 400
	for n := range items {
		c.Until("a write", func() error { return put(strconv.Itoa(n)) })
	}
	// The first ballast makes the members shorten their logs, which would otherwise free space later.
	leaveWest(6 * mib)
	leaveSouth(6 * mib)
	for _, m := range []api.DevMember{west, south} {
		until(c, m, "a shortened log", func(s api.LocalStatus) bool { return s.Groups[0].FirstIndex > items*3/4 })
	}
	leaveWest(0)
	// The members delete obsolete files in the background, so the ballast takes what they free until it has had its effect.
	until(c, south, "an exhausted disk", func(s api.LocalStatus) bool {
		leaveSouth(mib)
		return s.Disk.Exhausted
	})
	c.Until("a write beside one full disk", func() error { return put("last") })
	c.Until("a refusal that names both", func() error {
		leaveWest(6 * mib)
		err := put("refused")
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != api.CodeDiskFull || !strings.Contains(p.Detail, west.Name) || !strings.Contains(p.Detail, south.Name) {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})

	// If the disk overflowed, the member has given up its state, and the ballast has taken the room for a snapshot too.
	ballast := filepath.Join(dir, "ap-south", "ballast")
	info, err := os.Stat(ballast)
	if err == nil {
		err = os.Truncate(ballast, min(info.Size(), 64*mib-items*30_000))
	}
	if err != nil {
		t.Fatal(err)
	}

	for n := range items {
		if _, err := c.Do(http.MethodDelete, east, "/items/"+strconv.Itoa(n)+"?collection=files", nil, nil); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("the last item on the fuller member", func() error { return c.Get(south, "/items/last?collection=files", new(api.ItemAnswer)) })
	until(c, south, "a snapshot", func(s api.LocalStatus) bool { return s.Groups[0].Reseeds > 0 })
	c.Until("a write", func() error { return put("again") })
}

// A cluster of one without disk space refuses writes with that reason, serves reads, restarts, and continues when
// there is space.
func TestSoak_DiskFullOnASingleMember(t *testing.T) {
	dir, leave := smallDisk(t)
	c := Start(t, Binary(t), Options{Dir: dir, Nodes: 1})
	l := NewLedger(c, 4)
	m := c.Members[0]
	refused := func() error {
		_, err := c.Do(http.MethodPost, m, "/items", map[string]string{"id": "of no client"}, nil)
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != api.CodeDiskFull || p.Status != http.StatusInsufficientStorage {
			return fmt.Errorf("want %s, got: %v", api.CodeDiskFull, err)
		}
		return nil
	}
	l.During(func() {
		l.WaitAcked(200)
		leave(3 * mib)
		c.Until("a refusal", refused)
		c.Signal(m.Name, syscall.SIGKILL)
		c.Until("a refusal after the restart", refused)
		var item api.ItemAnswer
		c.Until("a read", func() error { return c.Get(m, "/items/client-000?consistency=linearizable", &item) })
		leave(0)
		l.WaitAcked(200)
	})
	c.Audit(l)
}

// A leader whose disk takes seconds for each sync serves nothing stale, and transfers its leadership.
func TestSoak_SlowDiskOnTheLeader(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("skipped: tracing another process needs root")
	}
	strace, err := exec.LookPath("strace")
	if err != nil {
		t.Skip("skipped: strace is not installed (apt-get install strace)")
	}
	c := Start(t, Binary(t), Options{})
	l := NewLedger(c, 8)
	l.During(func() {
		l.WaitAcked(200)
		slow := c.Leader()
		var words bytes.Buffer
		cmd := exec.Command(strace, "-f", "-qq", "-o", "/dev/null", "-p", strconv.Itoa(c.pid(slow)),
			"-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_exit=5000000") // microseconds
		cmd.Stdout, cmd.Stderr = &words, &words
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		detach := func() {
			_ = cmd.Process.Signal(syscall.SIGINT)
			_ = cmd.Wait()
		}
		c.Until("another leader than "+slow, func() error {
			if name := c.Leader(); name == slow {
				return fmt.Errorf("it still leads; strace: %s", words.String())
			}
			return nil
		})
		l.WaitAcked(500)
		log, err := os.ReadFile(filepath.Join(c.Dir, slow+".log"))
		if err != nil || !bytes.Contains(log, []byte("reason=disk_slow")) {
			t.Errorf("%s lost its leadership and did not hand it over: %v", slow, err)
		}
		detach()
		l.WaitAcked(200)
	})
	healthy(c)
	c.Audit(l)
}

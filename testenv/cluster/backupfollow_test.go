package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/testenv"
)

// followLog starts tidalctl backup follow, and returns what stops it with SIGTERM.
func (c *Cluster) followLog(dir string) (stop func()) { return c.followLogWith(Ctl(c.t), dir) }

// followLogWith is followLog with another tidalctl.
func (c *Cluster) followLogWith(tidalctl, dir string) (stop func()) {
	var said bytes.Buffer
	cmd := exec.CommandContext(c.t.Context(), tidalctl, "--endpoint", c.Members[0].HTTP, "backup", "follow", dir)
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	return func() {
		c.t.Helper()
		_ = cmd.Process.Signal(syscall.SIGTERM) // Wait reports a process that has ended.
		if err := cmd.Wait(); err != nil {
			c.t.Fatalf("tidalctl backup follow: %v\n%s", err, &said)
		}
	}
}

// coveredUntil waits until a store has one range, which reaches a moment, and returns its newest backup too.
func (c *Cluster) coveredUntil(dir string, moment time.Time) (r archive.Range, newest backup.Backup) {
	c.t.Helper()
	c.Until("the store covers "+moment.String(), func() error {
		backups, err := backup.List(c.t.Context(), backup.Dir{Path: dir})
		if err != nil {
			return err
		}
		segments, err := archive.List(c.t.Context(), backup.Dir{Path: dir})
		all := archive.Ranges(backups, segments)
		if err != nil || len(all) != 1 || all[0].To.Before(moment) {
			return fmt.Errorf("it covers %v: %v", all, err)
		}
		r, newest = all[0], backups[0]
		return nil
	})
	return r, newest
}

func TestBackupFollow_OutlivesItsMemberAndStopsWithTheLastWrite(t *testing.T) {
	testenv.Long(t)
	c, dir := Start(t, Binary(t), Options{Args: steady()}), t.TempDir()
	healthy(c)
	c.item("i")
	stop := c.followLog(dir)
	_, first := c.coveredUntil(dir, time.Now())

	// The follower reads the member that has also made the backup.
	resume := c.Pause(first.Member)
	other := c.besides(first.Member)
	c.view(other)
	c.coveredUntil(dir, time.Now())
	resume()

	c.view(other)
	var end api.Snapshot
	c.Until("the end of the log", func() error { return c.Get(other, "/cluster/snapshot?of=log", &end) })
	stop()
	if r, newest := c.coveredUntil(dir, end.Until); r.LastIndex < end.Index || r.History != end.History || newest.ID != first.ID {
		t.Errorf("the store covers %s with backup %s, want index %d with %s", r, newest.Short(), end.Index, first.Short())
	}
}

func TestBackupFollow_AMemberSendsBoundedPiecesAndNoneWithoutAMajority(t *testing.T) {
	testenv.Long(t)
	c := Start(t, Binary(t), Options{Args: steady()})
	healthy(c)
	c.item("i")
	m := c.Member(c.Leader())
	var before, whole, piece api.Snapshot
	c.Until("the end of the log", func() error { return c.Get(m, "/cluster/snapshot?of=log", &before) })
	for range 3 {
		c.view(m)
	}
	after := fmt.Sprintf("/cluster/snapshot?of=log-%d", before.Index)
	c.Until("the log", func() error { return c.Get(m, after, &whole) })
	c.Until("a piece of it", func() error { return c.Get(m, after+"&max_bytes=1", &piece) })
	if whole.Index < before.Index+3 || piece.Index != before.Index+1 || !piece.Until.Before(whole.Stamp) || piece.History != whole.History {
		t.Errorf("after index %d, the log is %+v and its first piece %+v", before.Index, whole, piece)
	}
	if _, err := c.Do(http.MethodGet, m, after+"&max_bytes=0", nil, nil); err == nil || !strings.Contains(err.Error(), "max_bytes") {
		t.Errorf("max_bytes=0: %v", err)
	}
	for _, other := range c.Members {
		if other.Name != m.Name {
			defer c.Pause(other.Name)()
		}
	}
	if err := c.Get(m, after, &whole); err == nil {
		t.Errorf("a member without a majority has sent the log until %s", whole.Until)
	}
}

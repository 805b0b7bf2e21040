package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// steady has dev take no stall of a busy machine for a failure. It is for tests that need their leader to stay, and in which no
// election waits for a timeout.
func steady() []string {
	return []string{"--set", "election.election_ticks=150", "--set", "status.member=2s"}
}

// shortenElections gives the members of a steady cluster that start from now on an election timeout of 100 ms.
func shortenElections(c *Cluster) {
	path := filepath.Join(c.Dir, "tidal.yaml")
	settings, err := os.ReadFile(path)
	before, after, ok := strings.Cut(string(settings), "election_ticks: 150")
	if err != nil || !ok {
		c.t.Fatalf("%s does not have the steady settings: %v", path, err)
	}
	if err := os.WriteFile(path, []byte(before+"election_ticks: 5"+after), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// compacting has dev keep so little of the log that a joiner can never replay it.
func compacting() []string {
	return []string{"--set", "replication.log_keep=128KiB", "--set", "replication.log_segment=64KiB", "--set", "replication.pin_cap=64MiB"}
}

// A member with the address of one follower joins a cluster whose log no longer has its first entries. It installs an
// artifact and becomes a voter without any command. It can restart without a seed. When it is removed, it is
// notified, reports that it is not ready, and disturbs no other member.
func TestJoin_BySeedThenRemoved(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	binary := Binary(t)
	c := Start(t, binary, Options{Args: append(compacting(), steady()...)})
	l := NewLedger(c, 8)
	l.During(func() { l.WaitAcked(100) })
	compactPastTheFirst(c)
	e := c.Extra(binary, "eu-join", Seeds(c.Member(follower(c)))...)
	start := time.Now()
	e.Start()
	row := c.WaitRole("eu-join", api.RoleVoter)
	t.Logf("empty directory to voter: %s", time.Since(start).Round(time.Millisecond))
	if row.ID != "4" {
		t.Errorf("eu-join is member %s, want 4", row.ID)
	}
	c.Members = append(c.Members, e.DevMember)
	if g := group(c, "eu-join"); g.FirstIndex <= 2 {
		t.Errorf("the log of eu-join begins at %d: it was replayed", g.FirstIndex)
	}
	if kinds := kindsOf(c, "eu-join"); !slices.Contains(kinds, "joined") {
		t.Errorf("eu-join saw %v", kinds)
	}
	l.During(func() { l.WaitAcked(200) })

	e.args = nil // no seed
	e.Kill()
	e.Start()
	c.WaitRole("eu-join", api.RoleVoter)
	l.During(func() { l.WaitAcked(100) })
	l.Check()

	term := termOf(c)
	c.MustRemove("eu-join")
	c.Until("eu-join is notified", func() error {
		_, err := c.Do(http.MethodGet, e.DevMember, "/readyz", nil, nil)
		p, ok := errors.AsType[*api.Problem](err)
		if !ok || p.Status != http.StatusServiceUnavailable || !strings.Contains(p.Detail, "removed") {
			return fmt.Errorf("readyz: %v", err)
		}
		return nil
	})
	c.Until("the tombstone is acked", func() error {
		var m api.Members
		if err := c.Get(c.Members[0], "/cluster/members", &m); err != nil {
			return err
		}
		if len(m.Tombstones) != 1 || !m.Tombstones[0].Acked || m.Tombstones[0].Name != "eu-join" {
			return fmt.Errorf("tombstones %+v", m.Tombstones)
		}
		return nil
	})
	e.Kill()
	shortenElections(c) // if it campaigned, it would do so during the next writes
	e.Start()           // it has stored its membership, and needs no seed
	c.Members = c.Members[:3]
	l.During(func() { l.WaitAcked(200) })
	if now := termOf(c); now != term {
		t.Errorf("term %d, was %d before the removal", now, term)
	}
	e.Stop()
	c.Audit(l)
}

// A declared member whose directory is gone joins again automatically, under a new id.
func TestJoin_LostDiskComesBack(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Args: []string{"--set", "membership.replace_grace=1s"}})
	l := NewLedger(c, 8)
	l.During(func() { l.WaitAcked(100) })
	victim := follower(c)
	before := c.WaitRole(victim, api.RoleVoter).ID
	pid := c.pid(victim)
	start := time.Now()
	c.Pause(victim) // so neither this process nor the next one writes to the directory while it is deleted
	if err := os.RemoveAll(c.Member(victim).Dir); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil { // dev starts it again
		t.Fatal(err)
	}
	l.During(func() {
		c.Until(victim+" is back under a new id", func() error {
			var st api.Status
			if err := c.anyStatus(&st); err != nil {
				return err
			}
			voters := 0
			back := false
			for _, r := range st.Regions {
				if r.Role == api.RoleVoter {
					voters++
				}
				back = back || r.Name == victim && r.Role == api.RoleVoter && r.ID != before && r.Reachable
			}
			if !back || voters != 3 || len(st.Regions) != 3 {
				return fmt.Errorf("%d voters, back %t, regions %+v", voters, back, st.Regions)
			}
			return nil
		})
		l.WaitAcked(100)
	})
	t.Logf("kill and wiped directory to voter again: %s", time.Since(start).Round(time.Millisecond))
	healthy(c)
	c.Audit(l)
}

// compactPastTheFirst fills the log until no member holds its first entries.
func compactPastTheFirst(c *Cluster) {
	c.Until("the leader has dropped the first entries", func() error {
		leader := c.Member(c.Leader())
		fill(c, leader, 16)
		if first := group(c, leader.Name).FirstIndex; first <= 2 {
			return fmt.Errorf("its log begins at %d", first)
		}
		return nil
	})
}

func kindsOf(c *Cluster, name string) (kinds []string) {
	for _, e := range events(c, name) {
		kinds = append(kinds, e.Kind)
	}
	return kinds
}

func termOf(c *Cluster) uint64 {
	var st api.Status
	c.Until("a status with a leader", func() error { return c.anyStatus(&st) })
	return st.Term
}

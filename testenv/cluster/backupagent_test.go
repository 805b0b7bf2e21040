package cluster

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

// someRecipient is an age public key whose identity nobody has.
const someRecipient = "age1xgh32jhrzc9tqn3jptxwr6wr7gyrh738h0f7rxgl09dn0vpgwd0qt9vedc"

// startAgent runs a backup agent until the test ends, and returns a function that sends it a signal and waits for it.
func (c *Cluster) startAgent(name string, flags ...string) (end func(syscall.Signal)) {
	c.t.Helper()
	said := &lockedBuffer{}
	args := slices.Concat([]string{"--endpoint", c.Members[0].HTTP, "backup", "agent", "--name", name}, flags)
	cmd := exec.CommandContext(c.t.Context(), Ctl(c.t), args...)
	cmd.Stdout = said
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}

	end = func(signal syscall.Signal) {
		_ = cmd.Process.Signal(signal) // It may have ended already.
		_ = cmd.Wait()
	}
	c.t.Cleanup(func() {
		end(syscall.SIGKILL)
		if c.t.Failed() {
			c.t.Logf("agent %s:\n%s", name, said)
		}
	})
	return end
}

// untilBackups waits until the cluster's status satisfies holds, and returns that status.
func (c *Cluster) untilBackups(what string, holds func(api.Status) bool) (s api.Status) {
	c.t.Helper()
	c.Until(what, func() error {
		s = api.Status{}
		if err := c.Get(c.Members[0], "/cluster/status", &s); err != nil || holds(s) {
			return err
		}
		return fmt.Errorf("the stores are %+v, and the agents %+v", s.BackupStores(), s.BackupAgents())
	})
	return s
}

func isEncrypted(t *testing.T, dir string) bool {
	t.Helper()
	_, err := backup.Scan(t.Context(), backup.Dir{Path: dir})
	return errors.Is(err, backup.ErrEncrypted)
}

func TestBackupAgent_ContinuesTheLogOfOneThatWasKilled(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Nodes: 1})
	p := &twoClusters{t: t, dir: t.TempDir()}
	store := filepath.Join(p.dir, "store")
	agents := map[string]func(syscall.Signal){"a": c.startAgent("a"), "b": c.startAgent("b")}
	c.untilBackups("both agents", func(s api.Status) bool { return len(s.BackupAgents()) == 2 })

	p.tidalctlOn(c, exitcode.OK, "backup enable DIR/store", "has a new backup")
	s := c.untilBackups("the store", func(s api.Status) bool { return len(s.BackupStores()) == 1 })
	holder := s.BackupStores()[0].ServedBy(s.At)

	agents[holder](syscall.SIGKILL)
	p.must(c, http.MethodPost, "/items", `{"id":"dune"}`)
	written := time.Now()
	c.untilBackups("the other agent", func(s api.Status) bool { return s.BackupStores()[0].ServedBy(s.At) != holder })
	c.coveredUntil(store, written)

	// A policy that no agent can carry out is not kept, and leaves the others alone.
	file := filepath.Join(p.dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p.tidalctlOn(c, exitcode.Refused, "backup enable DIR/file/store", "no agent can serve the store")
	c.untilBackups("only the first store", func(s api.Status) bool { return len(s.BackupStores()) == 1 })

	p.tidalctlOn(c, exitcode.OK, "backup disable --yes", "backups are off")
	c.untilBackups("idle agents", func(s api.Status) bool {
		return !slices.ContainsFunc(s.BackupAgents(), func(a api.BackupOffer) bool { return len(a.Stores) > 0 })
	})
}

func TestBackupAgent_OfAStagingCopyLeavesTheStoreAlone(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	production := Start(t, Binary(t), Options{Nodes: 1})
	p := &twoClusters{t: t, dir: t.TempDir()}
	store := filepath.Join(p.dir, "store")
	stop := production.startAgent("db1", "--store", store)
	_, first := production.coveredUntil(store, time.Now())
	stop(syscall.SIGTERM)

	// Its agent even has the same name and flags.
	staging := Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", store + "@" + first.ID}})
	staging.startAgent("db1", "--store", store)
	s := staging.untilBackups("the agent to decline", func(s api.Status) bool {
		agents := s.BackupAgents()
		return len(agents) == 1 && len(agents[0].Stores) == 1 && agents[0].Stores[0].Failure != ""
	})
	if !s.BackupStores()[0].Paused {
		t.Error("the inherited policy is not paused")
	}

	p.tidalctlOn(staging, exitcode.Refused, "backup enable DIR/store", "--override=other_cluster")
	staging.untilBackups("the policy to be paused again", func(s api.Status) bool { return s.BackupStores()[0].Paused })
	p.tidalctlOn(production, exitcode.OK, "backup save DIR/store", "")

	p.tidalctlOn(staging, exitcode.OK, "backup enable DIR/store --override=other_cluster", "has a new backup")
	p.tidalctlOn(production, exitcode.Refused, "backup save DIR/store", "other_cluster")
}

func TestBackupEnable_ResumesWithTheStoresLatestRetention(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	production := Start(t, Binary(t), Options{Nodes: 1})
	p := &twoClusters{t: t, dir: t.TempDir()}
	stop := production.startAgent("db1")
	production.untilBackups("the agent", func(s api.Status) bool { return len(s.BackupAgents()) == 1 })

	p.tidalctlOn(production, exitcode.OK, "backup enable DIR/store --keep 2 --follow=false", "keeps 2 backups")
	p.tidalctlOn(production, exitcode.OK, "backup copy DIR/store DIR/offsite", "")
	p.tidalctlOn(production, exitcode.OK, "backup enable DIR/store --keep 30", "keeps 30 backups")
	stop(syscall.SIGTERM)

	restored := Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", filepath.Join(p.dir, "offsite")}})
	restored.startAgent("db1")
	restored.untilBackups("the agent", func(s api.Status) bool { return len(s.BackupAgents()) == 1 })

	// A refused attempt must not make the inherited retention look like a later choice.
	p.tidalctlOn(restored, exitcode.Refused, "backup enable DIR/store --keep 10", "--override=other_cluster")
	p.tidalctlOn(restored, exitcode.OK, "backup enable DIR/store --override=other_cluster", "keeps 30 backups")
}

func TestBackupSave_EncryptsALostStoreAgain(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Nodes: 1})
	p := &twoClusters{t: t, dir: t.TempDir()}
	store := filepath.Join(p.dir, "store")
	loseStore := func() {
		if err := os.RemoveAll(store); err != nil {
			t.Fatal(err)
		}
	}

	p.tidalctlOn(c, exitcode.OK, "backup save DIR/plain", "")
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/store --recipient "+someRecipient, "")
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/plain", "")
	for _, command := range []string{"save", "save --dry-run", "follow --timeout 5s"} {
		p.tidalctlOn(c, exitcode.Refused, "backup "+command+" DIR/new", "--no-encryption")
	}
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/new --no-encryption", "")

	loseStore()
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/store", "")
	if !isEncrypted(t, store) {
		t.Fatal("a save without recipients has written plaintext")
	}

	loseStore()
	if err := os.Symlink(p.dir, filepath.Join(p.dir, "link")); err != nil {
		t.Fatal(err)
	}
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/link/store", "")
	if !isEncrypted(t, store) {
		t.Fatal("a save through a symbolic link has written plaintext")
	}

	loseStore()
	stop := c.startAgent("db1", "--store", store)
	c.untilBackups("the agent's backup", func(s api.Status) bool {
		return len(s.BackupStores()) == 1 && !s.BackupStores()[0].Progress.SavedAt.IsZero()
	})
	if !isEncrypted(t, store) {
		t.Fatal("an agent without recipients has written plaintext")
	}
	p.tidalctlOn(c, exitcode.Refused, "backup enable DIR/second", "--no-encryption")
	p.tidalctlOn(c, exitcode.OK, "backup enable DIR/second --no-encryption --dry-run", "")
	p.tidalctlOn(c, exitcode.OK, "backup copy DIR/store DIR/mirror", "")
	p.tidalctlOn(c, exitcode.OK, "backup enable DIR/mirror --dry-run", "encrypted for 1 recipient")
	stop(syscall.SIGTERM)

	loseStore()
	p.tidalctlOn(c, exitcode.Refused, "backup save DIR/store --no-encryption", "only backup enable can change that")
	p.tidalctlOn(c, exitcode.OK, "backup disable --yes", "")
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/store --no-encryption", "")
	p.tidalctlOn(c, exitcode.OK, "backup save DIR/store", "")
	if isEncrypted(t, store) {
		t.Error("encryption cannot be turned off")
	}
}

func TestBackupEnable_TakesOverOnlyFromAClusterThatHasStoppedWriting(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	production := Start(t, Binary(t), Options{Nodes: 1})
	p := &twoClusters{t: t, dir: t.TempDir()}
	store := filepath.Join(p.dir, "store")
	stop := production.startAgent("db1", "--store", store)
	production.coveredUntil(store, time.Now())

	staging := Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", store}})
	staging.startAgent("db4")
	declines := func(s api.Status) bool {
		agents := s.BackupAgents()
		return s.BackupStores()[0].Paused && len(agents) == 1 && len(agents[0].Stores) == 1 && agents[0].Stores[0].Owner != ""
	}
	inherited := staging.untilBackups("the agent to decline", declines).BackupStores()[0].Policy

	const takeOver = "backup enable DIR/store --override=other_cluster"
	p.tidalctlOn(staging, exitcode.Refused, takeOver+" --dry-run", "is still backing up")
	if printed := p.tidalctlOn(staging, exitcode.Refused, takeOver, "is still backing up"); strings.Contains(printed, "sudo") {
		t.Errorf("the refusal suggests sudo:\n%s", printed)
	}

	// The agent must still recognize the shared directory.
	withdrawn := staging.untilBackups("the agent to decline again", declines).BackupStores()[0].Policy
	if withdrawn.DirectoryID != inherited.DirectoryID {
		t.Errorf("the refused command has changed the directory id from %s to %s", inherited.DirectoryID, withdrawn.DirectoryID)
	}

	// A script does not pause between these steps.
	stop(syscall.SIGTERM)
	p.tidalctlOn(staging, exitcode.OK, takeOver, "has a new backup")

	production.startAgent("db1")
	production.untilBackups("the takeover to be reported", func(s api.Status) bool {
		return strings.Contains(doctor.BackupStores(s)[0].Detail, "has taken the store over")
	})
}

func TestBackupAgent_RecordsTheVotersInTheStore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Nodes: 3})
	p := &twoClusters{t: t, dir: t.TempDir()}
	c.startAgent("a")
	p.tidalctlOn(c, exitcode.OK, "backup enable DIR/store", "has a new backup")

	untilVoters := func(members []api.DevMember) {
		want := map[string]string{}
		for _, m := range members {
			want[m.Name] = strings.TrimPrefix(m.HTTP, "http://")
		}

		c.Until("the store's voters", func() error {
			stored, err := backup.ReadPolicies(t.Context(), backup.Dir{Path: filepath.Join(p.dir, "store")})
			if err == nil && !maps.Equal(stored.Voters, want) {
				err = fmt.Errorf("they are %v, want %v", stored.Voters, want)
			}
			return err
		})
	}
	untilVoters(c.Members)

	last := c.Members[2].Name
	p.tidalctlOn(c, exitcode.OK, "members remove "+last+" --confirm="+last, "")
	untilVoters(c.Members[:2])
}

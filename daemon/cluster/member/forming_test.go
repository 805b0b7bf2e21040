package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// filesBySum has the files of a backup.
type filesBySum map[string][]byte

func (f filesBySum) Open(_ context.Context, file api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(f[file.Sum])), nil
}

// shardedBackup returns a backup with one shard, which has the clips "old" and "last".
func shardedBackup(t *testing.T) *restore.Backup {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	files := filesBySum{}
	keep := func(lease *snapshot.Lease, err error) api.Snapshot {
		must(err)
		defer lease.Close(true)
		s := lease.Snapshot("a", "1")
		for _, file := range s.Files {
			var b bytes.Buffer
			must(lease.WriteFile(t.Context(), file.Name, &b))
			files[file.Sum] = b.Bytes()
		}
		return s
	}

	old := newLab(t, "a")
	n := old.shard()[0]
	replicated := keep(n.m.Stage(n.applied()))
	shard := keep(copies.Backups{Of: n.m.Copies()}.Stage(t.Context(), 1, replicated.Index))
	old.clip("last")

	entries := snapshot.Entries{After: replicated.Index, Last: n.applied()}
	log, err := entries.Snapshot(t.Context(), n.replica.Entries)
	must(err)
	var file bytes.Buffer
	_, err = entries.Write(t.Context(), n.replica.Entries, &file)
	must(err)
	files[log.Files[0].Sum] = file.Bytes()
	log.ClusterID = replicated.ClusterID
	log.Term = replicated.Term

	all, err := backup.Join(replicated, []api.Snapshot{shard}, log)
	must(err)
	dir := t.TempDir()
	_, err = backup.Save(t.Context(), backup.Dir{Path: dir}, all, files, old.now, nil)
	must(err)
	from, err := restore.Open(t.Context(), dir)
	must(err)
	return from
}

// restoringLab starts the empty voters x, y and z, none of which may create a cluster. y has a staged backup.
func restoringLab(t *testing.T, from *restore.Backup) (l *lab, x, y, z *node) {
	stagedBackup := requested(from)
	stagedBackup.Requested = false
	stagedBackup.IsStaged = func() bool { return true }

	l = &lab{
		t: t, now: labEpoch.Add(time.Hour), cut: map[[2]*node]bool{}, policy: membership.DefaultPolicy(),
		restores: map[string]bootstrap.RestoreOptions{"y": stagedBackup}, manualBootstrap: true,
	}
	l.nodes = []*node{l.machine("x"), l.machine("y"), l.machine("z")}
	for _, n := range l.nodes {
		n.start()
		t.Cleanup(n.stop)
	}
	return l, l.nodes[0], l.nodes[1], l.nodes[2]
}

// seek gives each of the nodes that has no data yet one turn to look for its cluster.
func (l *lab) seek(nodes ...*node) {
	l.t.Helper()
	for _, n := range nodes {
		if len(n.dir.Member().Groups) > 0 {
			continue
		}
		if _, err := n.drive.Seek(); err != nil && !n.fs.Off() {
			l.t.Fatalf("%s: %v", n.name, err)
		}
		if !n.fs.Off() {
			n.open()
		}
	}
}

// expectRestored checks that the cluster accepts writes, and ends up with the usual two copies of the restored shard.
func (l *lab) expectRestored(from *restore.Backup) {
	l.t.Helper()
	l.clip("new")
	l.until("two copies with all clips", func() bool {
		holders := slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return n.m == nil || !n.hasClips("old", "last", "new") })
		return len(holders) == 2
	})

	for _, n := range l.nodes {
		if n.m == nil {
			continue
		}
		if record, err := n.dir.BackupRecord(); err != nil || record.RestoredFrom != from.Point() {
			l.t.Errorf("%s was restored from %+v, %v; want %+v", n.name, record.RestoredFrom, err, from.Point())
		}
	}
}

func TestRestore_SurvivesAPowerLossAtAnyStep(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	from := shardedBackup(t)
	crashes := simfs.Crashes()
	for _, victim := range []string{"x", "y"} {
		for cut, tripped := 1, true; tripped; cut += 3 {
			tripped = false
			t.Run(fmt.Sprint(victim, cut), func(t *testing.T) {
				l, x, y, z := restoringLab(t, from)
				n := l.node(victim)
				n.fs.CutPowerAt(cut)
				l.seek(x, z, y, x)

				tripped = n.fs.Off()
				disk := n.fs.Crash(crashes[cut%len(crashes)], uint64(cut))
				_ = errors.Join(n.m.Stop(), n.dir.Close()) // The disk may be off.
				n.fs = disk
				n.start()

				l.seek(x, z, y, x, z)
				l.expectRestored(from)
			})
		}
	}
}

func TestRestore_AcceptsNoWriteWhileAShardIsOnOneDisk(t *testing.T) {
	t.Parallel()
	from := shardedBackup(t)
	l, x, y, z := restoringLab(t, from)
	y.noCopies = true
	l.seek(x, z, y, x, z)
	l.run(10 * time.Second)

	if l.leading() != nil || y.m.CheckFormed() == nil {
		t.Fatal("the cluster accepts writes, although only the restorer has the shard")
	}
	for _, n := range l.nodes {
		if s := n.m.Status(); s.Ready || !strings.Contains(strings.Join(s.NotReady, "\n"), "restored") {
			t.Errorf("%s is not ready because %q", n.name, s.NotReady)
		}
	}

	z.stop()
	y.noCopies = false
	l.expectRestored(from)
}

func TestRestore_ContinuesWithoutTheRestorerOnceAnotherVoterHasTheData(t *testing.T) {
	t.Parallel()
	from := shardedBackup(t)
	l, x, y, z := restoringLab(t, from)
	l.seek(x, z, y, x)
	y.stop()
	l.seek(z)
	l.expectRestored(from)

	// The restorer returns with an empty disk, and still has its backup.
	y.wipe()
	y.seeks = true
	y.start()
	l.until("y to join", func() bool { return y.driver != nil })
	if y.id() == bootstrap.FirstMember || y.dir.Member().Cluster != x.dir.Member().Cluster {
		t.Errorf("y is member %s of cluster %s", y.id(), y.dir.Member().Cluster)
	}
}

func TestRestore_SaysWhatToDoWithoutTheRestorer(t *testing.T) {
	t.Parallel()
	l, x, y, z := restoringLab(t, shardedBackup(t))
	l.seek(x, z)
	if s := x.m.Status(); s.Identity.Restorer != "y" || s.Identity.JoinsOnly || strings.Contains(fmt.Sprint(s.NotReady), "--new-cluster") {
		t.Errorf("while x waits, it reports %+v and %q", s.Identity, s.NotReady)
	}

	y.noSnapshots = true
	l.seek(y, x)
	y.stop()
	l.seek(x)
	if s := x.m.Status(); s.Identity.RestoreStage != api.RestoreStalled || !strings.Contains(fmt.Sprint(s.NotReady), "restore again") {
		t.Errorf("without y, x reports %+v and %q", s.Identity, s.NotReady)
	}
}

func TestRestore_ThatFailsLeavesAllVotersEmpty(t *testing.T) {
	t.Parallel()
	from := shardedBackup(t)
	l, x, y, z := restoringLab(t, from)
	x.m.capabilities &^= ident.CapDated
	l.seek(x, z)

	_, err := y.drive.Seek()
	if tooNew, ok := errors.AsType[*restore.TooNewError](err); !ok || tooNew.Member != "x" {
		t.Fatalf("a restore with a voter that lacks a capability: %v", err)
	}
	l.seek(x, z)
	for _, n := range l.nodes {
		if _, err := n.fs.Stat("/data/groups"); err == nil || n.id() != 0 {
			t.Errorf("%s is member %s, or has data", n.name, n.id())
		}
	}

	x.stop()
	x.start()
	l.seek(x, y, x, z)
	l.expectRestored(from)
}

func TestRestore_ErasesTheUsersInEveryVotersOldData(t *testing.T) {
	t.Parallel()
	from := shardedBackup(t)
	l, x, y, z := restoringLab(t, from)
	for _, n := range []*node{x, z} {
		deleted := entity.Erasures{{User: entity.Salt{}.User(n.name), Deletion: entity.Deletion{Stamp: 1}}}
		old := restore.OldData{Path: strings.Repeat("p", 3<<20), Cluster: from.ClusterID, Erasures: deleted.Encode()} // It takes several replies.
		l.restores[n.name] = bootstrap.RestoreOptions{ReadOldData: func() []restore.OldData { return []restore.OldData{old} }}
		n.stop()
		n.start()
	}

	l.seek(y, x, z, y, x, z)
	for _, n := range l.nodes {
		view := n.m.sound().Store.NewView()
		users, err := apply.Erasures(view, 0)
		if err := errors.Join(err, view.Close()); err != nil || users.Users() != 2 {
			t.Errorf("%s has the tombstones %v, %v; want two", n.name, users, err)
		}
	}
}

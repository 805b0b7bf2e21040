package member

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// restoreWithDeletion returns a restore of old's data from a store of its own, which has the deletion of one user.
func restoreWithDeletion(t *testing.T, old *lab, user string) *restore.Backup {
	t.Helper()
	lease, err := old.leader().m.Stage(old.leader().applied())
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Close(true)

	store := backup.Dir{Path: t.TempDir()}
	_, saveErr := backup.Save(t.Context(), store, lease.Snapshot("a", "1"), staged{lease}, old.now, nil)
	deleted := entity.Erasures{{User: entity.Salt{}.User(user), Deletion: entity.Deletion{Stamp: 1}}}
	putErr := archive.PutErasures(t.Context(), store, archive.Segment{History: "0123abcd", Last: 1, Until: old.now}, deleted)
	from, err := restore.Open(t.Context(), store.Path)
	if err := errors.Join(saveErr, putErr, err); err != nil {
		t.Fatal(err)
	}

	if err := from.ReadErasures(t.Context(), state.Options{FS: vfs.NewMem(), Dir: "/scratch", Logger: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	return from
}

func (n *node) tombstones(t *testing.T) entity.Erasures {
	t.Helper()
	view := n.m.sound().Store.NewView()
	users, err := apply.Erasures(view, 0)
	if err := errors.Join(err, view.Close()); err != nil {
		t.Fatal(err)
	}
	return users
}

// The first start fails after the member has joined the new cluster, and the store changes before the second one.
func TestRestore_ResumesWithTheAgreedErasures(t *testing.T) {
	t.Parallel()
	old := newLab(t, "a")
	old.fill(3)
	first := restoreWithDeletion(t, old, "ada")
	second := restoreWithDeletion(t, old, "bob")

	l := &lab{t: t, now: old.now, cut: map[[2]*node]bool{}, policy: old.policy, restore: first}
	n := l.machine("x")
	l.nodes = append(l.nodes, n)
	n.start()
	first.Files[0].Bytes++ // This makes the backup look corrupt.
	if _, err := n.drive.Seek(); err == nil {
		t.Fatal("the first start has succeeded, so there is nothing to resume")
	}
	n.stop()

	l.restore = second
	n.start()
	defer n.stop()
	l.write()
	if got := n.tombstones(t); len(got) != 1 || got[0].User != (entity.Salt{}).User("ada") {
		t.Errorf("the member has the tombstones %v, want only that of its first start", got)
	}
}

// Each member has its own copy of the store, with a deletion that the others lack.
func TestRestore_MembersAgreeOnTheUsersToErase(t *testing.T) {
	t.Parallel()
	old := newLab(t, "a")
	old.fill(3)

	names := []string{"x", "y", "z"}
	l := &lab{t: t, now: old.now, cut: map[[2]*node]bool{}, policy: old.policy, restoreOf: map[string]*restore.Backup{}}
	for _, name := range names {
		l.restoreOf[name] = restoreWithDeletion(t, old, name)
	}

	l.bear(names...)
	l.write()
	for _, n := range l.nodes {
		if users := n.tombstones(t); len(users) != len(names) {
			t.Errorf("%s has %d tombstones, want %d", n.name, len(users), len(names))
		}
	}
}

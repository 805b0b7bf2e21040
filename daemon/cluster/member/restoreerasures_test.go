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

// Each member has its own copy of the store, with a deletion that the others lack.
func TestRestore_MembersAgreeOnTheUsersToErase(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	old := newLab(t, "a")
	old.fill(3)
	lease, err := old.leader().m.Stage(old.leader().applied())
	must(err)
	defer lease.Close(true)

	names := []string{"x", "y", "z"}
	l := &lab{t: t, now: old.now, cut: map[[2]*node]bool{}, policy: old.policy, restoreOf: map[string]*restore.Backup{}}
	for _, name := range names {
		store := backup.Dir{Path: t.TempDir()}
		_, err := backup.Save(t.Context(), store, lease.Snapshot("a", "1"), staged{lease}, old.now, nil)
		must(err)

		deleted := entity.Erasures{{User: entity.Salt{}.User(name), Deletion: entity.Deletion{Stamp: 1}}}
		must(archive.PutErasures(t.Context(), store, archive.Segment{History: "0123abcd", Last: 1, Until: old.now}, deleted))

		from, err := restore.Open(t.Context(), store.Path)
		must(err)
		must(from.ReadErasures(t.Context(), state.Options{FS: vfs.NewMem(), Dir: "/scratch", Logger: slog.New(slog.DiscardHandler)}))
		l.restoreOf[name] = from
	}

	l.bear(names...)
	l.write()
	for _, n := range l.nodes {
		view := n.m.sound().Store.NewView()
		users, err := apply.Erasures(view, 0)
		must(errors.Join(err, view.Close()))
		if len(users) != len(names) {
			t.Errorf("%s has %d tombstones, want %d", n.name, len(users), len(names))
		}
	}
}

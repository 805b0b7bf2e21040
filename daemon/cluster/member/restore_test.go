package member

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// staged gives the files of a snapshot that a member has made.
type staged struct{ lease *snapshot.Lease }

func (s staged) Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	var b bytes.Buffer
	err := s.lease.WriteFile(ctx, f.Name, &b)
	return io.NopCloser(&b), err
}

// requested returns the options of a member that is started with --restore.
func requested(from *restore.Backup) bootstrap.RestoreOptions {
	open := func(ctx context.Context, oldData func() (map[string][]restore.OldData, error)) (*restore.Backup, error) {
		all, err := oldData()
		b := *from
		for member, old := range all {
			b.AddOldData(ctx, member, old, state.Options{FS: vfs.NewMem(), Dir: "/scratch", Logger: slog.New(slog.DiscardHandler)})
		}
		return &b, err
	}
	return bootstrap.RestoreOptions{Requested: true, Open: open}
}

// A cluster that starts from a backup has the items of the backup, new members, and much higher indexes. Its members
// survive a power failure, can be reseeded, and accept new members, as in any other cluster.
func TestRestore_BeginsANewCluster(t *testing.T) {
	t.Parallel()
	old := newLab(t, "a", "b", "c")
	old.fill(20)
	source := old.other(old.leader())
	old.until("the follower to have everything", func() bool { return source.applied() == old.leader().applied() })
	lease, err := source.m.Stage(source.applied())
	if err != nil {
		t.Fatal(err)
	}
	store, err := backup.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	saved, err := backup.Save(t.Context(), store, lease.Snapshot("b", "1"), staged{lease}, old.now, func(backup.Progress) {})
	lease.Close(true)
	if err != nil {
		t.Fatal(err)
	}
	from, err := restore.Open(t.Context(), store.(backup.Dir).Path+"@"+saved.Short())
	if err != nil {
		t.Fatal(err)
	}

	l := &lab{t: t, now: old.now, cut: map[[2]*node]bool{}, policy: old.policy, restores: map[string]bootstrap.RestoreOptions{"y": requested(from)}}
	l.bear("x", "y", "z")
	leader := l.leader()
	if s := leader.status(); s.First <= restore.Gap || leader.dir.Member().Cluster == source.dir.Member().Cluster {
		t.Errorf("its log begins at %d, in cluster %s", s.First, leader.dir.Member().Cluster)
	}
	// A reader of the old cluster's changes must not continue here: other changes follow.
	newest, _ := old.leader().follow(t, "")
	if _, err := leader.follow(t, newest); !isType[*changefeed.HistoryError](err) {
		t.Errorf("after position %s of the old cluster: %v", newest, err)
	}
	l.write()
	for _, n := range l.nodes {
		l.until("its items", func() bool { return n.m.sound() != nil && n.has(fmt.Sprintf("filler-%d", old.filled)) })
	}
	x := l.other(l.leader())
	x.losePower()
	x.start()
	l.write()
	y := l.other(l.leader())
	if err := y.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	l.until("a reseed", func() bool { return y.installs() > 0 })
	l.voters("x", "y", "z")
	l.run(time.Second)
	l.write()
}

// follow opens the change feed of n after a position, and returns the position at its end.
func (n *node) follow(t *testing.T, after string) (newest string, err error) {
	t.Helper()
	s := &changefeed.Source{Replica: func() (changefeed.Replica, error) { return n.m.Replica() }, Cluster: func() ident.ClusterID { return n.dir.Member().Cluster }}
	f, err := s.Show(api.DefaultFeed)
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Open(t.Context(), changefeed.Query{After: after, Limit: 1})
	return f.Newest, err
}

// has reports whether the state of n has an item.
func (n *node) has(id string) bool {
	_, ok, err := n.m.sound().Store.Get(entity.AppendItemKey(nil, 1, id))
	return ok && err == nil
}

// A first start that did not end is not finished with other data: the other members have read another topology file.
func TestResume_FinishesNoOtherBirth(t *testing.T) {
	t.Parallel()
	for _, same := range []bool{true, false} {
		l := &lab{t: t, now: time.UnixMilli(1_700_000_000_000), cut: map[[2]*node]bool{}, policy: membership.DefaultPolicy()}
		n := l.machine("n1")
		l.nodes = append(l.nodes, n)
		n.make()
		g := membership.Genesis{Topology: [32]byte{1}, Members: []membership.Member{
			{ID: 1, Incarnation: n.dir.Member().Incarnation, Name: "n1", GRPCAddr: "n1:1", HTTPAddr: "n1:2", Role: membership.RoleVoter},
		}}
		if !same {
			g.Topology[0]++
		}
		if err := n.dir.Admit(g.ClusterID(), 1, g.Encode()); err != nil {
			t.Fatal(err)
		}
		n.stop()
		n.make()
		_, err := n.m.Drive()
		if refused := isType[*bootstrap.OtherBootstrapError](err); refused == same || err != nil && !refused {
			t.Errorf("the same settings: %t, %v", same, err)
		}
		n.stop()
	}
}

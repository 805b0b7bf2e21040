package member

import (
	"errors"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// If a state is replaced by one from before its applied index, the member keeps the commit index that it has reported
// to the others.
func TestReseed_KeepsWhatIsCommitted(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	x := l.other(leader)
	install := func() {
		t.Helper()
		before := x.m.opts.Dir.Group(0)
		was, _, err := before.Current()
		if err != nil {
			t.Fatal(err)
		}
		if err := x.m.Reseed(leader.id()); err != nil {
			t.Fatal(err)
		}
		l.until("an install", func() bool {
			x.drive.Keep()
			now, _, err := before.Current()
			return err == nil && now != was
		})
		x.open()
	}
	install() // from here on the leader has an artifact, which is younger than its time
	for range 5 {
		l.write()
	}
	l.run(time.Second)
	if _, err := x.m.maintainer().Current().Store.Flush(); err != nil {
		t.Fatal(err)
	}
	x.kill()
	x.noSync = true // the commit index in the log is behind the state, until the next write
	x.start()
	before := x.m.handler.Reports()[0]
	install()
	x.noSync = false
	if after := x.m.handler.Reports()[0]; after.Committed < before.Committed {
		t.Errorf("durable commit %d after the install, %d was reported", after.Committed, before.Committed)
	}
}

// A leader whose state does not match its digest is not asked forever: another member has a sound state.
func TestReseed_AsksOthersAfterWhatIsNotSound(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	l.write()
	x := l.other(leader)
	store := leader.m.maintainer().Current().Store
	b := store.NewBatch()
	b.Set(entity.AppendItemKey(nil, 1, "never written"), []byte("something"))
	if err := errors.Join(b.Commit(store.Position()), b.Close()); err != nil {
		t.Fatal(err)
	}
	files := x.m.opts.Dir.Group(0)
	was, _, err := files.Current()
	if err != nil {
		t.Fatal(err)
	}
	if err := x.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	l.until("an install", func() bool {
		now, _, err := files.Current()
		return err == nil && now != was
	})
	if l.leader() != leader {
		t.Fatal("another member leads now: the test shows nothing")
	}
}

// With replication.reseed: manual, nothing is installed without a request, not even if the log is gone.
func TestReseed_ManualWaitsForALogThatIsGone(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 1, PinBytes: 1}, "n1", "n2", "n3")
	leader := l.leader()
	x := l.other(leader)
	x.stop()
	x.manual = true
	x.start()
	l.isolate(x, true)
	l.until("the log that it needs is gone", func() bool {
		l.write()
		return leader.m.maintainer().Current().Log.FirstIndex() > x.status().Last+1
	})
	l.isolate(x, false)
	k := x.m.maintainer()
	status := func() lifecycle.Status {
		s, _ := k.Status()
		return s
	}
	l.until("a reseed is pending", func() bool { return status().Reseed != nil })
	l.run(5 * time.Second)
	if x.installs() > 0 {
		t.Fatal("it was installed without a request")
	}
	refused := func() float64 { return x.gauge("tidal_replica_reseed_refused") }
	if r := status().Reseed; r == nil || r.Reason != "log_compacted" || !strings.Contains(r.Refused, "tidalctl reseed") || refused() != 1 {
		t.Errorf("it does not say that it waits, or for whom: %+v, gauge %v", r, refused())
	}
	if err := x.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	l.until("an install", func() bool { return x.installs() > 0 })
	if refused() != 0 {
		t.Error("it is installed, and the gauge says that it waits")
	}
	x.open()
	at := leader.status()
	x.replica.Receive([]*pb.Message{{ // from before the install
		Type: pb.MsgSnap.Enum(), From: new(uint64(leader.id())), To: new(uint64(x.id())), Term: new(at.Term),
		Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: new(at.Last + 1000), Term: new(at.Term), ConfState: at.Conf}},
	}})
	x.driver.Turn()
	x.drive.Keep()
	if r := status().Reseed; r != nil {
		t.Errorf("a message from before the install asks for another one: %+v", r)
	}
}

// If damage is found while a reseed is pending for another reason, the damage becomes the stored reason: it is still
// there after a restart, and the replaced data is kept.
func TestReseed_StoresDamageThatIsFoundLater(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.write()
	x := l.other(l.leader())
	l.isolate(x, true)
	if err := x.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	files := func() *datadir.Group { return x.m.opts.Dir.Group(0) }
	pending := func(reason string) {
		t.Helper()
		x.drive.Keep()
		if r, ok, err := files().Reseed(); err != nil || !ok || r.Reason != reason || r.Keep != (reason != "operator") {
			t.Fatalf("pending %+v, %t, %v, want %s", r, ok, err, reason)
		}
	}
	pending("operator")
	x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseDivergent, "its state is not that of the others", nil)
	pending(string(lifecycle.CauseDivergent))
	x.kill()
	x.start()
	if q := x.m.maintainer().Current().Quarantine; q == nil || q.Cause != lifecycle.CauseDivergent {
		t.Errorf("after a start: quarantine %+v", q)
	}
	l.isolate(x, false)
	l.until("it is well again", func() bool { g := x.m.maintainer().Current(); return g.Replica != nil && g.Quarantine == nil })
	if kept, err := files().Kept(); err != nil || len(kept) != 1 || kept[0].Reason != string(lifecycle.CauseDivergent) {
		t.Errorf("kept %+v, %v", kept, err)
	}
}

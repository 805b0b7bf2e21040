package member

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/testenv"
)

// These tests have a member without room for the data of its cluster. It must recover once that data is deleted.

// deleteBulk deletes the items that bulk has written.
func (l *lab) deleteBulk(collection string, items int) {
	l.t.Helper()
	for i := range items {
		l.take(command.Delete{Collection: collection, ID: fmt.Sprint("bulk-", i)})
	}
}

// flushAll makes every running member write its state and its copies to the disk.
func (l *lab) flushAll() {
	for _, n := range l.nodes {
		if n.m != nil {
			n.flush()
			n.m.Copies().Flush()
		}
	}
}

// staged returns how many snapshots of the state the running members have staged.
func (l *lab) staged() (count int) {
	for _, n := range l.nodes {
		if n.m != nil {
			count += int(n.gauge("tidal_snapshot_staged_total"))
		}
	}
	return count
}

// stage leaves a snapshot on offer, as a backup does.
func (n *node) stage() {
	n.lab.t.Helper()
	lease, err := n.m.sound().Stager.Lend(0, 0)
	if err != nil {
		n.lab.t.Fatal(err)
	}
	lease.Close(true)
}

// exhaust leaves n no room for entries.
func (n *node) exhaust() {
	// The member gives back its log and its deleted data in the first rounds, so that space is taken again.
	for range 3 {
		n.leave(20 << 10)
		n.drive.MeasureDisk()
		n.lab.run(time.Second)
	}
}

func (n *node) needsRoom() bool { return n.reseedStatus().NeedBytes > 0 }

// The disk of the member is not full, so only its requests show the sources that it lacks room.
func TestRoom_DeletionsMakeASnapshotFit(t *testing.T) {
	const items = 3 * bulkItems
	deleteItems := func(l *lab, _ *node) { l.deleteBulk("files", items) }
	for name, cure := range map[string]func(l *lab, x *node){
		"items": deleteItems,
		"a collection": func(l *lab, _ *node) {
			l.take(command.DeleteCollection{Name: "files"})
			for l.leader().drive.Index(1000) {
				l.step()
			}
		},
		"after a backup": func(l *lab, x *node) {
			l.leader().stage()
			deleteItems(l, x)
		},
		"with a restart": func(l *lab, x *node) {
			x.kill()
			deleteItems(l, x)
			x.start()
		},
		"with another leader": func(l *lab, x *node) {
			old := l.leader()
			next := l.nodes[slices.IndexFunc(l.nodes, func(n *node) bool { return n != x && n != old })]
			old.replica.Transfer(next.id(), api.Succession{})
			l.until("another leader", func() bool { return l.leading() == next })
			deleteItems(l, x)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "after a backup" {
				testenv.Slow(t)
			}
			t.Parallel()
			l, x := leftBehind(t, "n1", "n2", "n3")
			l.take(command.Collection{Name: "files", Schema: entity.DefaultCollection().Schema})
			l.bulk("files", items)
			l.flushAll()
			x.leave(900 << 10)
			x.start()
			l.until("the need", x.needsRoom)

			cure(l, x)
			l.catchesUp(x)
		})
	}
}

func TestRoom_AWaitingMemberCostsItsSourcesNoSnapshot(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := leftBehind(t, "n1", "n2", "n3")
	l.bulk("", 3*bulkItems)
	l.flushAll()
	x.leave(900 << 10)
	x.start()
	l.until("the need", x.needsRoom)

	for range 20 {
		l.write()
		l.run(time.Second)
		if !x.needsRoom() {
			t.Fatalf("the need is no longer reported: %+v", x.reseedStatus())
		}
	}
	if staged := l.staged(); staged > 0 {
		t.Errorf("%d snapshots were staged", staged)
	}
}

func TestRoom_AMemberJoinsAfterDeletions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1", "n2")
	l.run(time.Second)
	l.bulk("", bulkItems)
	x := l.machine("n3")
	l.nodes = append(l.nodes, x)
	x.joins = true
	x.seeks = true
	x.seeds = []string{l.leader().name + ":2"}
	x.leave(900 << 10)
	x.start()
	l.run(5 * time.Second)
	if x.driver != nil {
		t.Fatal("the snapshot has fitted before the deletions")
	}

	l.deleteBulk("", bulkItems)
	l.until("the join", func() bool { return x.driver != nil })
}

// standInWithBacklog returns a lab with a member that has given up its state and has not received a snapshot. The leader's log has
// more entries for it than its disk can store, and they end with the deletion of all items.
func standInWithBacklog(t *testing.T) (*lab, *node) {
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	l.bulk("", bulkItems)
	l.flushAll()
	x := l.other(l.leader())
	x.exhaust()
	l.bulk("", 4*bulkItems)
	for _, n := range l.nodes {
		n.noSnapshots = true
	}
	l.deleteBulk("", 4*bulkItems)
	l.until("the state to be given up", x.gaveUp)
	l.run(5 * time.Second)
	return l, x
}

// standInThatFollows returns a lab with a member that has given up its state and has not received a snapshot. It acknowledges every entry.
func standInThatFollows(t *testing.T) (*lab, *node) {
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	l.bulk("", bulkItems)
	l.flushAll()
	x := l.other(l.leader())
	x.leave(700 << 10)
	if err := x.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	l.until("the state to be given up", x.gaveUp)

	for _, n := range l.nodes {
		n.noSnapshots = true
	}
	l.write()
	l.until("the last entry", func() bool { return x.status().Last == l.leader().status().Last })
	return l, x
}

func TestRoom_TheBacklogLeavesRoomForTheSnapshot(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := standInWithBacklog(t)
	l.leader().noSnapshots = false
	l.catchesUp(x)
}

// The leader has the only state that is left, and a majority without the stand-in may never come. With a backlog, the stand-in also
// acknowledges nothing before its install.
func TestRoom_AStandInIsInstalledWhileAnotherMemberIsDown(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T) (*lab, *node){
		"with a backlog":   standInWithBacklog,
		"with all entries": standInThatFollows,
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Slow(t)
			t.Parallel()
			l, x := prepare(t)
			leader := l.leader()
			l.nodes[slices.IndexFunc(l.nodes, func(n *node) bool { return n != x && n != leader })].stop()
			leader.noSnapshots = false
			l.catchesUp(x)
			l.write()
		})
	}
}

func TestRoom_AStandInTakesNoSnapshotFromBeforeItsDiskFilled(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	leader.stage()
	l.bulk("", bulkItems)
	l.flushAll()
	x := l.other(leader)

	// A snapshot from the middle of the deletions would be a third one.
	for _, n := range l.nodes {
		n.noSnapshots = true
	}
	x.exhaust()
	l.deleteBulk("", bulkItems)
	l.until("the state to be given up", x.gaveUp)
	leader.noSnapshots = false

	l.catchesUp(x)
	if staged := l.staged(); staged != 2 {
		t.Errorf("%d snapshots were staged, want the old one and a new one", staged)
	}
}

// The state of the member is small, and its log takes the room that the snapshot needs.
func TestRoom_AWaitingMemberDropsItsLog(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 1 << 20}, "n1", "n2", "n3")
	l.run(time.Second)
	for range 8 {
		l.bulk("", bulkItems/8)
		l.flushAll()
	}
	x := l.other(l.leader())
	x.stop()
	for range 2 {
		l.bulk("", bulkItems)
	}
	l.deleteBulk("", 1) // so that the leader compacts the replaced items
	l.flushAll()
	x.leave(700 << 10)
	x.start()
	l.catchesUp(x)
}

// exhaustedHolder returns a lab with a member whose disk is filled by its copy of a shard. The log can still update that copy.
func exhaustedHolder(t *testing.T, recopyAfter time.Duration) (*lab, *node) {
	l := &lab{t: t, now: labEpoch, cut: map[[2]*node]bool{}, policy: membership.DefaultPolicy()}
	l.policy.RecopyAfter = recopyAfter
	l.bear("n1", "n2", "n3")
	holders := l.shard()
	l.bulk("clips", 2*bulkItems)
	l.flushAll()
	l.run(3 * time.Second)
	x := holders[slices.IndexFunc(holders, func(n *node) bool { return n != l.leader() })]
	x.exhaust()
	l.clip("new")
	return l, x
}

// A shard has two copies, and must survive the loss of any one disk. So the copy that fills a disk stays, even after its items were
// deleted, until another member has taken it over.
func TestRoom_AnExhaustedHolderKeepsACopyThatItsShardNeeds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := exhaustedHolder(t, time.Hour)
	l.deleteBulk("clips", 2*bulkItems)
	l.run(20 * time.Second)
	if x.m.Copies().Bytes() == 0 || x.installs() > 0 {
		t.Error("the copy was given up, so the shard was on one disk")
	}
}

// The log that the copy has missed is larger than the disk, and deletions do not shorten it.
func TestRoom_AnExhaustedHolderRecoversOnceItsCopiesHaveMoved(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := exhaustedHolder(t, 15*time.Second)
	l.bulk("clips", 6*bulkItems)
	l.deleteBulk("clips", 6*bulkItems)

	others := slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return n == x })
	l.until("the copy to be given up", func() bool {
		for _, n := range others { // The log is released only for what copies have stored.
			n.m.Copies().Flush()
		}
		return x.m.Copies().Bytes() == 0
	})
	for _, n := range others {
		if !n.hasClips("old", "new") {
			t.Errorf("the copy was given up before %s had one", n.name)
		}
	}
	l.catchesUp(x)
	l.until("a ready member", func() bool { return x.m.Status().Ready })
}

// The entries that the shards need come with the snapshot, so they count towards its size.
func TestRoom_NoStateIsGivenUpIfTheTailDoesNotFit(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := exhaustedHolder(t, time.Hour)
	l.bulk("clips", 6*bulkItems)
	l.deleteBulk("clips", 6*bulkItems)
	l.run(10 * time.Second)
	if x.m.sound() == nil {
		t.Fatal("the state was given up in vain")
	}
	if need := x.reseedStatus().NeedBytes; need < 6<<20 {
		t.Errorf("the member needs %d bytes, which is less than the tail", need)
	}
}

// The disk has overflowed between two measurements, so the member cannot even store that it is quarantined.
func TestRoom_AMemberWithoutAFreeByteRecoversAfterDeletions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.barriers = true
	l.run(time.Second)
	l.bulk("", bulkItems)
	l.flushAll()
	l.bulk("", 2*bulkItems)
	x := l.other(l.leader())
	x.broken = true
	x.leave(0)
	x.drive.MeasureDisk()
	if _, err := x.m.sound().Store.Flush(); err == nil {
		t.Fatal("the flush has fitted")
	}
	l.run(5 * time.Second)

	l.deleteBulk("", 2*bulkItems)
	l.until("the state to be given up", func() bool {
		x.drive.MeasureDisk()
		return !x.m.Disk().Exhausted
	})
	l.catchesUp(x)
}

// The member's log has failed too, so it sends no responses that could report its disk. The deleted items are still in the tables of the
// leader, and no snapshot fits until that gives their space back.
func TestRoom_AMemberWithoutAFreeByteMakesItsLeaderGiveBackSpace(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.barriers = true
	l.run(time.Second)
	l.bulk("", bulkItems)
	l.flushAll()
	l.bulk("", bulkItems/2)
	x := l.other(l.leader())
	x.broken = true
	x.leave(0)
	if _, err := x.m.sound().Store.Flush(); err == nil {
		t.Fatal("the flush has fitted")
	}
	l.bulk("", 3*bulkItems)
	l.flushAll()
	l.deleteBulk("", 3*bulkItems)
	l.until("the state to be given up", func() bool {
		x.drive.MeasureDisk()
		return !x.m.Disk().Exhausted
	})
	l.catchesUp(x)
}

package member

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// bulkItems is how many items bulk writes. They take about 1 MiB.
const bulkItems = 64

// bulk writes the same items again, with texts that do not compress, and has all members store them.
func (l *lab) bulk(collection string, items int) {
	l.t.Helper()
	random := rand.NewChaCha8([32]byte{byte(l.steps)})
	text := make([]byte, 8<<10)
	for i := range items {
		_, _ = random.Read(text) // It never fails.
		l.take(command.Item{Collection: collection, ID: fmt.Sprint("bulk-", i), Attrs: fmt.Appendf(nil, `{"a":[["%x"]]}`, text)})
	}
	l.run(3 * time.Second)
}

// leftBehind returns a lab with a stopped follower that has the state of bulk, and that the log of the leader no longer reaches.
func leftBehind(t *testing.T, names ...string) (*lab, *node) {
	l := newLabWith(t, lifecycle.Retention{LogBytes: 16 << 10}, names...)
	l.run(time.Second)
	l.bulk("", bulkItems)
	x := l.other(l.leader())
	x.stop()
	l.bulk("", 16)
	return l, x
}

// leave gives n a disk on which so many bytes are free.
func (n *node) leave(free int64) { n.fs.SetQuota(n.fs.Used() + free) }

func (n *node) reseedStatus() (s lifecycle.ReseedStatus) {
	if all, _ := n.m.maintainer().Status(); all.Reseed != nil {
		s = *all.Reseed
	}
	return s
}

func (n *node) gaveUp() bool {
	q := n.m.maintainer().Current().Quarantine
	return q != nil && q.Cause == lifecycle.CauseNoRoom
}

// catchesUp waits until x has the same state as the leader.
func (l *lab) catchesUp(x *node) {
	l.t.Helper()
	defer func() {
		if l.t.Failed() {
			l.t.Logf("reseed of %s: %+v", x.name, x.reseedStatus())
		}
	}()
	l.until("the member to catch up", func() bool {
		o, leader := x.m.sound(), l.leading()
		return o != nil && leader != nil && leader.m.sound() != nil && !x.m.maintainer().ReseedPending() && o.Store.Position().Digest.Equal(leader.m.sound().Store.Position().Digest)
	})
}

func TestRoom_AMemberGivesUpItsStateAndStillVotes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := leftBehind(t, "n1", "n2", "n3")
	x.leave(900 << 10)
	x.start()
	last := x.status().Last
	l.until("the state to be given up", x.gaveUp)
	if now := x.status().Last; now != last {
		t.Errorf("the log ends at %d, and did at %d", now, last)
	}
	if err := state.Inspect(x.fs, "/data/groups/0/state-000001", func(*state.View) error { return nil }); err == nil {
		t.Error("the stand-in passes for a state")
	}
	l.leader().stop()
	x.stop()
	x.start()
	if !x.gaveUp() {
		t.Error("a restart has ended the quarantine")
	}
	l.catchesUp(x) // from a leader that needs its vote
	l.write()
	if s, _ := x.m.maintainer().Status(); len(s.Kept) > 0 {
		t.Errorf("kept %+v", s.Kept)
	}
}

// A state whose space would not suffice stays, and the number that the member reports is enough.
func TestRoom_AMemberSaysHowMuchItNeeds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := leftBehind(t, "n1", "n2", "n3")
	l.bulk("", 3*bulkItems)
	x.leave(900 << 10)
	x.start()
	l.until("the need", func() bool { return x.reseedStatus().NeedBytes > 0 })
	l.run(5 * time.Second)
	if x.m.sound() == nil {
		t.Fatal("the state was given up in vain")
	}
	need := int64(x.reseedStatus().NeedBytes)
	x.leave(need + need/8) // The reserve grows with this disk.
	l.catchesUp(x)
}

func TestRoom_NoStateIsGivenUpWithoutAMajority(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := leftBehind(t, "n1", "n2", "n3")
	leader := l.leader()
	third := l.nodes[slices.IndexFunc(l.nodes, func(n *node) bool { return n != x && n != leader })]
	third.stop()
	x.leave(900 << 10)
	x.start()
	l.until("a refusal", func() bool { return x.reseedStatus().Refused != "" || x.gaveUp() })
	l.run(5 * time.Second)
	if x.m.sound() == nil || x.installs() > 0 {
		t.Fatal("the state was given up while only one other member had it")
	}
	third.start()
	l.catchesUp(x)
}

// All holders of a shard are to be reseeded at once, and none has room beside its state.
func TestRoom_MembersDoNotCountOnEachOther(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 16 << 10}, "n1", "n2", "n3", "n4", "n5", "n6", "n7")
	holders := l.shard()
	l.bulk("", bulkItems)
	for slices.Contains(holders, l.leader()) {
		to := l.nodes[slices.IndexFunc(l.nodes, func(n *node) bool { return !slices.Contains(holders, n) })]
		l.leader().replica.Transfer(to.id(), api.Succession{})
		l.run(3 * time.Second)
	}
	for _, x := range holders {
		x.leave(900 << 10)
		if err := x.m.Reseed(0); err != nil {
			t.Fatal(err)
		}
	}
	for range 200 {
		l.step()
		if slices.ContainsFunc(holders, (*node).gaveUp) {
			t.Fatal("a holder has counted on members that are to be reseeded too")
		}
	}
	holders[0].fs.SetQuota(0)
	for _, x := range holders {
		l.catchesUp(x)
		l.until("the copy", func() bool { return x.hasClips("old") })
	}
}

// A follower that has no room for the next entries cannot apply the deletions behind them.
func TestRoom_AnExhaustedMemberCatchesUpAfterDeletions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 16 << 10}, "n1", "n2", "n3")
	l.run(time.Second)
	l.bulk("", bulkItems)
	leader := l.leader()
	x := l.other(leader)
	x.leave(20 << 10)
	x.drive.MeasureDisk()
	l.write()
	l.until("the need", func() bool { return x.reseedStatus().NeedBytes > 0 })

	// The deletions are one write. Between two of them, the member would install a snapshot that barely fits, and might need another.
	var deletions []command.Record
	for i := range bulkItems {
		deletions = append(deletions, command.Delete{ID: fmt.Sprint("bulk-", i)})
	}
	l.take(deletions...)
	leader.m.reclaim(t.Context(), (*state.Store).Reclaim)
	l.catchesUp(x)
	if x.installs() != 1 {
		t.Errorf("%d installs, want 1", x.installs())
	}
}

// The power fails before each change of the disk with which a member gives up its state.
func TestRoom_GivingUpSurvivesAPowerLoss(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l, x := leftBehind(t, "n1", "n2", "n3")
	x.leave(900 << 10)
	l.barriers = true
	quota := x.fs.Used() + 900<<10
	x.start()
	l.until("contact", func() bool { return x.status().Leader != 0 })
	vote := x.dir.Vote(0)
	var images [][]*simfs.FS // of all disks, so that no peer has seen a later position of x
	draw := func() {
		var all []*simfs.FS
		for _, n := range l.nodes {
			all = append(all, n.fs.Crash(simfs.Crashes()[len(images)%len(simfs.Crashes())], uint64(len(images))))
		}
		images = append(images, all)
	}
	x.fs.SetFault(func(op simfs.Op) (f simfs.Fault) {
		if op.Kind.Changes() {
			f.Before = draw
		}
		return f
	})
	l.until("the state to be given up", x.gaveUp)
	x.fs.SetFault(nil)
	if len(images) < 20 {
		t.Fatalf("only %d changes", len(images))
	}
	for _, disks := range images {
		l.led = nil // Each image begins another history, whose elections may have other winners.
		for i, n := range l.nodes {
			n.stop()
			n.fs = disks[i]
		}
		x.fs.SetQuota(quota)
		for _, n := range l.nodes {
			n.start()
		}
		if o := x.m.sound(); o != nil && o.Store.IsStandIn() || !x.dir.Vote(0).Covers(vote) {
			t.Fatalf("the stand-in is served, or the vote is lost:\n%s", x.fs)
		}
		l.catchesUp(x)
	}
}

// A failed compaction fails the log, but the replica only notices that at its next append.
func TestRoom_AMemberGivesUpItsStateAlthoughItsLogHasJustFailed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 16 << 10}, "n1", "n2", "n3")
	l.run(time.Second)
	l.bulk("", bulkItems)
	x := l.other(l.leader())
	x.leave(900 << 10)
	x.drive.MeasureDisk()

	x.fs.SetFault(func(simfs.Op) simfs.Fault { return simfs.Fault{Err: syscall.ENOSPC} })
	if err := x.m.sound().Log.TestDisk(); err == nil {
		t.Fatal("the log has not failed")
	}
	x.fs.SetFault(nil)

	if err := x.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	x.m.maintainer().Round(t.Context())
	if !x.gaveUp() {
		t.Fatalf("the member has kept its state: %+v", x.reseedStatus())
	}
	l.catchesUp(x)
}

// A quarantined member does not truncate its log, and needs free space to reopen it.
func TestRoom_AMemberWhoseLogHasFilledTheDiskRecovers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, failing := range []string{"/log-", "/state-"} {
		for _, free := range []int64{0, 1 << 10} {
			t.Run(fmt.Sprint(strings.TrimPrefix(failing, "/"), free), func(t *testing.T) {
				t.Parallel()
				l := newLabWith(t, lifecycle.Retention{LogBytes: 64 << 20}, "n1", "n2", "n3")
				l.run(time.Second)
				for range 24 { // Overwrites make the log much larger than the state.
					l.bulk("", 8)
				}
				l.leader().flush()
				l.barriers = true
				x := l.other(l.leader())
				x.broken = true
				defer x.fs.SetQuota(0) // Stopping the member flushes its state.

				x.fs.SetFault(func(op simfs.Op) (f simfs.Fault) {
					if op.Kind == simfs.OpWrite && strings.Contains(op.Path, failing) {
						f.Err = syscall.ENOSPC
						f.Before = func() { x.leave(free) }
					}
					return f
				})
				l.write()
				l.until("the quarantine", func() bool {
					if o := x.m.sound(); o != nil {
						_, _ = o.Store.Flush() // An error quarantines the replica.
					}
					return x.quarantined() != nil
				})
				x.fs.SetFault(nil)

				l.write()
				l.catchesUp(x)
			})
		}
	}
}

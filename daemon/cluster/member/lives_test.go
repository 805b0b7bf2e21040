package member

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv"
)

// memberships are the bytes of the membership wherever a member has one: in its state, and in what it goes by.
type memberships struct{ stateRoster, roster, stateConf, conf string }

func (n *node) memberships() memberships {
	n.lab.t.Helper()
	v := n.replica.View()
	defer v.Close()
	roster, _, err := v.Get(entity.RosterKey())
	if err != nil {
		n.lab.t.Fatal(err)
	}
	conf := func(c *pb.ConfState) string {
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(c)
		if err != nil {
			n.lab.t.Fatal(err)
		}
		return string(b)
	}
	return memberships{string(roster), string(n.m.AddressBook.mu.applied.Encode()), conf(v.Position().Conf), conf(n.status().Conf)}
}

// oneMembership waits until every running member has the same membership as its leader, byte for byte.
func (l *lab) oneMembership() memberships {
	l.t.Helper()
	var want memberships
	l.until("one membership", func() bool {
		want = l.leader().memberships()
		for _, n := range l.nodes {
			if n.m != nil && n.m.removal.gone() == nil && (n.replica == nil || n.memberships() != want) {
				return false
			}
		}
		return want.stateRoster == want.roster && want.stateConf == want.conf
	})
	return want
}

// The membership is stored in one place, the state. After a promotion, a removal, and a reseed of an empty disk,
// every member has the same bytes. That is still so much later, and after a restart of all members with an outdated
// file of addresses.
func TestCoordinator_OneMembership(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1")
	stale := l.nodes[0].m.Roster().Encode()
	for _, name := range []string{"n2", "n3", "n4"} {
		l.join(l.machine(name), membership.Candidate{})
	}
	l.voters("n1", "n2", "n3", "n4")
	l.oneMembership()

	var removed, lost *node
	for _, n := range l.nodes {
		switch {
		case n == l.leader():
		case removed == nil:
			removed = n
		default:
			lost = n
		}
	}
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(removed.name, reconfig.RemoveOptions{})
	}).Change(); err != nil {
		t.Fatal(err)
	}
	l.until("the removed one to know", func() bool { return removed.m.removal.gone() != nil })
	lost.wipe()
	l.run(l.policy.ReplaceGrace + 2*time.Second)
	l.join(lost, membership.Candidate{})
	var left []string
	for _, n := range l.nodes {
		if n != removed {
			left = append(left, n.name)
		}
	}
	slices.Sort(left)
	l.voters(left...)
	was := l.oneMembership()

	l.run(16 * time.Minute) // every time limit has passed
	if now := l.oneMembership(); now != was {
		t.Error("the membership has changed without a request")
	}
	for _, n := range l.nodes {
		if err := n.dir.CacheRoster(stale); err != nil {
			t.Fatal(err)
		}
		n.stop()
	}
	for _, n := range l.nodes {
		n.start()
		if n == removed {
			if n.m.removal.gone() == nil {
				t.Errorf("%s has lost the record of its removal", n.name)
			}
			continue
		}
		if now := n.memberships(); now.roster != was.roster || now.conf != was.conf {
			t.Errorf("%s opens with another membership than it had: %+v", n.name, n.m.Roster())
		}
	}
	l.write()
	l.oneMembership()
}

// A removed name joins again. Its new member replays a log that has the removal of the old one, because its artifact
// is older. It distinguishes the two by id and incarnation, and stays; also after a restart, and in a cluster of two.
func TestCoordinator_ANewLifeReplaysTheRemovalOfTheOldOne(t *testing.T) {
	t.Parallel()
	for _, names := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3"}} {
		t.Run(fmt.Sprint(len(names)), func(t *testing.T) {
			l := newLab(t, names...)
			l.run(time.Second)
			leader := l.leader()
			again := l.other(leader)
			old := again.id()
			lease, err := leader.m.sound().Stager.Lend(old, 0) // a member has fetched one
			if err != nil {
				t.Fatal(err)
			}
			lease.Close(false)
			removal, err := l.do(func(m *Member) (*reconfig.Request, error) {
				return m.Changes().BeginRemove(again.name, reconfig.RemoveOptions{})
			}).Change()
			if err != nil {
				t.Fatal(err)
			}
			again.wipe()
			l.join(again, membership.Candidate{Rejoin: true})
			if joined := recorded[journal.Joined](again.m); len(joined) != 1 || joined[0].Index >= removal.Index {
				t.Fatalf("joined %+v, the removal is at index %d: nothing of it is replayed", joined, removal.Index)
			}
			l.voters(names...)
			for _, restart := range []bool{false, true} {
				if restart {
					again.stop()
					again.start()
				}
				l.run(5 * time.Second)
				l.write()
				if again.m.removal.gone() != nil || again.replica == nil || again.id() == old {
					t.Fatalf("restarted %t: member %s, was %s, has left: %+v", restart, again.id(), old, again.m.removal.gone())
				}
			}
			if r := again.m.Roster(); !r.Removed(old) {
				t.Errorf("its roster %+v does not say that member %s is removed", r, old)
			}
		})
	}
}

// Why a learner does not vote yet is the cause, not what was noticed first: nothing comes from it, a certificate
// is in the way, or it gets less than is written, with how much less.
func TestCoordinator_SaysWhatAPromotionWaitsFor(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	l.policy.PromoteLag = 5
	l.nodes[0].stop()
	l.nodes[0].start()
	leader := l.leader()
	late := l.machine("n2")
	l.join(late, membership.Candidate{})
	late.noSync = true // it answers, and has nothing more on its disk than it had
	var p membership.Pending
	reason := func(want string, while func()) {
		t.Helper()
		l.until("the reason "+want, func() bool {
			while()
			m, ok := leader.m.Changes().Membership()
			p = m.Pending[late.id()]
			return ok && p.Reason == want
		})
	}
	reason(membership.PendingFallingBehind, l.write)
	if p.Lag <= 5 || p.Rate >= 0 || p.ETA != 0 {
		t.Errorf("falling behind: %+v, want more than 5 entries, a rate below 0 and no end in sight", p)
	}
	reached := func(f peer.Failure, detail string) {
		leader.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: late.id(), Addr: late.addr}, Failure: f, Detail: detail})
	}
	l.isolate(late, true)
	reached(peer.FailureTimeout, "no answer within 1s")
	reason(membership.PendingNoContact, func() {})
	if want := "n2 has not responded to the leader for an election timeout; connecting failed: timeout: no answer within 1s"; p.Detail != want {
		t.Errorf("no contact: %q, want %q", p.Detail, want)
	}
	reached(peer.FailureTLS, "x509: certificate has expired")
	reason(membership.PendingTLS, func() {})
	if want := "n2 has not responded to the leader for an election timeout; connecting failed: tls: x509: certificate has expired"; p.Detail != want {
		t.Errorf("behind a certificate: %q, want %q", p.Detail, want)
	}
	late.noSync = false
	l.isolate(late, false)
	leader.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: late.id(), Addr: late.addr}, Connected: true})
	l.voters("n1", "n2")
}

// applied is how far the state of a member is, installs how often it was replaced.
func (n *node) applied() uint64 { return n.status().Applied }

func (n *node) installs() uint64 {
	s, _ := n.m.maintainer().Status()
	return s.Reseeds
}

// If installing an artifact takes much longer than any timeout, while the source has long sent everything, it is
// installed once. The leader repeats its notice, finds that the member is there, and does not start another transfer.
func TestReseed_IsNotStartedAgainWhileItTakesItsTime(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 64 << 10}, "n1", "n2", "n3")
	l.run(time.Second)
	late := l.other(l.leader())
	had := late.status().Last
	late.stop()
	l.fill(40)
	l.until("the log without what it needs", func() bool { return l.leader().m.sound().Log.FirstIndex() > had+1 })
	leader, chunks := l.leader(), 0
	late.fetched = 0
	late.slow = func() {
		chunks++
		l.run(20 * time.Second)
		if l.leader() != leader {
			t.Fatal("another member leads now: the test shows nothing")
		}
		for _, p := range leader.status().Progress {
			if p.ID == late.id() && !p.Active {
				t.Error("it is not accepted while it installs an artifact")
			}
		}
	}
	late.start()
	caughtUp := func() bool {
		return late.replica != nil && late.m.sound() != nil && late.applied() == leader.applied()
	}
	l.until("it has caught up", caughtUp)
	l.run(10 * time.Second)
	if !caughtUp() || chunks < 2 || late.fetched != 1 || late.installs() != 1 {
		t.Errorf("it has caught up: %t, by %d chunks of %d artifacts, %d of them installed; want one", caughtUp(), chunks, late.fetched, late.installs())
	}
}

// A member whose state is slow to apply is not given up: it writes new entries to its log, responds, and reports how
// far its state is. It keeps the entries that it still has to apply although the leader drops them, and needs no
// artifact afterwards.
func TestReplica_ASlowStateIsNotGivenUp(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 64 << 10}, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	slow := l.other(leader)
	slow.noApply = true
	hung := slow.applied()
	l.fill(60)
	l.until("a log of the leader that begins beyond it", func() bool { return leader.m.sound().Log.FirstIndex() > hung+10 })
	l.run(10 * time.Second)
	last := leader.status().Last
	progress := func() string {
		for _, p := range leader.status().Progress {
			if p.ID == slow.id() {
				return fmt.Sprintf("match %d, active %t, %s", p.Match, p.Active, p.State)
			}
		}
		return "none"
	}
	if want := fmt.Sprintf("match %d, active true, StateReplicate", last); progress() != want {
		t.Errorf("the leader has it at %s, want %s", progress(), want)
	}
	// What was on its way when the state stopped may still have been applied.
	if s := slow.status(); s.Applied > hung+2 || s.LeaderLast != last || slow.m.sound().Log.FirstIndex() > s.Applied+1 {
		t.Errorf("it says applied %d, of %d, its log begins at %d; want that %d is applied and all that follows is kept",
			s.Applied, s.LeaderLast, slow.m.sound().Log.FirstIndex(), hung)
	}
	if r := leader.m.contacts.Seen()[slow.id()]; r.Applied > hung+2 {
		t.Errorf("it has reported that %d is applied, want %d", r.Applied, hung)
	}
	slow.noApply = false
	l.until("it has caught up", func() bool { return slow.applied() == leader.applied() })
	if n := slow.installs(); n != 0 || slow.fetched != 0 || len(recorded[journal.ReseedRequired](slow.m)) != 0 {
		t.Errorf("%d installs, %d artifacts fetched", n, slow.fetched)
	}
}

// Nothing keeps the log forever: not a consumer that never catches up to its artifact, not a member that stays
// behind, not a state that was never flushed. If a consumer loses its part of the log, that is counted and recorded.
func TestMaintainer_TheLogStaysBounded(t *testing.T) {
	t.Parallel()
	const most = 256 << 10
	l := newLabWith(t, lifecycle.Retention{LogBytes: 64 << 10, PinBytes: most}, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	away := l.other(leader)
	away.stop()
	l.fill(1) // which the artifact holds, and its log does not
	lease, err := leader.m.sound().Stager.Lend(away.id(), 0)
	if err != nil {
		t.Fatal(err)
	}
	lease.Close(true) // it has all of it, and is gone
	g := leader.m.sound()
	pinned := g.Stager.Announce()
	for range 20 {
		l.fill(5)
		l.run(time.Second)
		if size := g.Log.BytesAfter(g.Log.Base().Index); size > most+3*(64<<10) {
			t.Fatalf("the log has %d bytes from %d on, the cap is %d", size, g.Log.FirstIndex(), most)
		}
		if g.Log.FirstIndex() > pinned {
			break
		}
	}
	if ended := recorded[journal.PinEnded](leader.m); g.Log.FirstIndex() == pinned || len(ended) != 1 || ended[0].ID != away.id() {
		t.Errorf("the log begins at %d still, was pinned at %d; recorded: %+v", g.Log.FirstIndex(), pinned, ended)
	}
	away.start()
	l.until("it has caught up, by another artifact", func() bool {
		return away.replica != nil && away.m.sound() != nil && away.applied() == leader.applied()
	})
	for _, n := range l.nodes { // the others keep their logs for the leader's sake alone
		if ended := recorded[journal.PinEnded](n.m); n != leader && len(ended) > 0 {
			t.Errorf("%s recorded %+v", n.name, ended)
		}
	}
}

// A reseed does not use the disk space that its member needs to accept entries from a leader. It waits, and reports
// how much space is free and how much it needs, while the member continues to vote.
func TestReseed_LeavesTheRoomThatItsMemberNeeds(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	l.fill(10)
	x := l.other(l.leader())
	x.stop()
	const gib = 1 << 30
	x.usage = &vfs.DiskUsage{TotalBytes: 10 * gib, AvailBytes: gib/4 - 1<<20} // a quarter of a GiB is for the log
	x.start()
	l.write()
	if err := x.m.Reseed(0); err != nil {
		t.Fatal(err)
	}
	var waits string
	l.until("the reason why it waits", func() bool {
		if s, _ := x.m.maintainer().Status(); s.Reseed != nil {
			waits = s.Reseed.Failure
		}
		return waits != "" || x.installs() > 0
	})
	l.run(5 * time.Second)
	l.write()
	x.drive.MeasureDisk()
	if d := x.m.space.Now(); !strings.Contains(waits, "bytes of disk") || d.Exhausted || x.installs() != 0 || x.m.sound() == nil {
		t.Errorf("it waits for %q; %d installs, disk %+v", waits, x.installs(), d)
	}
	x.usage.AvailBytes = gib
	l.until("the install", func() bool { return x.installs() == 1 })
}

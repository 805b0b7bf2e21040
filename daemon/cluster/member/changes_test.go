package member

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv"
)

// A cluster of one grows to three by joins alone: the leader promotes each learner that has caught up, once.
func TestCoordinator_JoinersBecomeVoters(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	b, c := l.machine("n2"), l.machine("n3")
	l.write()
	if a := l.join(b, membership.Candidate{}); a.ID != 2 || a.Role != membership.RoleLearner || a.Index == 0 || a.Leader.Name != "n1" {
		t.Errorf("admission %+v", a)
	}
	l.voters("n1", "n2")
	l.join(c, membership.Candidate{})
	l.voters("n1", "n2", "n3")
	for _, n := range l.nodes {
		for _, x := range n.m.Roster().Members {
			if x.BootEpoch == 0 || x.Capabilities != ident.Supported {
				t.Errorf("%s knows of %s: boot %d, capabilities %s", n.name, x.Name, x.BootEpoch, x.Capabilities)
			}
		}
	}
}

// A join that is asked again, here or under the next leader, is answered with the same id, and nothing is
// appended.
func TestCoordinator_JoinIsIdempotent(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	d := l.machine("n4")
	first := l.join(d, membership.Candidate{})
	l.voters("n1", "n2", "n3", "n4")
	version := l.leader().m.Roster().Version
	again := l.join(d, membership.Candidate{})
	if again.ID != first.ID || again.Index != 0 || again.Role != membership.RoleVoter {
		t.Errorf("asked again: %+v, first %+v", again, first)
	}
	if now := l.leader().m.Roster(); now.Version > version+1 { // the restart of n4 may be written down
		t.Errorf("roster %d after %d", now.Version, version)
	}
}

// Joins that arrive together all succeed, one after the other.
func TestCoordinator_JoinsQueue(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	var requests []*reconfig.Request
	for _, name := range []string{"n4", "n5", "n6", "n7", "n8"} {
		v, err := leader.m.Changes().BeginJoin(membership.Candidate{
			Name: name, Incarnation: ident.Incarnation{15: name[1]}, GRPCAddr: name + ":1", HTTPAddr: name + ":2", Capabilities: ident.Supported,
		})
		if err != nil {
			t.Fatal(err)
		}
		requests = append(requests, v)
	}
	l.until("all joins", func() bool { return !slices.ContainsFunc(requests, func(v *reconfig.Request) bool { return !over(v) }) })
	ids := map[ident.MemberID]bool{}
	for _, v := range requests {
		a, err := v.Admission()
		if err != nil {
			t.Error(err)
		}
		ids[a.ID] = true
	}
	if len(ids) != 5 {
		t.Errorf("five joins got the ids %v", ids)
	}
}

// While a change waits for its majority, no other begins; other requests get an error that says what it waits for.
func TestCoordinator_OneChangeAtATime(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	l.run(2 * time.Second)
	leader := l.leader()
	var others []*node
	for _, n := range l.nodes {
		if n != leader {
			others = append(others, n)
			n.noApply = true
		}
	}
	v, err := leader.m.Changes().BeginRemove(others[0].name, reconfig.RemoveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	l.until("the removal to be applied", func() bool { return len(leader.m.Roster().Members) == 4 })
	l.run(time.Second)
	if over(v) {
		t.Error("a removal was answered before a majority of the new voters had applied it")
	}
	if m, _ := leader.m.Changes().Membership(); m.Settling == nil || m.Settling.Quorum.Up != 1 || m.Settling.Quorum.Needed != 3 {
		t.Errorf("settling: %+v", m.Settling)
	}
	if others[0].m.removal.gone() != nil {
		t.Error("a member was notified of its removal before that was settled")
	}
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(others[1].name, reconfig.RemoveOptions{})
	}).Change(); !isType[*membership.ChangeInProgressError](err) {
		t.Errorf("a second removal: %v", err)
	}
	for _, n := range others {
		n.noApply = false
	}
	l.until("the removal", func() bool { return over(v) })
	if c, err := v.Change(); err != nil || !c.Settled || c.Index == 0 {
		t.Errorf("removal: %+v, %v", c, err)
	}
}

// A change that comes right after another one waits for it: an operator's script that removes two members
// has no reason to try again.
func TestCoordinator_ChangeWaitsForTheOneBefore(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	l.run(2 * time.Second)
	leader := l.leader()
	var others []*node
	for _, n := range l.nodes {
		if n != leader {
			others = append(others, n)
			n.noApply = true
		}
	}
	var removals []*reconfig.Request
	remove := func(n *node) {
		v, err := leader.m.Changes().BeginRemove(n.name, reconfig.RemoveOptions{})
		if err != nil {
			t.Fatal(err)
		}
		removals = append(removals, v)
	}
	remove(others[0])
	l.until("the first removal to be applied", func() bool { return len(leader.m.Roster().Members) == 4 })
	remove(others[1])
	l.run(300 * time.Millisecond)
	for _, n := range others {
		n.noApply = false
	}
	l.until("both removals", func() bool { return over(removals[0]) && over(removals[1]) })
	for _, v := range removals {
		if c, err := v.Change(); err != nil || !c.Settled {
			t.Errorf("%+v, %v", c, err)
		}
	}
}

// forgetChanges has a leader know as little of the membership as in its first moment.
func (n *node) forgetChanges() {
	n.m.opts.Metrics = nil // they are registered
	n.m.changes = n.m.newCoordinator()
}

// A leader that has not looked at the membership yet, as in its first moment, says what settles all the same.
func TestCoordinator_LeaderSaysWhatSettlesBeforeItLooked(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	l.run(2 * time.Second)
	leader := l.leader()
	for _, n := range l.nodes {
		n.noApply = n != leader
	}
	if _, err := leader.m.Changes().BeginRemove(l.other(leader).name, reconfig.RemoveOptions{}); err != nil {
		t.Fatal(err)
	}
	l.until("the removal to be applied", func() bool { return len(leader.m.Roster().Members) == 4 })
	leader.forgetChanges()
	if m, ok := leader.m.Changes().Membership(); !ok || m.Settling == nil || m.Settling.Quorum.Voters != 4 || m.Settling.Quorum.Up != 1 {
		t.Errorf("membership: %v, settling %+v", ok, m.Settling)
	}
}

// If a request reaches a new leader before its first turn, the leader carries it out: the member that forwarded it
// would otherwise wait for another leader in vain.
func TestCoordinator_NewLeaderKeepsWhatItWasAsked(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(2 * time.Second)
	leader := l.leader()
	leader.forgetChanges()
	v, err := leader.m.Changes().BeginRemove(l.other(leader).name, reconfig.RemoveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	l.until("the removal", func() bool { return over(v) })
	if c, err := v.Change(); err != nil || !c.Settled {
		t.Errorf("removal: %+v, %v", c, err)
	}
}

func isType[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// If an operator requests a promotion while the leader makes it automatically, there is only one.
func TestCoordinator_PromotionIsDoneOnce(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	d := l.machine("n2")
	l.join(d, membership.Candidate{})
	version := l.leader().m.Roster().Version
	for range 20 {
		l.step()
		v, err := l.leader().m.Changes().BeginPromote("n2", reconfig.Plan{})
		if err != nil {
			t.Fatal(err)
		}
		l.until("the promotion", func() bool { return over(v) })
		_, err = v.Change()
		if err != nil && !isType[*membership.ChangeInProgressError](err) && !isType[*membership.UnsafeError](err) {
			t.Fatal(err)
		}
	}
	l.voters("n1", "n2")
	if now := l.leader().m.Roster().Version; now != version+2 { // what n2 said of itself, and the promotion
		t.Errorf("roster %d after %d", now, version)
	}
}

// The leader promotes a learner automatically while an operator requests the same, twice, at any moment: there is one
// promotion, and each request gets it as its result, or a number that says why it has to wait.
func TestCoordinator_PromotionRace(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	outcomes := map[string]int{}
	for race := range 200 {
		l := newLab(t, "n1")
		l.join(l.machine("n2"), membership.Candidate{})
		version := l.leader().m.Roster().Version
		for range 16 + race%16 {
			l.step()
		}
		var requests []*reconfig.Request
		for range 2 {
			v, err := l.leader().m.Changes().BeginPromote("n2", reconfig.Plan{})
			if err != nil {
				t.Fatal(err)
			}
			requests = append(requests, v)
			for range race % 8 {
				l.step()
			}
		}
		l.voters("n1", "n2")
		for _, v := range requests {
			l.until("an answer", func() bool { return over(v) })
			switch c, err := v.Change(); {
			case err == nil && c.Member.Role == membership.RoleVoter && c.Index == 0:
				outcomes["it votes already"]++
			case err == nil && c.Member.Role == membership.RoleVoter:
				outcomes["promoted"]++
			case isType[*membership.ChangeInProgressError](err):
				outcomes["in progress"]++
			case isType[*membership.UnsafeError](err):
				outcomes["not yet"]++
			default:
				t.Errorf("race %d: %+v, %v", race, c, err)
			}
		}
		if now := l.leader().m.Roster().Version; now != version+2 { // what n2 said of itself, and the promotion
			t.Errorf("race %d: roster %d after %d", race, now, version)
		}
		for _, n := range l.nodes {
			n.stop()
		}
	}
	t.Logf("%v", outcomes)
}

// The leader is removed last: it transfers its leadership, and the new leader removes it. It is notified,
// acknowledges, and stays removed, also after restarts.
func TestCoordinator_RemovesTheLeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	old := l.leader()
	term := old.status().Term
	_, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(old.name, reconfig.RemoveOptions{})
	}).Change()
	e, ok := errors.AsType[*command.NotLeaderError](err)
	if !ok || e.Leader == old.id() {
		t.Fatalf("the leader removes itself: %v", err)
	}
	now := l.leader()
	if now == old {
		t.Fatal("the leader did not hand over")
	}
	if c, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(old.name, reconfig.RemoveOptions{})
	}).Change(); err != nil || !c.Settled {
		t.Fatalf("removal: %+v, %v", c, err)
	}
	l.until("the acknowledgement", func() bool {
		s, ok := now.m.Roster().Tombstone(old.id())
		return ok && s.Notified && s.Acked
	})
	s := old.m.Status()
	if s.Phase != PhaseRemoved || s.Removed == nil || s.Ready || len(s.NotReady) == 0 {
		t.Errorf("the removed member says %+v", s)
	}
	old.stop()
	old.start()
	if _, err := old.m.Replica(); !errors.Is(err, ErrRemoved) || old.m.Status().Phase != PhaseRemoved {
		t.Errorf("after a restart: %v, %s", err, old.m.Status().Phase)
	}
	l.run(5 * time.Second)
	if got := l.leader().status().Term; got > term+1 {
		t.Errorf("term %d, before the removal %d: more than the handover moved it", got, term)
	}
}

// A member was cut off during its removal and has raised its term by many elections. When it is back, it disturbs no
// other member: it is notified, and stores that.
func TestCoordinator_ARemovedMemberDisturbsNobody(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	away := l.other(leader)
	l.isolate(away, true)
	l.run(2 * time.Second)
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(away.name, reconfig.RemoveOptions{})
	}).Change(); err != nil {
		t.Fatal(err)
	}
	away.stop() // the leader forgets where it was, too
	away.start()
	l.run(30 * time.Second)
	term := l.leader().status().Term
	l.isolate(away, false)
	l.until("the notice", func() bool {
		s, _ := l.leader().m.Roster().Tombstone(away.id())
		return away.m.removal.gone() != nil && s.Acked
	})
	l.run(5 * time.Second)
	if got := l.leader().status().Term; got != term {
		t.Errorf("term %d, was %d", got, term)
	}
}

// From two voters to one: the remaining one continues alone, also after a power failure.
func TestCoordinator_TwoBecomeOne(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2")
	l.run(time.Second)
	leader := l.leader()
	gone := l.other(leader)
	if c, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(gone.name, reconfig.RemoveOptions{})
	}).Change(); err != nil || !c.Settled {
		t.Fatalf("removal: %+v, %v", c, err)
	}
	again, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(gone.name, reconfig.RemoveOptions{})
	}).Change()
	if err != nil || !again.Settled || again.Index != 0 || again.Member.ID != gone.id() {
		t.Errorf("removed again: %+v, %v, want member %d and nothing written", again, err, gone.id())
	}
	gone.stop()
	leader.stop()
	leader.start()
	l.write()
}

// A member whose disk is gone comes back under a new id in the place of the old one: never fewer voters,
// and the old id is removed once raft has left the joint configuration.
func TestCoordinator_ReplacesALostDisk(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	lost := l.other(leader)
	old := lost.id()
	lost.wipe()
	lost.start()
	c := membership.Candidate{Name: lost.name, Incarnation: lost.dir.Member().Incarnation, GRPCAddr: lost.addr, HTTPAddr: lost.name + ":2", Capabilities: ident.Supported}
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginJoin(c) }).Admission(); !isType[*membership.NameTakenError](err) {
		t.Fatalf("at once: %v, want it refused: the old one may be alive", err)
	}
	l.run(l.policy.ReplaceGrace + 2*time.Second)
	a := l.join(lost, membership.Candidate{})
	if a.ID <= old || a.Role != membership.RoleLearner {
		t.Fatalf("admitted as %+v, was %s", a, old)
	}
	l.voters("n1", "n2", "n3")
	if r := l.leader().m.Roster(); !r.Removed(old) {
		t.Errorf("roster %+v still has member %s", r, old)
	}
	l.write()
}

// An operator replaces a member that is alive: the old process is notified once its vote no longer counts.
func TestCoordinator_ReplacesALiveMember(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	old := l.leader()
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginReplace(old.name, reconfig.ReplaceOptions{})
	}).Change(); !isType[*membership.UnsafeError](err) {
		t.Fatalf("a live member counts as lost: %v", err)
	}
	if c, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginReplace(old.name, reconfig.ReplaceOptions{Plan: overriding(membership.GateLost)})
	}).Change(); err != nil || len(c.Checks) != 2 || c.Checks[0].OK || !c.Checks[1].OK {
		t.Fatalf("overridden: %+v, %v", c, err)
	}
	fresh := l.machine(old.name)
	fresh.addr = old.name + "-again:1"
	l.join(fresh, membership.Candidate{})
	l.voters("n1", "n2", "n3")
	l.until("the old process to be notified", func() bool { return old.m.removal.gone() != nil })
	if now, _ := l.leader().m.Roster().Named(old.name); now.ID != fresh.id() || now.GRPCAddr != fresh.addr {
		t.Errorf("%s is %+v, want member %s at %s", old.name, now, fresh.id(), fresh.addr)
	}
}

// The power of all members fails in the joint state. Each state has the configuration in force, so raft continues
// from it; the roles in the roster would not be enough.
func TestCoordinator_PowerLostInTheJointState(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	lost := l.other(leader)
	lost.wipe()
	l.run(l.policy.ReplaceGrace + 2*time.Second)
	l.join(lost, membership.Candidate{})
	n := l.stopJoint(l.nodes...)
	want := n.status().Conf
	if _, err := n.currentStore().Flush(); err != nil {
		t.Fatal(err)
	}
	l.mail = nil
	for _, x := range l.nodes {
		x.stop()
	}
	n.start()
	if got := n.status().Conf; got.Equivalent(want) != nil {
		t.Errorf("opened with %v, was %v", got, want)
	}
	for _, x := range l.nodes {
		if x != n {
			x.start()
		}
	}
	l.voters("n1", "n2", "n3")
	l.write()
}

// The leader dies in the joint state and stays away. The next leader leaves that state and removes the old member:
// one change, whichever leader completes it.
func TestCoordinator_TheLeaderDiesInTheJointState(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	l.run(time.Second)
	lost := l.other(l.leader())
	old := lost.id()
	lost.wipe()
	l.run(l.policy.ReplaceGrace + 2*time.Second)
	l.join(lost, membership.Candidate{})
	leader := l.leader()
	l.stopJoint(leader)
	leader.stop()
	l.mail = nil
	l.until("the end of the replacement under another leader", func() bool {
		now := l.leader()
		m, ok := now.m.Changes().Membership()
		x, _ := now.m.Roster().Named(lost.name)
		return now != leader && ok && m.Settling == nil && x.ID == lost.id() && x.Role == membership.RoleVoter && now.m.Roster().Removed(old)
	})
	leader.start()
	l.voters("n1", "n2", "n3", "n4", "n5")
	l.write()
}

func (n *node) currentStore() interface{ Flush() (uint64, error) } { return n.m.sound().Store }

// A learner that was admitted but never started disturbs no other member, and is removed after its time.
func TestCoordinator_ALearnerThatNeverComesExpires(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	l.policy.LearnerTTL = 20 * time.Second
	l.nodes[0].stop()
	l.nodes[0].start()
	ghost := membership.Candidate{Name: "ghost", Incarnation: ident.Incarnation{1}, GRPCAddr: "ghost:1", HTTPAddr: "ghost:2", Capabilities: ident.Supported}
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginJoin(ghost) }).Admission(); err != nil {
		t.Fatal(err)
	}
	l.write()
	l.join(l.machine("n2"), membership.Candidate{})
	l.until("n2 votes and the ghost is gone", func() bool {
		r := l.leader().m.Roster()
		n2, _ := r.Named("n2")
		s, tombstone := r.TombstoneOf("ghost")
		return n2.Role == membership.RoleVoter && tombstone && s.Expired
	})
}

// watcher is a consumer of artifacts that lets time pass with every chunk.
type watcher struct {
	chunks int
	each   func()
}

func (*watcher) Header(peer.SnapshotHeader) error { return nil }

func (w *watcher) Chunk(peer.SnapshotChunk) error {
	w.chunks++
	w.each()
	return nil
}

// A learner whose first data takes longer to arrive than it may be silent does not count as one that never came. It
// has no stream yet: its request for the data is the only contact.
func TestCoordinator_ALearnerThatInstallsDoesNotExpire(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1")
	l.policy.LearnerTTL = 20 * time.Second
	l.nodes[0].stop()
	l.nodes[0].start()
	leader := l.leader()
	admit := func(name string) reconfig.Admission {
		a, err := l.do(func(m *Member) (*reconfig.Request, error) {
			return m.Changes().BeginJoin(membership.Candidate{Name: name, Incarnation: ident.Incarnation{name[0]}, GRPCAddr: name + ":1", HTTPAddr: name + ":2", Capabilities: ident.Supported})
		}).Admission()
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	slow, silent := admit("slow"), admit("never")
	w := &watcher{each: func() { l.run(15 * time.Second) }}
	hello := peer.Hello{
		Cluster: slow.Cluster, Member: slow.ID, Incarnation: ident.Incarnation{'s'}, Name: "slow", BootEpoch: 1,
		Capabilities: ident.Supported, GRPCAddr: "slow:1", HTTPAddr: "slow:2", RosterVersion: leader.m.Roster().Version,
	}
	if err := leader.m.handler.FetchSnapshot(t.Context(), peer.SnapshotRequest{Hello: hello, Always: true}, w); err != nil || w.chunks < 3 {
		t.Fatalf("%d chunks, %v", w.chunks, err)
	}
	l.run(15 * time.Second)
	r := l.leader().m.Roster()
	if x, ok := r.Member(slow.ID); !ok || x.Role != membership.RoleLearner || x.BootEpoch != 1 {
		t.Errorf("who installs is %+v", x)
	}
	if _, ok := r.Member(silent.ID); ok {
		t.Error("a learner that never connected is still a member")
	}
}

// A learner has its data, but is cut off before its first contact, and expires. When it is back, it is notified, and
// joins again automatically with a new id.
func TestCoordinator_AnExpiredLearnerJoinsAgain(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	l.policy.LearnerTTL = 20 * time.Second
	l.nodes[0].stop()
	l.nodes[0].start()
	late := l.machine("n2")
	was := l.join(late, membership.Candidate{}).ID
	l.nodes[0].m.contacts.Forget() // the leader had no contact with it
	l.isolate(late, true)
	l.until("it has expired", func() bool {
		s, tombstone := l.leader().m.Roster().TombstoneOf("n2")
		return tombstone && s.Expired
	})
	incarnation := late.dir.Member().Incarnation
	l.isolate(late, false)
	l.voters("n1", "n2")
	if id := late.dir.Member(); id.ID == was || id.Incarnation != incarnation || late.m.removal.gone() != nil {
		t.Errorf("it is member %s with incarnation %s now, was %s with %s", id.ID, id.Incarnation, was, incarnation)
	}
	l.write()
	late.stop()
	late.start()
	l.write()
}

// A member that starts at another address announces it, and the others connect there without a restart.
func TestCoordinator_AddressChange(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	leader := l.leader()
	term := leader.status().Term
	moved := l.other(leader)
	moved.stop()
	moved.addr = "elsewhere:1"
	moved.start()
	l.until("the new address in every roster", func() bool {
		for _, n := range l.nodes {
			if x, _ := n.m.Roster().Named(moved.name); x.GRPCAddr != moved.addr {
				return false
			}
		}
		return true
	})
	l.write()
	l.until("the log at the new address", func() bool { return moved.status().Commit == leader.status().Commit })
	if got := leader.status().Term; got != term {
		t.Errorf("term %d, was %d", got, term)
	}
}

// A member that was away while the whole membership changed accepts the new leader, which it does not know.
func TestCoordinator_AMemberThatIsBehindAcceptsANewLeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(time.Second)
	away := l.node("n3")
	if l.leader() == away {
		if _, err := l.do(func(m *Member) (*reconfig.Request, error) {
			return m.Changes().BeginRemove("n3", reconfig.RemoveOptions{})
		}).Change(); !isType[*command.NotLeaderError](err) {
			t.Fatal(err)
		}
		l.until("another leader", func() bool { return l.leader() != away })
	}
	away.stop()
	l.join(l.machine("n4"), membership.Candidate{})
	l.voters("n1", "n2", "n3", "n4")
	l.join(l.machine("n5"), membership.Candidate{})
	l.voters("n1", "n2", "n3", "n4", "n5")
	for _, name := range []string{"n1", "n2"} {
		l.node(name).stop()
	}
	away.start()
	l.leader()
	l.write()
}

// A learner whose state was not compared does not become a voter. Once it was compared, it does, even without any
// writes.
func TestCoordinator_PromotesWhoIsVerified(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	l.noDigests = true
	d := l.machine("n2")
	l.join(d, membership.Candidate{})
	l.run(10 * time.Second)
	m, ok := l.leader().m.Changes().Membership()
	if p := m.Pending[d.id()]; !ok || p.Reason != membership.PendingUnverified {
		t.Errorf("the state of n2 was never compared, and it waits for %+v", p)
	}
	l.noDigests = false
	l.voters("n1", "n2")
}

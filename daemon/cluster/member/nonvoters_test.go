package member

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/testenv"
)

// nonVoter starts a machine that joins as a non-voter, and waits until it has caught up.
func (l *lab) nonVoter(name string) *node {
	l.t.Helper()
	n := l.machine(name)
	if a := l.join(n, membership.Candidate{NonVoter: true}); a.Role != membership.RoleNonVoter {
		l.t.Fatalf("%s was admitted as a %s", name, a.Role)
	}
	l.level(n)
	return n
}

// level waits until n has applied a new write.
func (l *lab) level(n *node) {
	l.t.Helper()
	l.write()
	index := l.leader().applied()
	l.until(n.name+" has caught up", func() bool { return n.replica != nil && n.applied() >= index })
}

func (l *lab) demote(name string, o reconfig.DemoteOptions) (reconfig.Change, error) {
	l.t.Helper()
	return l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginDemote(name, o) }).Change()
}

func (l *lab) wantNonVoter(n *node) {
	l.t.Helper()
	leader := l.leader()
	if x, _ := leader.m.Roster().Named(n.name); x.Role != membership.RoleNonVoter || slices.Contains(leader.status().Conf.GetVoters(), uint64(x.ID)) {
		l.t.Fatalf("%s is a %s, and the configuration is %v", n.name, x.Role, leader.status().Conf)
	}
}

func TestNonVoter_KeepsItsRoleUntilItIsPromoted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	if l.leader().features().Has(ident.CapNonVoters) {
		t.Fatal("the capability is active before the first non-voter")
	}
	edge := l.nonVoter("edge")
	l.run(10 * time.Second)
	l.wantNonVoter(edge)
	if m, _ := l.leader().m.Changes().Membership(); len(m.Pending) > 0 || !edge.features().Has(ident.CapNonVoters) {
		t.Errorf("pending promotions: %v; capabilities: %s", m.Pending, edge.features())
	}

	edge.kill()
	edge.start()
	l.level(edge)
	l.wantNonVoter(edge)

	old := edge.id()
	edge.wipe()
	l.run(l.policy.ReplaceGrace + 2*time.Second)
	l.join(edge, membership.Candidate{}) // without the flag
	l.level(edge)
	l.run(10 * time.Second)
	l.wantNonVoter(edge)
	if !l.leader().m.Roster().Removed(old) {
		t.Errorf("the lost disk, member %s, is still in the roster", old)
	}

	if c, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginPromote("edge", reconfig.Plan{}) }).Change(); err != nil || !c.Settled {
		t.Fatalf("promotion: %+v, %v", c, err)
	}
	l.voters("edge", "n1", "n2", "n3")
}

// A declared non-voter needs no seed, and the voters create the cluster without it although it is declared first.
func TestNonVoter_Declared(t *testing.T) {
	t.Parallel()
	l := leaderlessLab(t, lifecycle.Retention{})
	edge, a, b := l.machine("edge"), l.machine("n1"), l.machine("n2")
	edge.nonVoter, edge.seeks, a.seeks, b.seeks = true, true, true, true
	l.nodes = []*node{edge, a, b}
	a.start()
	if _, err := a.m.Invite(api.SeedRequest{Seeds: []string{"n2:2"}, NonVoter: true}); err == nil {
		t.Error("a declared voter accepts an invitation as a non-voter")
	}
	b.start()
	l.voters("n1", "n2")
	edge.start()
	l.level(edge)
	l.run(10 * time.Second)
	l.wantNonVoter(edge)
}

// The leader still has recent contact with a non-voter that crashed a moment ago.
func TestNonVoter_IsNotPromotedAfterItsCrash(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	edge := l.nonVoter("edge")
	l.run(10 * time.Second)
	edge.kill()
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginPromote("edge", reconfig.Plan{}) }).Change(); !isType[*membership.UnsafeError](err) {
		t.Errorf("promotion: %v", err)
	}
	l.write()
}

// A voter forgets a lost leader when it campaigns. A non-voter that did not would refuse every recovery.
func TestNonVoter_ForgetsALostLeaderAndSurvivesARecovery(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	edge := l.nonVoter("edge")
	survivor := l.other(l.leader())
	l.level(survivor)
	for _, n := range l.nodes {
		if n != survivor && n != edge {
			l.isolate(n, true)
			n.stop()
		}
	}
	l.run(5 * time.Second)
	if s := edge.status(); s.Leader != 0 {
		t.Fatalf("the non-voter still names member %s as its leader", s.Leader)
	}
	if _, err := survivor.m.Recover(t.Context(), survivor.plan(edge)); err != nil {
		t.Fatal(err)
	}
	survivor.open()
	l.level(edge)
	l.run(10 * time.Second)
	l.wantNonVoter(edge)
}

// If all voters are lost, a non-voter has the last copy of the data.
func TestNonVoter_CanBeTheSurvivor(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	first, second := l.nonVoter("first"), l.nonVoter("second")
	l.level(first)
	l.node("n1").stop()
	l.run(5 * time.Second)
	if _, err := first.m.Recover(t.Context(), first.plan(second)); err != nil {
		t.Fatal(err)
	}
	first.open()
	l.level(second)
	l.wantNonVoter(second)
}

func TestNonVoter_LostOneHoldsNothingBack(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLabWith(t, lifecycle.Retention{LogBytes: 64 << 10, PinBytes: 128 << 10}, "n1", "n2", "n3")
	edge := l.nonVoter("edge")
	left := edge.applied()
	edge.stop()
	l.fill(60)
	l.until("the leader drops what the non-voter lacks", func() bool { return l.leader().status().First > left+1 })
	l.remove(l.other(l.leader()).name)
	edge.start()
	l.level(edge)
	if edge.installs() == 0 {
		t.Error("it has caught up without a snapshot")
	}
	l.run(10 * time.Second)
	l.wantNonVoter(edge)
}

// The only voter needs no other member to lead again, however many non-voters there are.
func TestNonVoter_IsNotWaitedForAtAStart(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	for _, n := range []*node{l.nonVoter("a"), l.nonVoter("b")} {
		n.stop()
	}
	only := l.node("n1")
	only.flush()
	only.stop()
	only.start()
	l.run(5 * labTick) // less than an election timeout
	if l.leading() != only {
		t.Error("it waits for an election timeout")
	}
}

func TestDemote_TheLeaderHandsOverAndTheLastVoterStays(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2")
	l.run(2 * time.Second)
	old := l.leader()
	if c, err := l.demote(old.name, reconfig.DemoteOptions{Plan: reconfig.Plan{DryRun: true}}); err != nil || len(c.Checks) == 0 || old.features().Has(ident.CapNonVoters) || l.leader() != old {
		t.Fatalf("dry run: %+v, %v; capabilities: %s", c, err, old.features())
	}
	if _, err := l.demote(old.name, reconfig.DemoteOptions{}); !isType[*command.NotLeaderError](err) || l.leader() == old {
		t.Fatalf("the leader demotes itself: %v", err)
	}
	if c, err := l.demote(old.name, reconfig.DemoteOptions{}); err != nil || !c.Settled || c.Index == 0 {
		t.Fatalf("demotion: %+v, %v", c, err)
	}
	if c, err := l.demote(old.name, reconfig.DemoteOptions{}); err != nil || !c.Settled || c.Index != 0 {
		t.Errorf("repeated: %+v, %v", c, err)
	}
	l.run(10 * time.Second)
	l.wantNonVoter(old)
	_, err := l.demote(l.leader().name, reconfig.DemoteOptions{Plan: overriding(membership.GateRest)})
	if e, ok := errors.AsType[*membership.UnsafeError](err); !ok || e.Failed.Code != membership.GateLast {
		t.Errorf("the demotion of the last voter: %v", err)
	}
	old.stop()
	l.write()
}

func TestDemote_CopiesOfShardsMove(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	edge := l.nonVoter("edge")
	holders := l.shard()
	if len(holders) != 2 || slices.Contains(holders, edge) {
		t.Fatalf("%d members hold the shard; the non-voter is one: %t", len(holders), slices.Contains(holders, edge))
	}
	demoted := holders[slices.IndexFunc(holders, func(n *node) bool { return n != l.leader() })]
	held := func() []ident.MemberID { return l.leader().m.Copies().Placement().Members(1) }
	if _, err := l.demote(demoted.name, reconfig.DemoteOptions{HoldShards: true}); err != nil {
		t.Fatal(err)
	}
	if l.run(10 * time.Second); !slices.Contains(held(), demoted.id()) {
		t.Fatalf("%v hold the shard, although member %s was asked to", held(), demoted.id())
	}
	if _, err := l.demote(demoted.name, reconfig.DemoteOptions{}); err != nil {
		t.Fatal(err)
	}
	l.until("the copy has moved", func() bool {
		if n := len(slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return !n.hasClips("old") })); n < 2 {
			t.Fatalf("the shard has %d copies", n)
		}
		return !slices.Contains(held(), demoted.id())
	})
	if slices.Contains(held(), edge.id()) {
		t.Errorf("%v hold the shard, although the non-voter %s was not asked to", held(), edge.id())
	}
}

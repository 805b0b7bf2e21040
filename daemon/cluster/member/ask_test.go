package member

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// crash ends a member that does not lead, while the leader still has recent contact with it. other is the
// third of three.
func (l *lab) crash() (leader, crashed, other *node) {
	l.t.Helper()
	leader = l.leader()
	l.until("contact with all", func() bool {
		return !slices.ContainsFunc(leader.status().Progress, func(p consensus.Progress) bool { return !p.Active })
	})
	crashed = l.other(leader)
	id := crashed.id()
	crashed.kill()
	if !slices.ContainsFunc(leader.status().Progress, func(p consensus.Progress) bool { return p.ID == id && p.Active }) {
		l.t.Fatalf("the leader has lost contact with %s already", crashed.name)
	}
	for _, n := range l.nodes {
		if n != leader && n != crashed {
			other = n
		}
	}
	return leader, crashed, other
}

// A removal is refused if it needs the vote of a member that crashed a moment ago.
func TestRemove_RightAfterACrash(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader, crashed, other := l.crash()
	_, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(other.name, reconfig.RemoveOptions{})
	}).Change()
	if e, ok := errors.AsType[*membership.UnsafeError](err); !ok || e.Failed.Code != membership.GateNew {
		t.Errorf("removal of the last voter that responds: %v, want it refused for %s", err, membership.GateNew)
	}
	if c, ok := membership.Failed(leader.m.Changes().Gates(other.name)); !ok || c.Code != membership.GateNew {
		t.Errorf("its checks say %+v, want that %s fails", c, membership.GateNew)
	}
	l.write()
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(crashed.name, reconfig.RemoveOptions{})
	}).Change(); err != nil {
		t.Errorf("removal of the member that crashed: %v", err)
	}
}

// A voter may not close its replica if that needs the acknowledgements of a member that crashed a moment ago.
func TestPermit_RightAfterACrash(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader, _, other := l.crash()
	if r, err := leader.m.handler.Permit(t.Context(), peer.PermitRequest{Hello: other.m.handler.SelfHello()}); err != nil || r.Granted {
		t.Errorf("%+v, %v, want a refusal", r, err)
	}
}

// The leader does not promote a learner that crashed a moment ago: the new voters would have no majority.
func TestPromotion_RightAfterACrash(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	leader, learner := l.leader(), l.machine("n2")
	l.noDigests = true
	l.join(learner, membership.Candidate{})
	l.run(5 * time.Second)
	l.noDigests, l.idle = false, true // from here on it may be promoted, and the leader does not look yet
	l.until("the comparison of its state", func() bool { return leader.m.unverified(learner.id()) == "" })
	l.crash()
	leader.drive.Duty()
	if m, ok := leader.m.Changes().Membership(); !ok || len(m.Pending) > 0 {
		t.Fatalf("the learner waits for %+v: nothing but its crash should keep it from being promoted", m.Pending)
	}
	l.write()
	if x, _ := leader.m.Roster().Member(learner.id()); x.Role != membership.RoleLearner {
		t.Errorf("it is a %s", x.Role)
	}
}

package member

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// Kubernetes restarts the next member when this one is ready. So a member that cannot reach the others after its restart is
// not; and one that was ready stays so without a leader, so that clients can read.
func TestStatus_ReadyOnceInContactWithALeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	n := l.other(l.leader())
	l.until("the member to be ready", func() bool { return n.m.Status().Ready })
	n.stop()
	l.isolate(n, true)
	n.start()
	l.run(5 * time.Second)
	if s := n.m.Status(); s.Ready {
		t.Error("a member that has reached no leader since its restart is ready")
	}
	l.isolate(n, false)
	l.until("contact with the leader to make it ready", func() bool { return n.m.Status().Ready })
	l.isolate(n, true)
	l.run(5 * time.Second)
	if s := n.m.Status(); !s.Ready {
		t.Errorf("a member that was ready is not after it lost its leader: %q", s.NotReady)
	}
}

// Kubernetes takes the next disk away when this member is ready. Until the new disk votes, that would cost the majority.
func TestStatus_ReadyOnceANewDiskVotes(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	n := l.other(leader)
	former := n.id()
	n.wipe()
	n.seeks = true
	n.start()
	l.until("the new disk to have its data", func() bool { return n.replica != nil })
	l.idle = true // no promotion
	l.run(5 * time.Second)
	if _, waits := leader.m.Roster().Member(former); !waits {
		t.Fatal("the former disk is no longer a voter")
	}
	if n.m.Status().Ready {
		t.Error("the member is ready while its former disk is a voter")
	}
	l.idle = false
	l.until("the member to be ready", func() bool { return n.m.Status().Ready })
	l.voters("n1", "n2", "n3")
}

// After a crash, the state lacks the writes that were not flushed. A few entries of a load can take seconds, in which reads would miss
// writes that this very member has acknowledged.
func TestNotReady_UntilTheOwnLogIsAppliedAgain(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name                string
		applied, leaderLast uint64
		full, wantReady     bool
	}{
		{name: "the log is being applied", applied: 2148, leaderLast: 2186},
		{name: "the log is applied, and writes go on", applied: 2185, leaderLast: 2300, wantReady: true},
		{name: "the leader has dropped the end of the log", applied: 2170, leaderLast: 2170, wantReady: true},
		{name: "a full disk may keep the log from being applied", applied: 2148, leaderLast: 2186, full: true, wantReady: true},
	} {
		s := Status{ID: 1, Phase: PhaseServing, Data: &lifecycle.Status{}, Roster: membership.Roster{Members: []membership.Member{{ID: 1, Name: "n1"}}}}
		s.Disk.Full = tc.full
		r := &s.Data.Replica
		r.Leader, r.LastAtOpen, r.Applied, r.LeaderLast = 1, 2185, tc.applied, tc.leaderLast

		if why := notReady(s); (len(why) == 0) != tc.wantReady {
			t.Errorf("%s: the reasons not to be ready are %q, want ready: %t", tc.name, why, tc.wantReady)
		}
	}
}

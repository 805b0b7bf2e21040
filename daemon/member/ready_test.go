package member

import (
	"testing"
	"time"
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

package member

import (
	"errors"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
)

func (n *node) features() ident.Capabilities {
	n.lab.t.Helper()
	view := n.replica.View()
	active, err := apply.Features(view)
	err = errors.Join(err, view.Close())
	if err != nil {
		n.lab.t.Fatal(err)
	}
	return active
}

// A member of a new cluster is not ready, and holds back writes, until the log uses the eager capabilities.
func TestActivation_PrecedesReadinessAndWrites(t *testing.T) {
	t.Parallel()
	l := leaderlessLab(t, lifecycle.Retention{}, "n1", "n2", "n3")
	l.idle = true
	leader := l.leader()
	l.run(20 * time.Second)
	for _, n := range l.nodes {
		if s := n.m.Status(); s.Ready {
			t.Errorf("%s is ready with the capabilities %q", n.name, n.features())
		}
	}
	if err := leader.m.AwaitCapabilities(t.Context(), 0); !errors.Is(err, errActivating) {
		t.Errorf("a write before the activation gets %v, want %v", err, errActivating)
	}
	if err := leader.m.AwaitBaseline(t.Context(), 0); !errors.Is(err, errActivating) {
		t.Errorf("a read before the activation gets %v, want %v", err, errActivating)
	}
	l.idle = false
	for _, n := range l.nodes {
		l.until(n.name+" to be ready", func() bool { return n.m.Status().Ready })
		err := errors.Join(n.m.AwaitCapabilities(t.Context(), 0), n.m.AwaitBaseline(t.Context(), 0))
		if err != nil || !n.features().Has(ident.Eager) {
			t.Errorf("%s is ready with the capabilities %q, and a write gets %v", n.name, n.features(), err)
		}
	}
}

// The genesis record has the capabilities of the founding members, so the activation does not need all of them.
func TestActivation_WithoutAFoundingMember(t *testing.T) {
	t.Parallel()
	l := &lab{t: t, now: time.UnixMilli(1_700_000_000_000), cut: map[[2]*node]bool{}, policy: membership.DefaultPolicy()}
	l.bear("n1", "n2", "n3")
	l.isolate(l.node("n3"), true)
	leader := l.leader()
	l.until("the leader to be ready", func() bool { return leader.m.Status().Ready })
	if third, _ := leader.m.Roster().Named("n3"); third.BootEpoch != 0 {
		t.Fatal("n3 has made a handshake")
	}
	if got := leader.features(); !got.Has(ident.Eager) {
		t.Errorf("the leader is ready with the capabilities %q, want %q", got, ident.Eager)
	}
}

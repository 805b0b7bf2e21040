package member

import (
	"errors"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/lifecycle"
	"github.com/tidaldb/tidal/daemon/membership"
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
	l.run(2 * foundersWait)
	for _, n := range l.nodes {
		if s := n.m.Status(); s.Ready {
			t.Errorf("%s is ready with the capabilities %q", n.name, n.features())
		}
	}
	if err := leader.m.AwaitCapabilities(t.Context(), 0); !errors.Is(err, errActivating) {
		t.Errorf("a write before the activation gets %v, want %v", err, errActivating)
	}
	l.idle = false
	for _, n := range l.nodes {
		l.until(n.name+" to be ready", func() bool { return n.m.Status().Ready })
		if err := n.m.AwaitCapabilities(t.Context(), 0); err != nil || !n.features().Has(ident.Eager) {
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

func TestAwaited(t *testing.T) {
	t.Parallel()
	current := membership.Member{Role: membership.RoleVoter, Capabilities: ident.Supported}
	voter := func(boot uint64, c ident.Capabilities) membership.Member {
		return membership.Member{Role: membership.RoleVoter, BootEpoch: boot, Capabilities: ident.CapBase | c}
	}
	for _, tc := range []struct {
		name         string
		other        membership.Member
		active, want ident.Capabilities
		waited       time.Duration
	}{
		{name: "all members support them", other: current, waited: time.Hour, want: ident.Eager},
		{name: "they are active", other: current, active: ident.Eager},
		{name: "a backup had some", other: current, active: ident.CapSearch, want: ident.Eager &^ ident.CapSearch},
		{name: "an older binary has not connected yet", other: voter(0, 0), want: ident.Eager},
		{name: "it stays away", other: voter(0, 0), waited: foundersWait},
		{name: "it has none of them", other: voter(1, 0)},
		{name: "it has one of them", other: voter(1, ident.CapSearch), want: ident.CapSearch},
		{name: "a learner has never connected", other: membership.Member{Role: membership.RoleLearner}, waited: time.Hour, want: ident.Eager},
	} {
		r := membership.Roster{Members: []membership.Member{current, tc.other}}
		if got := awaited(r, tc.active, tc.waited); got != tc.want {
			t.Errorf("%s: waits for %q, want %q", tc.name, got, tc.want)
		}
	}
}

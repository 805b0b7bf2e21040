package member

import (
	"slices"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Of voters that ask at one moment one may close its replica.
func TestPermits_OneOfThoseThatAskTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	leader := l.leader()
	l.until("all members acknowledge", func() bool {
		return !slices.ContainsFunc(leader.status().Progress, func(p consensus.Progress) bool { return !p.Active })
	})
	var askers []peer.Hello
	for _, n := range l.nodes {
		if n != leader {
			askers = append(askers, n.m.handler.SelfHello())
		}
	}
	for range 500 {
		granted := make([]bool, len(askers))
		begin := make(chan struct{})
		var asking sync.WaitGroup
		for i, h := range askers {
			asking.Go(func() {
				<-begin
				r, err := leader.m.handler.Permit(t.Context(), peer.PermitRequest{Hello: h})
				if err != nil {
					t.Error(err)
				}
				granted[i] = r.Granted
			})
		}
		close(begin)
		asking.Wait()
		var holders []ident.MemberID
		for i, ok := range granted {
			if ok {
				holders = append(holders, askers[i].Member)
			}
		}
		if len(holders) != 1 {
			t.Fatalf("members %v hold a permit at once, want one", holders)
		}
		leader.m.maintainer().Opened(holders[0])
	}
}

// A voter that was opened again is compared, even without any writes.
func TestCheckRound_ComparesAnOpenedReplica(t *testing.T) {
	l := newLab(t, "a", "b", "c")
	l.write()
	verified := func(n *node) func() bool {
		return func() bool {
			leader := l.leader()
			v, ok := leader.m.Verdict(n.id())
			return ok && v.State == integrity.Verified && v.Index == leader.status().Applied // nothing came after the check
		}
	}
	other := l.other(l.leader())
	l.until("all members are verified", verified(other))
	reopen := func(lifecycle.Opening, *wal.Log) error { return nil }
	if err := other.m.maintainer().Offline(t.Context(), reopen); err != nil { // as after an install
		t.Fatal(err)
	}
	other.open()
	l.until("it is no longer verified", func() bool { return !verified(other)() })
	l.until("it is compared again", verified(other))
}

package member

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// A joining member that dies while its first data arrives continues at its next start, without a seed.
func TestJoin_GoesOnWithoutASeed(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2")
	n := l.machine("n3")
	l.nodes = append(l.nodes, n)
	n.joins, n.seeks, n.seeds = true, true, []string{"n1:2"}
	var crashed *simfs.FS
	n.slow = func() {
		if crashed == nil {
			crashed = n.fs.Clone()
			l.isolate(n, true) // no member learns of what follows
		}
	}
	n.start()
	l.until("the first data arrives", func() bool { return crashed != nil })
	n.stop()
	l.isolate(n, false)
	n.fs, n.slow, n.seeds = crashed, nil, nil
	n.addr = "elsewhere:1" // which no member knows
	n.start()
	l.voters("n1", "n2", "n3")
}

// A joiner that dies right after the leader admitted it has no identity yet. It finds its cluster again without a seed,
// and is the member that was admitted.
func TestJoin_GoesOnBeforeItKnowsThatItWasAdmitted(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2")
	n := l.machine("n3")
	l.nodes = append(l.nodes, n)
	n.joins, n.seeks, n.seeds = true, true, []string{"n1:2"}
	n.start()
	l.until("it is admitted", func() bool { return len(l.leader().m.Roster().Members) == 3 })
	n.losePower()
	n.seeds = nil
	n.start()
	if id := n.id(); id != 0 {
		t.Fatalf("it knows that it is member %s", id)
	}
	l.voters("n1", "n2", "n3")
	if id := n.id(); id != 3 {
		t.Errorf("it is member %s, want 3", id)
	}
}

// If the only seed of a joining member is quarantined and cannot forward the request, the member asks those that the
// seed names.
func TestJoin_ByASeedInQuarantine(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	seed := l.other(l.leader())
	seed.m.maintainer().Quarantine(seed.m.sound(), lifecycle.CauseAmnesia, "what was found", nil)
	l.until("the seed is in quarantine", func() bool { _, err := seed.m.Replica(); return err != nil })
	n := l.machine("n4")
	l.nodes = append(l.nodes, n)
	n.joins, n.seeks, n.seeds = true, true, []string{seed.name + ":2"}
	n.start()
	l.until("it is admitted", func() bool { return n.id() == 4 })
}

// A learner that expires while it receives its first data is admitted again under another id, and its replica has that.
func TestNewMaintainer_FollowsTheID(t *testing.T) {
	t.Parallel()
	l := &lab{t: t}
	n := l.machine("n1")
	n.make()
	t.Cleanup(n.stop)
	admit := func(id ident.MemberID) {
		if err := n.dir.Admit(ident.ClusterID{7}, id, []byte("genesis")); err != nil {
			t.Fatal(err)
		}
	}
	admit(2)
	was := n.m.newMaintainer()
	if n.m.newMaintainer() != was {
		t.Error("another maintainer for the same id")
	}
	admit(7)
	if now := n.m.newMaintainer(); now == was || now.Self() != 7 {
		t.Errorf("the maintainer is that of member %s", now.Self())
	}
}

// The leader cannot send a snapshot, and the next member in turn is gone.
func TestJoin_PassesOverASourceThatIsGone(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	l.other(leader).stop()
	leader.noSnapshots = true
	n := l.machine("n4")
	l.nodes = append(l.nodes, n)
	n.joins, n.seeks, n.seeds = true, true, []string{leader.name + ":2"}
	n.start()
	l.until("the new member to have its data", func() bool { return n.replica != nil })
}

package member

import (
	"errors"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv"
)

// plan is a plan to continue from n. It gives up all members but those that are kept.
func (n *node) plan(keeps ...*node) recovery.Plan {
	n.lab.t.Helper()
	x, err := n.m.Extent()
	if err != nil {
		n.lab.t.Fatal(err)
	}
	p := recovery.Plan{
		Cluster: x.Identity.Cluster, Survivor: x.Identity.ID, Incarnation: x.Identity.Incarnation, Term: x.Term, Last: x.Last, Roster: x.Roster.Version,
		Was: x.Roster.History, History: ident.History{Epoch: x.Roster.History.Epoch + 1, Nonce: 7}, Above: x.Term, Quarantine: x.Cause(),
	}
	for _, m := range x.Roster.Members {
		if m.ID != p.Survivor {
			p.GivesUp = append(p.GivesUp, m.ID)
		}
	}
	for _, k := range keeps {
		p.GivesUp = without(p.GivesUp, k.id())
		p.Keeps, p.Above = append(p.Keeps, k.id()), max(p.Above, k.dir.Vote(0).Term)
	}
	return p
}

func without(ids []ident.MemberID, id ident.MemberID) (left []ident.MemberID) {
	for _, x := range ids {
		if x != id {
			left = append(left, x)
		}
	}
	return left
}

// A cluster continues from a member that is quarantined, whatever for, before and after a restart. Only a binary that
// cannot read the log cannot continue.
func TestRecover_FromAQuarantinedMember(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, c := range lifecycle.Causes() {
		for _, restarts := range []bool{false, true} {
			l := newLab(t, "n1", "n2", "n3")
			l.write()
			x := l.other(l.leader())
			l.until("the write is everywhere", func() bool { return x.applied() == l.leader().applied() })
			x.m.maintainer().Quarantine(x.m.sound(), c, "what was found", nil)
			for _, n := range l.nodes {
				if n != x {
					n.stop()
				}
			}
			if restarts {
				x.losePower()
				x.start()
			} else if l.run(labTick * 50); x.quarantined() == nil {
				t.Fatalf("%s ended", c)
			}
			if x.quarantined() == nil {
				continue // the start has verified the log, or the state
			}
			if c == lifecycle.CauseUpgradeRequired {
				if _, err := x.m.Extent(); !errors.As(err, new(*lifecycle.QuarantinedError)) {
					t.Errorf("%s: %v", c, err)
				}
				continue
			}
			p := x.plan()
			unaware := p
			unaware.Quarantine = ""
			if _, err := x.m.Recover(t.Context(), unaware); !errors.As(err, new(*recovery.StalePlanError)) {
				t.Errorf("%s: a plan that does not name the quarantine: %v", c, err)
			}
			got, err := x.m.Recover(t.Context(), p)
			if err != nil || got.Last != p.Last || x.quarantined() != nil {
				t.Fatalf("%s, restarted: %t: recovered %+v, %v, quarantine %+v", c, restarts, got, err, x.quarantined())
			}
			x.open()
			l.write()
			x.losePower()
			x.start()
			l.write()
			if r := x.m.Roster(); len(r.Members) != 1 || r.History != p.History {
				t.Errorf("%s: roster %+v", c, r)
			}
			if again, err := x.m.Recover(t.Context(), p); err != nil || !again.Already {
				t.Errorf("%s: the same plan again: %+v, %v", c, again, err)
			}
		}
	}
}

// The logs of all survivors have lost their ends. The cluster continues from one of them, and the other one follows it
// once it was joined again. What the state of the survivor has is kept, although its log ended before.
func TestRecover_AfterEveryLogLostItsEnd(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.write()
	x := l.other(l.leader())
	l.until("the write is everywhere", func() bool { return x.applied() == l.leader().applied() })
	x.flush()
	applied := x.applied()
	for _, n := range l.nodes {
		n.losePower()
	}
	x.loseEnd()
	x.start()
	if q := x.quarantined(); q == nil || q.Cause != lifecycle.CauseCommittedMissing {
		t.Fatalf("quarantine %+v", q)
	}
	p := x.plan()
	if p.Last.Index != applied {
		t.Errorf("the plan begins after entry %s, the state has %d", p.Last, applied)
	}
	if _, err := x.m.Recover(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	x.open()
	l.write()
	l.join(l.machine("n4"), membership.Candidate{})
	l.voters(x.name, "n4")
}

// Power fails at each change of the disk while a quarantined member is recovered: the quarantine is there still, and
// the same plan, or a new one, ends it; or the member is recovered.
func TestRecover_FromAQuarantinedMemberCrashesAnywhere(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.write()
	x := l.other(l.leader())
	l.until("the write is everywhere", func() bool { return x.applied() == l.leader().applied() })
	x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseAmnesia, "what was found", nil)
	for _, n := range l.nodes {
		n.stop()
	}
	disk := x.fs
	quarantined, recovered := 0, 0
	for cut := 1; recovered < 3; cut++ {
		x.fs = disk.Clone()
		x.start()
		p := x.plan()
		x.fs.CutPowerAt(cut)
		_, _ = x.m.Recover(t.Context(), p) // without power its answer says nothing
		x.losePower()
		x.start()
		if x.quarantined() == nil {
			recovered++
		} else {
			quarantined++
			if x.m.Participating() != nil {
				t.Fatalf("cut at %d: it takes part", cut)
			}
			got, err := x.m.Recover(t.Context(), p)
			if errors.As(err, new(*recovery.StalePlanError)) { // its term has risen
				got, err = x.m.Recover(t.Context(), x.plan())
			}
			if err != nil {
				t.Fatalf("cut at %d: the plan again: %v", cut, err)
			}
			if got.Unchanged {
				t.Errorf("cut at %d: the end of the quarantine is reported as no change: %+v", cut, got)
			}
			x.open()
		}
		l.write()
		if len(x.m.Roster().Members) != 1 {
			t.Fatalf("cut at %d: roster %+v", cut, x.m.Roster())
		}
		x.stop()
	}
	if quarantined == 0 {
		t.Error("no crash left the quarantine")
	}
}

// A leader finds that a voter has lost acknowledged entries. Then only that voter and one that is behind are left. The
// cluster continues from the quarantined one, and the other one accepts it, although it has a record of what was
// acknowledged.
func TestRecover_KeepsAMemberThatRemembers(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	leader := l.leader()
	x := l.other(leader)
	var behind *node
	for _, n := range l.nodes {
		if n != leader && n != x {
			behind = n
		}
	}
	l.write()
	l.run(5 * time.Second)
	l.isolate(behind, true)
	l.write()
	l.write()
	l.until("the writes are on the disk", func() bool { return x.applied() == leader.applied() })
	x.m.maintainer().Refused(leader.id(), &peer.Refusal{Reason: peer.ReasonAmnesia, Detail: "it has lost entries"})
	for _, n := range l.nodes {
		if n != x && n != behind {
			n.stop()
		}
	}
	l.isolate(behind, false)
	l.run(10 * time.Second)
	if _, err := x.m.Recover(t.Context(), x.plan(behind)); err != nil {
		t.Fatal(err)
	}
	x.open()
	l.voters(x.name, behind.name)
	l.write()
	l.until("both have the write", func() bool { return x.applied() == behind.applied() })
}

// A cluster of one member has no other one to get data from.
func TestRecover_TheOnlyMember(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	x := l.nodes[0]
	l.write()
	x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseCommittedMissing, "what was found", nil)
	x.losePower()
	x.start()
	if _, err := x.m.Recover(t.Context(), x.plan()); err != nil {
		t.Fatal(err)
	}
	x.open()
	l.write()
	if r := x.m.Roster(); r.History.Epoch != 1 || len(r.Members) != 1 || r.Members[0].Role != membership.RoleVoter {
		t.Errorf("roster %+v", r)
	}
}

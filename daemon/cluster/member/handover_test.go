package member

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
)

// beginner begins a change of the member of a name.
type beginner func(m *Member, name string) (*reconfig.Request, error)

func beginDemote(m *Member, name string) (*reconfig.Request, error) {
	return m.Changes().BeginDemote(name, reconfig.DemoteOptions{})
}

func beginRemove(m *Member, name string) (*reconfig.Request, error) {
	return m.Changes().BeginRemove(name, reconfig.RemoveOptions{})
}

// atOnce changes several members, and returns the errors by name. Like the router, it repeats a request on the new leader.
// The worst order is used: the request about the leader arrives first, and the others a step later.
func (l *lab) atOnce(begin beginner, names ...string) map[string]error {
	l.t.Helper()
	asking, ended := map[string]*reconfig.Request{}, map[string]error{}
	l.until("the end of all changes", func() bool {
		var due []string
		leader := l.leading()
		for _, name := range names {
			if x := asking[name]; x != nil && over(x) {
				delete(asking, name)
				if _, err := x.Change(); !isType[*command.NotLeaderError](err) {
					ended[name] = err
				}
			}
			if _, done := ended[name]; done || asking[name] != nil || leader == nil {
				continue
			}
			if name == leader.name {
				due = []string{name}
				break
			}
			due = append(due, name)
		}
		for _, name := range due {
			x, err := begin(leader.m, name)
			if err != nil {
				l.t.Fatal(err)
			}
			asking[name] = x
		}
		return len(ended) == len(names)
	})
	return ended
}

func TestHandOver_TwoChangesAtOnceDoNotBounceTheLeadership(t *testing.T) {
	t.Parallel()
	for verb, begin := range map[string]beginner{"demote": beginDemote, "remove": beginRemove} {
		t.Run(verb, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "n1", "n2", "n3")
			l.run(5 * time.Second)
			first := l.leader()
			term, second := first.status().Term, l.other(first) // It is the first choice for a successor.
			for name, err := range l.atOnce(begin, first.name, second.name) {
				if err != nil {
					t.Errorf("%s %s: %v", verb, name, err)
				}
			}
			if moves := l.leader().status().Term - term; moves > 2 {
				t.Errorf("the leadership has moved %d times", moves)
			}
		})
	}
}

func TestHandOver_AvoidsAMemberThatIsAboutToLoseItsVote(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(5 * time.Second)
	first := l.leader()
	second := l.other(first)
	for _, name := range []string{first.name, second.name} {
		if _, err := beginDemote(first.m, name); err != nil {
			t.Fatal(err)
		}
	}
	l.until("another leader", func() bool { return l.leading() != nil && l.leading() != first })
	if l.leader() == second {
		t.Errorf("%s leads, although its demotion was waiting", second.name)
	}
}

// A member that has voted in the election of the successor follows no leader for a moment, or already the new one.
func TestHandOver_NoMemberIsBlamedForIt(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.run(5 * time.Second)
	old := l.leader()
	x, err := beginDemote(old.m, old.name)
	if err != nil {
		t.Fatal(err)
	}
	old.drive.Duty() // The transfer is requested, and the replica has not seen that yet.
	for _, n := range l.nodes {
		if n != old {
			l.isolate(n, true)
		}
	}
	if old.drive.Duty(); over(x) {
		_, err := x.Change()
		t.Errorf("the request has ended during the transfer: %v", err)
	}
}

func TestChanges_ANewLeaderWaitsForItsMembers(t *testing.T) {
	t.Parallel()
	for verb, begin := range map[string]beginner{
		"remove": beginRemove,
		"demote": beginDemote,
		"dry run": func(m *Member, name string) (*reconfig.Request, error) {
			return m.Changes().BeginDemote(name, reconfig.DemoteOptions{Plan: reconfig.Plan{DryRun: true}})
		},
	} {
		t.Run(verb, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "n1", "n2", "n3", "n4", "n5")
			l.run(5 * time.Second)
			old, far := l.leader(), l.nodes[4]
			if far == old {
				far = l.nodes[3]
			}
			next := l.other(old)
			l.isolate(far, true)
			old.replica.Transfer(next.id(), api.Succession{})
			l.until("the new leader", func() bool { return l.leading() == next })
			x, err := begin(next.m, old.name)
			if err != nil {
				t.Fatal(err)
			}
			l.run(3 * labTick)
			l.isolate(far, false)
			for _, n := range l.nodes {
				n.dialAll()
			}
			l.until("the end of the request", func() bool { return over(x) })
			c, err := x.Change()
			for _, check := range c.Checks {
				if !check.OK {
					t.Errorf("%s: %s", check.Code, check.Detail)
				}
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

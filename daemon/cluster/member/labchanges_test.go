package member

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// write sends one signal to the leader.
func (l *lab) write() {
	l.t.Helper()
	l.take(command.Signal{Item: "a", Type: "view", Milli: 1000})
}

func (l *lab) take(records ...command.Record) {
	l.t.Helper()
	leader := l.leader()
	c, err := leader.driver.Write(command.EncodeWrite(command.Write{Records: records}), consensus.AckQuorum)
	if err != nil {
		l.t.Fatal(err)
	}
	l.until("a write", func() bool {
		_, done, err := c.Done()
		if err != nil {
			l.t.Fatal(err)
		}
		return done
	})
}

// fill sends n items of 8 KiB to the leader.
func (l *lab) fill(n int) {
	l.t.Helper()
	for i := range n {
		l.filled++
		text := strings.Repeat(string(rune('a'+i%26)), 8<<10)
		l.take(command.Item{ID: fmt.Sprintf("filler-%d", l.filled), Attrs: fmt.Appendf(nil, `{"text":%q}`, text)})
	}
}

// do begins a request on the leader and returns it with its outcome.
func (l *lab) do(begin func(*Member) (*reconfig.Request, error)) *reconfig.Request {
	l.t.Helper()
	v, err := begin(l.leader().m)
	if err != nil {
		l.t.Fatal(err)
	}
	l.until("the end of a request", func() bool { return over(v) })
	return v
}

// over reports whether the outcome of a request is known.
func over(v *reconfig.Request) bool {
	select {
	case <-v.Done():
		return true
	default:
		return false
	}
}

// join starts a process on an empty disk, as the member that the leader made it.
func (l *lab) join(n *node, c membership.Candidate) reconfig.Admission {
	l.t.Helper()
	if !slices.Contains(l.nodes, n) {
		l.nodes = append(l.nodes, n)
	}
	if n.dir == nil || n.m == nil {
		n.start()
	}
	c.Name, c.GRPCAddr, c.HTTPAddr, c.Capabilities = n.name, n.addr, n.name+":2", ident.Supported
	c.Incarnation = n.dir.Member().Incarnation
	a, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginJoin(c) }).Admission()
	if err != nil {
		l.t.Fatalf("join %s: %v", n.name, err)
	}
	l.admit(n, a)
	return a
}

// admit lets a machine take part as the member that it was admitted as, if it does not yet.
func (l *lab) admit(n *node, a reconfig.Admission) {
	l.t.Helper()
	n.admitted = &a
	l.until(n.name+" has joined", func() bool {
		if n.driver == nil {
			if serves, err := n.drive.Seek(); err != nil {
				l.t.Fatal(err)
			} else if serves {
				n.open()
			}
		}
		return n.driver != nil
	})
}

// voters waits until these are the voters, and no change is under way.
func (l *lab) voters(names ...string) {
	l.t.Helper()
	l.until(fmt.Sprintf("voters %v", names), func() bool {
		leader := l.leader()
		m, ok := leader.m.Changes().Membership()
		if !ok || m.Settling != nil {
			return false
		}
		var got []string
		for _, x := range leader.m.Roster().Members {
			if x.Role != membership.RoleVoter {
				return false
			}
			got = append(got, x.Name)
		}
		slices.Sort(got)
		return slices.Equal(got, names)
	})
}

// overriding returns the plan for a change in which the given checks may fail.
func overriding(checks ...string) reconfig.Plan { return reconfig.Plan{Override: checks} }

package member

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/membership"
)

// haveAt waits until every member has all of them at these addresses, and the log says so, too.
func (l *lab) haveAt(addrs map[string]string) {
	l.t.Helper()
	l.until("every address is known everywhere", func() bool {
		for _, n := range l.nodes {
			for _, r := range []membership.Roster{n.m.Roster(), n.m.AddressBook.mu.applied} {
				for name, addr := range addrs {
					if x, ok := r.Named(name); !ok || x.GRPCAddr != addr {
						return false
					}
				}
			}
		}
		return true
	})
}

// The topology files, which all members of a lab share, keep the first addresses throughout.
func TestLearn_MembersThatMove(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		to   map[string]string
	}{
		{"one moves", map[string]string{"n2": "elsewhere:1"}},
		{"two change places", map[string]string{"n2": "n3:1", "n3": "n2:1"}},
		{"all change places", map[string]string{"n1": "n2:1", "n2": "n3:1", "n3": "n1:1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "n1", "n2", "n3")
			l.write()
			l.run(2 * time.Second)
			for name := range c.to {
				l.node(name).stop()
			}
			for name, addr := range c.to {
				l.node(name).addr = addr
			}
			for name := range c.to {
				l.node(name).start()
			}
			l.haveAt(c.to)
			l.write()
			for _, n := range l.nodes {
				if g := n.m.maintainer().Current(); g == nil || g.Quarantine != nil {
					t.Errorf("%s is in quarantine: %+v", n.name, g)
				}
			}
		})
	}
}

// Each of the two has the other one at its own address. The third member cannot tell them, so the log could not either.
func TestLearn_TwoThatChangePlacesFindEachOther(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.write()
	l.run(2 * time.Second)
	n2, n3 := l.node("n2"), l.node("n3")
	for _, n := range l.nodes {
		n.stop()
	}
	n2.addr, n3.addr = n3.addr, n2.addr
	n2.start()
	n3.start()
	l.write()
}

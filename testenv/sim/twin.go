package sim

import (
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// Two processes run on copies of one disk. A member with connections to both refuses both, and both stop permanently:
// neither disk has everything that the two acknowledged. This works if a peer still has the stream of the first
// process when the second one connects, so the copy starts at a moment at which all peers have connections from the
// member.

// fencedLife is a process that a peer refuses from now on.
type fencedLife struct{ machine, life uint64 }

// liveCopy starts a process on a copy of the disk of a running member. The copy is ended later, and the member gets
// an empty disk if a peer had connections to both.
func (c *cluster) liveCopy(m *member, span time.Duration) bool {
	if !m.serving() || m.twin != nil || !c.mayDamage(m) {
		return false
	}
	c.withWitnesses(m, m.as, patience, func(map[uint64]bool) {
		if m.twin != nil || m.trouble != nil {
			return
		}
		t := newMember(c, m.id+100)
		t.name, t.addr, t.disk, t.twinOf, m.twin, t.as = m.name, m.addr, m.disk.Crash(simfs.Strict, 0), m, t, m.as
		t.file = m.file
		t.known, t.gen, t.joins, t.damaged, t.forgot = m.known, m.gen, true, true, map[uint64]bool{}
		t.known.inFlight = nil
		m.damaged, m.beyond = true, true // until it is certain that no peer had connections to both
		c.twins = append(c.twins, t)
		c.note(m.id, "copied", t.id)
		t.boot()
		c.after(span, m.endTwin)
		if !t.serving() {
			return
		}
		// It opens its streams first.
		for _, o := range c.members {
			if o != m && o.serving() && c.now >= o.pausedUntil && c.net.open(t.id, o.id) && t.process != nil {
				o.contend(sender{t, t.life, t.as})
			}
		}
		if t.look(); !t.serving() {
			c.sometimes("copy fenced")
			if m.look(); !m.serving() {
				c.sometimes("both copies fenced")
			}
		}
	})
	return true
}

// endTwin ends the copy. A member that was refused beside it stays closed until it gets an empty disk.
func (m *member) endTwin() {
	if m.twin == nil {
		return
	}
	t := m.twin
	t.stop()
	t.driver, t.replica = nil, nil
	m.twin = nil
	switch {
	case t.as != m.as: // it has got an empty disk
	case !m.doubled:
		m.damaged, m.beyond = false, false
	case !m.c.healed && !m.c.lastDeclared(m):
		m.newDisk(m.c.upTo(m.c.plan.election()))
	}
	m.doubled = false
}

// contend checks whether a process has the same identity as another one that m has a connection from, and then
// refuses both. It reports whether it refused from. A copy that connects after the other connection is closed cannot
// be detected.
func (m *member) contend(from sender) (refused bool) {
	c, other := m.c, from.m.twinOf
	if other == nil {
		other = from.m.twin
	}
	switch {
	case m.fenced[fencedLife{from.m.id, from.life}]:
		m.fence(from)
		return true
	case other == nil:
		return false
	case other.process != nil && m.greeted[other.id].life == other.life && c.now >= other.pausedUntil &&
		c.net.open(other.id, m.id) && c.net.open(m.id, other.id):
		m.fence(sender{other, other.life, other.as})
		m.fence(from)
		return true
	}
	return from.m.twinOf != nil
}

// fence makes m refuse a process as long as both run.
func (m *member) fence(of sender) {
	if m.fenced == nil {
		m.fenced = map[fencedLife]bool{}
	}
	m.fenced[fencedLife{of.m.id, of.life}] = true
	of.m.doubled = true
	m.refuse(of, &peer.Refusal{Reason: peer.ReasonDuplicate, Detail: "two processes say that they are member " + ident.MemberID(of.as).String()})
	of.m.look()
}

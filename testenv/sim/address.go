package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Members start at other addresses than before. Only their own topology file lists these addresses: the other members
// must use what a member announces, and in the end the log must contain it.

func (m *member) httpAddr() string { return strings.TrimSuffix(m.addr, ":1") + ":2" }

// topology is a topology file with the present addresses of these machines.
func topology(machines []*member) []membership.Declared {
	var all []membership.Declared
	for _, m := range machines {
		all = append(all, membership.Declared{Name: m.name, GRPCAddr: m.addr, HTTPAddr: m.httpAddr()})
	}
	return all
}

// instruct gives a machine with an empty disk what an operator gives it: the first members get a topology file, the
// others get seeds, for this start only.
func (m *member) instruct() {
	c := m.c
	if m.id <= uint64(c.plan.members) {
		m.file = topology(c.members[:c.plan.members])
		return
	}
	m.file, m.seeds = nil, nil // at some of these addresses there is no member, or a removed one
	for _, i := range c.rng.Perm(len(c.members)) {
		if c.members[i] != m {
			m.seeds = append(m.seeds, c.members[i].httpAddr())
		}
	}
}

// move ends a process. The next one has an address that was never used before.
func (c *cluster) move(m *member, span time.Duration) bool {
	if !c.mayMove(m) {
		return false
	}
	c.moves++
	c.restartAt(span, map[*member]string{m: fmt.Sprintf("%s-%d:1", m.name, c.moves)})
	return true
}

// swap restarts two members with each other's addresses.
func (c *cluster) swap(m *member, span time.Duration) bool {
	for _, i := range c.rng.Perm(len(c.members)) {
		if o := c.members[i]; o != m && c.mayMove(m) && c.mayMove(o) {
			c.restartAt(span, map[*member]string{m: o.addr, o: m.addr})
			return true
		}
	}
	return false
}

func (c *cluster) restartAt(span time.Duration, addrs map[*member]string) {
	for _, m := range c.members {
		if addr, moves := addrs[m]; moves {
			m.end(m.disk.Kill())
			m.addr = addr
			c.note(m.id, "moved", foldString(addr))
		}
	}
	for _, m := range c.members {
		if _, moves := addrs[m]; moves {
			m.file = topology(c.members)
			m.restartIn(span/2 + c.upTo(span))
		}
	}
}

// mayMove reports whether m may get another address. A machine that is still looking for the cluster has only the
// addresses that it started with, so no member moves meanwhile.
func (c *cluster) mayMove(m *member) bool {
	for _, o := range c.members {
		if !o.spare && !o.gone && len(o.known.identity.Groups) == 0 {
			return false
		}
	}
	return m.up() && !m.gone && !m.spare && m.twin == nil && c.oracle.bornAll()
}

// dial opens the streams to peers that m has no stream to. A process dials its peers whether or not it has anything to
// send.
func (m *member) dial() {
	for _, id := range slices.Sorted(maps.Keys(m.peers)) {
		to, as := m.c.listens(m, m.peers[id]), sender{m, m.life, m.as}
		switch {
		case !m.serving():
			return
		case to == nil || to == m || !to.serving() || !m.c.net.open(m.id, to.id) || m.c.now < to.pausedUntil:
		case to.as != id:
			to.misdialled(as, id)
		case !to.connected(m) && !to.contend(as):
			to.greet(as)
		}
	}
}

// listens returns the machine that a member dials for a peer: the one to which its stream is open or, without a stream,
// the one at either of the peer's addresses.
func (c *cluster) listens(from *member, p peer.Peer) *member {
	first, second := c.at(p.Addr), c.at(p.Also)
	for _, m := range []*member{first, second} {
		if m != nil && m.as == p.ID && m.connected(from) {
			return m
		}
	}
	if first == nil || second != nil && c.chance(0.5) {
		return second
	}
	return first
}

func (c *cluster) at(addr string) *member {
	for _, m := range c.members {
		if m.addr == addr {
			return m
		}
	}
	return nil
}

// misdialled handles a stream that was meant for another member: its address belongs to m now.
func (m *member) misdialled(from sender, want ident.MemberID) {
	m.c.sometimes("another member listens there")
	if m.contend(from) {
		return
	}
	reply, refusal := m.process.Handler().Hello(from.m.process.Handler().SelfHello())
	if refusal != nil {
		m.refuse(from, refusal)
		return
	}
	from.m.process.Handler().PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: want, Addr: m.addr}, Failure: peer.FailureWrongMember, Answered: &reply})
	from.m.after(0, from.m.reconcile)
}

// located reports whether the log has the present addresses of all these members, and whether each of them uses these.
func (c *cluster) located(core []*member) bool {
	for _, m := range core {
		if m.process == nil {
			return false
		}
		for _, r := range []membership.Roster{*c.oracle.newest().roster, m.process.Roster()} {
			for _, o := range core {
				if x, ok := r.Member(o.as); ok && (x.GRPCAddr != o.addr || x.HTTPAddr != o.httpAddr()) {
					return false
				}
			}
		}
	}
	return true
}

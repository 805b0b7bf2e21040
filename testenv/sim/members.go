package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	daemon "github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// Changes of the membership: machines that no file declares join, members are removed, and lost disks come back under
// another id.

const (
	// dutyEvery is the pace at which changes of the membership are looked at.
	dutyEvery = 200 * time.Millisecond

	// maxMembers bounds how far a cluster grows.
	maxMembers = 7

	// replacements is how often a leader replaces a name within an hour without a request
	replacements = 3
)

// requested is a change of the membership that was asked for.
type requested struct {
	what string
	at   *member // the leader that was asked, in that life
	life uint64
	v    *reconfig.Request

	removes ident.MemberID // from the voters, by a removal or a demotion
	allowed bool           // it passed its checks, and its record is on its way
}

// policy is what a leader decides about the membership by.
func (p *plan) policy() membership.Policy {
	policy := membership.DefaultPolicy()
	policy.PromoteLag, policy.Round, policy.ReplaceGrace = p.promoteLag, p.election(), 4*p.election()
	policy.RecopyAfter = p.recopyAfter
	return policy
}

// duty is a round of the process's changes of the membership.
func (m *member) duty() {
	m.after(m.c.around(dutyEvery), m.duty)
	m.reconcile()
}

func (m *member) reconcile() {
	m.drive.Duty()
	m.c.checkAllowed(m)
	if m.dark() || m.leave() {
		return
	}
	if m.serving() {
		m.look()
	}
	m.c.outcomes(m)
}

// leave handles a process that was notified of its removal, or has just ended. It reports whether the member has stopped taking part.
func (m *member) leave() bool {
	if !m.up() {
		return true
	}
	c := m.c
	if _, err := m.process.Replica(); !errors.Is(err, daemon.ErrRemoved) {
		return false
	}
	if m.gone {
		return true
	}
	m.gone = true
	c.note(m.id, "removed", uint64(m.as))
	c.sometimes("removed member stops")
	if !c.oracle.newest().roster.Removed(m.as) {
		c.violated("member %d stops as removed, and is %s of roster %d", m.id, m.as, c.oracle.newest().roster.Version)
	}
	if m.driver != nil {
		m.driver.Tick() // answers all requests
		c.clients.answers(m)
	}
	m.life++
	c.clients.vanished(m)
	m.driver, m.replica, m.failed, m.turning, m.reporting = nil, nil, nil, false, false
	c.after(c.around(10*c.plan.election()), m.retire)
	return true
}

// retire gives a machine an empty disk after its member was removed. It may join again.
func (m *member) retire() {
	if !m.gone || m.c.healed || m.c.lastDeclared(m) {
		return
	}
	m.end(simfs.New())
	m.c.mayForget(m)
	m.forget()
	m.spare, m.rejoin = true, true
}

// forget is for a disk that is empty now.
func (m *member) forget() {
	m.c.outboxes.lose(m)
	m.c.shards.lose(m)
	if m.as != 0 {
		m.lost = append(m.lost, m.as)
	}
	m.known, m.gen, m.as, m.gone = known{}, datadir.Generation{}, 0, false
	m.damaged, m.wiped, m.beyond, m.forgot, m.divergent = false, false, false, nil, false
	m.joins, m.expelled = true, ""
}

// joining reports whether a process runs that does not hold anything of the cluster yet.
func (m *member) joining() bool { return m.up() && !m.gone && len(m.dir.Member().Groups) == 0 }

// mayJoin reports whether the cluster will accept this machine, which has no member now, sooner or later.
func (m *member) mayJoin() bool {
	if !playsJoins {
		return false
	}
	r := m.c.oracle.newest().roster
	tombstone := 0
	for _, t := range r.Tombstones {
		if t.Name == m.name {
			tombstone++
		}
	}
	_, named := r.Named(m.name)
	return tombstone < replacements && (m.rejoin || named || tombstone == 0)
}

// reportSoon plans a report of this member's position to its peers.
func (m *member) reportSoon() {
	if m.process == nil || m.reporting {
		return
	}
	m.reporting = true
	m.after(m.c.upTo(m.c.plan.tick/10), m.report)
}

func (m *member) report() {
	m.reporting = false
	reports := m.process.Handler().Reports()
	for _, o := range m.c.members {
		if o != m && o.serving() && o.connected(m) && m.c.net.open(m.id, o.id) && m.c.now >= o.pausedUntil {
			o.process.Handler().Reported(m.as, reports)
			o.process.Handler().Durable(m.as, m.process.Handler().SelfHello().Groups)
		}
	}
}

// connected reports whether m has a stream from the present process of o.
func (m *member) connected(o *member) bool { return m.greeted[o.id].life == o.life }

// join starts a machine that no file declares, with the addresses of seeds.
func (c *cluster) join(*member, time.Duration) bool {
	if len(c.oracle.chosen) == 0 || len(c.oracle.newest().roster.Members) >= maxMembers {
		return false
	}
	for _, m := range c.members {
		if !m.spare {
			continue
		}
		m.spare, m.joins = false, true
		m.boot()
		return true
	}
	return false
}

// remove asks the leader to take a member out.
func (c *cluster) remove(m *member, _ time.Duration) bool {
	leader := c.leader()
	if leader == nil || m.as == 0 || m.gone || !c.mayLose(m, true) {
		return false
	}
	v, err := leader.process.Changes().BeginRemove(m.name, reconfig.RemoveOptions{Until: leader.wall().Add(20 * c.plan.election())})
	if err != nil {
		c.sometimes("removal refused")
		return true
	}
	c.note(leader.id, "asked to remove", uint64(m.as))
	c.changes = append(c.changes, &requested{what: "removal", at: leader, life: leader.life, v: v, removes: m.as})
	leader.reconcile()
	return true
}

// removeAfterCrash ends the process of a member and asks for the removal of another one at the same moment: the
// leader still has recent contact with the one that crashed.
func (c *cluster) removeAfterCrash(_ *member, span time.Duration) bool {
	leader := c.leader()
	var others []*member
	for _, i := range c.rng.Perm(len(c.members)) {
		if m := c.members[i]; m != leader && m.up() && m.as != 0 && !m.gone {
			others = append(others, m)
		}
	}
	if leader == nil || len(others) < 2 || !c.mayLose(others[1], true) {
		return false
	}
	return c.kill(others[0], span) && c.remove(others[1], span)
}

// checkAllowed judges the removals and demotions that the leader m has allowed in this very moment: of the voters that stay, a
// majority is there.
func (c *cluster) checkAllowed(m *member) {
	status, leads := m.process.Changes().Membership()
	for _, x := range c.changes {
		if x.removes == 0 || x.at != m || x.life != m.life {
			continue
		}
		was := x.allowed
		select {
		case <-x.v.Done():
			x.allowed = false
		default:
			x.allowed = leads && status.Waiting == 0
		}
		if was || !x.allowed {
			continue
		}
		voters := m.replica.Status().Conf.GetVoters()
		stay := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return ident.MemberID(id) == x.removes })
		if len(stay) == len(voters) {
			continue // a learner may always go
		}
		var there []ident.MemberID
		for _, id := range stay {
			o := c.byID(ident.MemberID(id))
			// The leader itself decides now, also if it is paused in this very moment.
			if o == m || o != nil && o.up() && c.now >= o.pausedUntil && c.net.open(m.id, o.id) && c.net.open(o.id, m.id) {
				there = append(there, o.as)
			}
		}
		c.sometimes(x.what + " allowed")
		if !majority(there, stay) {
			c.violated("member %d allows the %s of %s: of the voters %v that stay only %v are there", m.id, x.what, x.removes, stay, there)
		}
	}
}

// promote asks the leader to make a learner a voter.
func (c *cluster) promote(*member, time.Duration) bool {
	leader := c.leader()
	if leader == nil {
		return false
	}
	for _, x := range c.oracle.newest().roster.Members {
		if x.Role != membership.RoleLearner {
			continue
		}
		c.nonVoters.promoting(x.Name) // it may be demoted before the leader decides
		v, err := leader.process.Changes().BeginPromote(x.Name, reconfig.Plan{})
		if err != nil {
			return false
		}
		c.changes = append(c.changes, &requested{what: "promotion", at: leader, life: leader.life, v: v})
		leader.reconcile()
		return true
	}
	return false
}

// outcomes checks the results of the operations that were requested from m.
func (c *cluster) outcomes(m *member) {
	c.changes = slices.DeleteFunc(c.changes, func(x *requested) bool {
		if x.at.life != x.life {
			return true
		}
		if x.at != m {
			return false
		}
		select {
		case <-x.v.Done():
		default:
			return false
		}
		change, err := x.v.Change()
		c.note(m.id, "verb", change.Index, change.Roster.Version)
		c.came(x, change, err)
		return true
	})
}

// came checks the outcome of a change: a settled change must survive any power failure.
func (c *cluster) came(x *requested, change reconfig.Change, err error) {
	_, unsafe := errors.AsType[*membership.UnsafeError](err)
	_, busy := errors.AsType[*membership.ChangeInProgressError](err)
	switch {
	case unsafe:
		c.sometimes(x.what + " unsafe")
	case busy:
		c.sometimes(x.what + " waits for another change")
	case err != nil:
		c.sometimes(x.what + " not carried out")
	case change.Settled && change.Index > 0:
		c.sometimes(x.what + " settled")
		c.checkSettled(x, change)
	}
}

func (c *cluster) checkSettled(x *requested, change reconfig.Change) {
	var have []ident.MemberID
	for _, m := range c.members {
		if m.as != 0 && max(m.known.commit, m.flushed) >= change.Index {
			have = append(have, m.as)
		}
	}
	conf := c.oracle.at(x.at.applied.Index).conf
	if !majority(have, conf.GetVoters()) || !majority(have, conf.GetVotersOutgoing()) {
		c.violated("%s at %d is settled, but only %v of %v have it after a power failure", x.what, change.Index, have, conf)
	}
}

// mayLose reports whether every present or coming set of voters keeps a majority of sound machines without m, which
// is to be removed or damaged. A member that has applied less than others needs the majorities of its own older
// configuration until it receives a later one.
func (c *cluster) mayLose(m *member, removed bool) bool {
	now := c.oracle.newest()
	sets := [][]uint64{now.conf.GetVoters(), now.conf.GetVotersOutgoing()}
	for _, l := range slices.Concat(now.conf.GetLearners(), now.conf.GetLearnersNext()) { // its promotion may be under way
		sets = append(sets, slices.Concat(now.conf.GetVoters(), []uint64{l}))
	}
	for _, o := range c.members {
		if o != m && !o.damaged && !o.gone && c.belongs(o) && o.applied.Index >= c.oracle.first {
			known := c.oracle.at(o.applied.Index).conf
			sets = append(sets, known.GetVoters(), known.GetVotersOutgoing())
		}
	}
	for _, set := range sets {
		n, sound := len(set), 0
		if n == 0 {
			continue
		}
		if removed && slices.Contains(set, uint64(m.as)) {
			n--
		}
		for _, id := range set {
			if o := c.byID(ident.MemberID(id)); o != nil && !o.damaged && !o.emptied && !o.gone && o != m {
				sound++
			}
		}
		// A member that is being removed makes the majority smaller too, and may be one of the sound ones.
		if r := c.removing(); 2*(sound-r) <= n-r {
			return false
		}
	}
	return true
}

// removing counts the removals and demotions under way.
func (c *cluster) removing() (n int) {
	for _, x := range c.changes {
		if x.removes != 0 && x.at.life == x.life {
			n++
		}
	}
	return n
}

// awaits reports whether a request is under way whose description begins with what.
func (c *cluster) awaits(what string) bool {
	return slices.ContainsFunc(c.changes, func(x *requested) bool { return strings.HasPrefix(x.what, what) && x.at.life == x.life })
}

// SetPeers replaces the dial table.
func (p port) SetPeers(peers []peer.Peer) {
	p.m.peers = map[ident.MemberID]peer.Peer{}
	for _, x := range peers {
		p.m.peers[x.ID] = x
	}
}

// Report plans a report to the peers.
func (p port) Report() { p.m.reportSoon() }

// NotifyRemoval is taken at once or not at all.
func (p port) NotifyRemoval(_ context.Context, addr string, r peer.RemovalNotice) error {
	o, err := p.reach(addr)
	if err != nil {
		return err
	}
	if err := o.process.Handler().NotifyRemoval(r); err != nil {
		return err
	}
	p.m.c.note(o.id, "notified of its removal", uint64(r.Member))
	p.m.c.sometimes("removed member notified")
	o.after(0, o.reconcile)
	return nil
}

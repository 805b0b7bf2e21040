package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// These are states that differ from those of the other members, and that no check of a disk can detect: they have a
// row that was never written, with a digest that fits it, as a bug of apply could leave them. Only the comparison of
// states finds them.
//
// A copy of such a state, made before it is found, is just as wrong, and both together may outvote the correct ones.
// So the transfer of an artifact of it breaks off. Since another member with a damaged disk would need an artifact,
// no other disk is damaged meanwhile.

// foundWithin is how many rounds of its maintainer a wrong state may stay undetected while there is a leader and all
// members are reachable. The leader starts a check after five rounds, and the reports come with the next one.
const foundWithin = 20

// alterRow adds a row to the state of a member that was never written. Its process is restarted for that.
func (c *cluster) alterRow(m *member, span time.Duration) bool {
	if !m.serving() || m.bereft != nil || m.trouble != nil || !c.mayDamage(m) || !c.mayLose(m, false) {
		return false
	}
	for _, o := range c.members {
		if o.trouble != nil || o.bereft != nil || o.failed != nil || o.damaged && !o.wiped {
			return false
		}
	}
	m.end(m.disk.Kill())
	m.restartIn(c.upTo(span))
	if err := alter(m.disk, fmt.Sprintf("%s/groups/0/state-%06d", dataDir, m.gen.State)); err != nil {
		c.violated("alter a row of member %d: %w", m.id, err)
	}
	m.damaged, m.divergent, m.unnoticed = true, true, 0
	c.sometimes("row altered")
	return true
}

// alter puts a row into a state, and makes its digest fit.
func alter(disk *simfs.FS, dir string) (err error) {
	s, err := state.Open(state.Options{FS: disk, Dir: dir, Foreground: true, CacheBytes: 1 << 20})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	key, value := entity.AppendItemKey(nil, 1, "never written"), []byte("something")
	pos := s.Position()
	if pos.Digest.Version != 0 { // else it is made at the next opening
		var h state.Summer
		sums := slices.Clone(pos.Digest.Sums)
		n, _ := entity.SumOf(key)
		sums[n] = sums[n].Plus(h.Pair(key, value))
		pos.Digest.Sums = sums
	}
	b := s.NewBatch()
	b.Set(key, value)
	if err := errors.Join(b.Commit(pos), b.Close()); err != nil {
		return err
	}
	_, err = s.Flush()
	return err
}

// divergence reports whether there is a state that is not right, and that was not installed again.
func (c *cluster) divergence() bool {
	return slices.ContainsFunc(c.members, func(m *member) bool { return m.divergent })
}

// notice checks that a wrong state is detected in time, if it can be compared with others.
func (m *member) notice() {
	c := m.c
	if m.bereft == nil && m.serving() {
		if _, err := m.process.Replica(); err != nil {
			m.noticed(err)
			return
		}
	}
	if !m.divergent || m.bereft != nil {
		return
	}
	if m.unnoticed++; !c.compares(m) {
		m.unnoticed = 0
	}
	if m.unnoticed > foundWithin {
		c.violated("member %d has a state that differs from all others, and was not detected within %d rounds", m.id, foundWithin)
	}
}

// noticed handles a replica that was quarantined and continues to apply.
func (m *member) noticed(err error) {
	c := m.c
	q, ok := errors.AsType[*lifecycle.QuarantinedError](err)
	switch {
	case !ok || q.Quarantine.Cause != lifecycle.CauseDivergent:
		return
	case !m.divergent:
		c.violated("member %d is blamed for a state that is right: %w", m.id, err)
		return
	}
	c.note(m.id, "divergent")
	c.sometimes("divergent state found")
	m.bereft = err
	if c.chance(0.5) { // an operator restarts it
		m.after(c.upTo(c.plan.election()), func() {
			m.end(m.disk.Kill())
			m.restartIn(c.upTo(c.plan.election()))
		})
	}
}

// reseeding reports whether the process needs an artifact: it applies nothing until then, and the transfer from the
// only source may break off repeatedly.
func (m *member) reseeding() bool {
	s := m.process.Status().Data
	return s != nil && s.Reseed != nil
}

// compares reports whether nothing keeps the states of all members from being compared.
func (c *cluster) compares(m *member) bool {
	leader := c.leader()
	if leader == nil {
		return false
	}
	for _, x := range c.oracle.newest().roster.Members {
		o := c.byID(x.ID)
		if o == nil || !o.serving() || c.now < o.pausedUntil || c.now < o.hangUntil || o.bereft != nil || o.slowDisk > 1 ||
			o.role.Leader != leader.as || o.applied.Index+2*hashEvery < leader.applied.Index || o.reseeding() {
			return false
		}
		for _, p := range []*member{leader, m} {
			if p != o && !(c.net.open(p.id, o.id) && c.net.open(o.id, p.id)) {
				return false
			}
		}
	}
	return c.net.conditions == c.plan.network
}

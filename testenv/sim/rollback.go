package sim

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/wal"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// These disks go back to an earlier state than the member has acknowledged. That cannot be detected from the disk
// alone: the other members have stored the later position, and refuse the member. So the simulator does this only at
// a moment at which all others have just received and stored the member's position.

// patience is how many attempts the simulator makes to find such a moment.
const patience = 40

// oldCopy replaces the disk of a member, some time later, by a copy of its present content.
func (c *cluster) oldCopy(m *member, span time.Duration) bool {
	if !m.serving() || !c.mayDamage(m) {
		return false
	}
	disk, known, gen := m.disk.Crash(simfs.Strict, 0), m.known, m.gen
	known.inFlight = nil
	c.after(span, func() {
		c.withWitnesses(m, m.as, patience, func(witnesses map[uint64]bool) {
			now := m.known
			if now.term == known.term && now.vote != known.vote {
				return // only the candidate has received that vote
			}
			m.end(disk)
			m.known, m.gen = known, gen
			c.outboxes.lose(m)
			// If the disk only lacks the latest start of the process, the members that received that start refuse the
			// next one, and may accept the one after it.
			shorter := now.last != known.last
			if shorter || now.term != known.term || now.identity.BootEpoch != known.identity.BootEpoch {
				m.goBack(witnesses, now.term != known.term || shorter && now.last.Term == now.term)
			}
			c.note(m.id, "old copy put back", known.last.Index, now.last.Index)
			c.sometimes("old copy put back")
			m.restartIn(c.upTo(2 * c.plan.election()))
		})
	})
	return true
}

// loseEnd cuts off the newest frames in the log of a member that does not run. That looks like a write that a crash cut
// short, so the log opens without entries that the member acknowledged.
func (c *cluster) loseEnd(m *member, span time.Duration) bool {
	if !m.serving() || !c.mayDamage(m) {
		return false
	}
	c.after(span, func() {
		c.withWitnesses(m, m.as, patience, func(witnesses map[uint64]bool) {
			disk := m.disk.Crash(simfs.Strict, 0)
			dir := fmt.Sprintf("%s/groups/0/log-%06d", dataDir, m.gen.Log)
			var frames []wal.FrameInfo // of the last segment
			if _, err := wal.Scan(disk, dir, 0, func(f wal.FrameInfo) error {
				if len(frames) > 0 && frames[0].Segment != f.Segment {
					frames = nil
				}
				frames = append(frames, f)
				return nil
			}); err != nil || len(frames) == 0 || len(frames[len(frames)-1].Entries) == 0 {
				return
			}
			lost := frames[len(frames)-1-c.rng.IntN(min(len(frames), 8)):]
			if disk.Truncate(dir+"/"+lost[0].Segment, lost[0].Offset+c.rng.Int64N(lost[0].Bytes)) != nil {
				return
			}
			reported := m.known.last.Term == m.known.term
			m.end(disk)
			m.known.last, m.known.term, m.known.commit = ident.EntryID{}, 0, 0
			m.goBack(witnesses, reported)
			c.note(m.id, "log loses its end", uint64(len(lost)))
			c.sometimes("log loses its end")
			m.restartIn(c.upTo(2 * c.plan.election()))
		})
	})
	return true
}

// goBack records that the disk of m has less than it acknowledged. reported: all witnesses have received the lost
// position, and not only the leader, as with entries of an earlier term. The process is restarted several times,
// which must not end the refusal, and gets an empty disk some time later.
func (m *member) goBack(witnesses map[uint64]bool, reported bool) {
	c := m.c
	if !reported {
		witnesses = map[uint64]bool{}
	}
	m.damaged, m.beyond, m.forgot = true, true, witnesses
	c.outboxes.lose(m)
	for n := range 3 {
		c.after(c.around(time.Duration(2+2*n)*c.plan.election()), func() {
			if m.forgot != nil && m.up() {
				m.end(m.disk.Kill())
				m.restartIn(c.upTo(c.plan.election() / 2))
			}
		})
	}
	c.after(c.around(8*c.plan.election()), func() {
		if m.forgot != nil && !c.healed && !c.lastDeclared(m) {
			m.newDisk(c.upTo(c.plan.election()))
		}
	})
}

// mayForget records that the disk of a witness fails: what it stored about other members may be unreadable.
func (c *cluster) mayForget(witness *member) {
	for _, m := range c.members {
		delete(m.forgot, witness.id)
	}
}

// withWitnesses waits for a moment at which all other members have connections from m, makes them store its position,
// and calls do with them. It gives up if m is no longer member as.
func (c *cluster) withWitnesses(m *member, as ident.MemberID, tries int, do func(map[uint64]bool)) {
	switch {
	case c.healed || m.as != as || as == 0 || tries == 0 || !c.mayDamage(m):
		return
	case m.serving() && m.trouble == nil && c.now >= m.pausedUntil && m.replica.Status().Durable == m.known.last.Index:
		// The process has acknowledged nothing beyond what was reported to it as durable.
		if witnesses := c.witnesses(m); witnesses != nil && m.serving() && !c.healed && c.err == nil {
			do(witnesses)
			return
		}
	}
	c.after(c.around(c.plan.election()/2), func() { c.withWitnesses(m, as, tries-1, do) })
}

// witnesses makes all other members of the cluster store the position of m, and returns them; nil: one of them could
// not.
func (c *cluster) witnesses(m *member) map[uint64]bool {
	all := map[uint64]bool{}
	var others []*member
	for _, x := range c.oracle.newest().roster.Members {
		if x.ID == m.as {
			continue
		}
		o := c.byID(x.ID)
		if o == nil || !o.serving() || o.trouble != nil || o.damaged || c.now < o.pausedUntil || c.now < o.hangUntil ||
			!c.net.open(m.id, o.id) || !c.net.open(o.id, m.id) || !o.connected(m) {
			return nil
		}
		others = append(others, o)
	}
	for _, o := range others {
		life := o.life
		o.process.Handler().Durable(m.as, m.process.Handler().SelfHello().Groups)
		if o.round(); o.life != life || !o.serving() || !m.serving() { // what o says may end m
			return nil
		}
		all[o.id] = true
	}
	return all
}

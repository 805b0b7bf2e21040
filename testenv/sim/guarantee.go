package sim

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// guarantee is the oracle for shard durability. A shard must survive the loss of any copies-1 disks, so every
// committed entry must be on at least copies disks, either in a log or applied to a shard replica. The disks
// of offline members count.
//
// Fault injection spends this budget without inspecting the disks. A lost disk or replica counts against it
// until its member reports ready, as it would for a scheduler, or until the cluster has replaced it
// elsewhere.
type guarantee struct {
	// level is the replication factor that the cluster has achieved. It drops as soon as the cluster shrinks,
	// and rises once enough replicas have stored the entry at grownAt.
	level   int
	grownAt uint64
	// lost holds the unrepaired losses, by machine.
	lost map[uint64]loss
}

// loss is what a machine has lost.
type loss string

const (
	lostCopy loss = "a copy"
	lostDisk loss = "its disk"
)

// named reports whether member id is still in the roster or the placement.
func (s *shards) named(id ident.MemberID) bool {
	_, member := s.c.oracle.newest().roster.Member(id)
	return member || len(s.placement.HeldBy(id)) > 0
}

// losses counts the machines other than except whose disks lack something that the cluster relied on.
func (s *shards) losses(except *member) (n int) {
	for _, m := range s.c.members {
		if _, lost := s.lost[m.id]; m != except && (lost || m.damaged && s.named(m.as)) {
			n++
		}
	}
	return n
}

// mayLose reports whether m's disk can be lost without exceeding the failure budget.
func (s *shards) mayLose(m *member) bool {
	return s.placement.Version == 0 || s.losses(m)+1 < s.level
}

// lose records that m's disk was wiped.
func (s *shards) lose(m *member) {
	delete(s.disks, m.id)
	if m.as != 0 && !m.gone && s.c.opts.Shards {
		s.lost[m.id] = lostDisk
	}
}

// repairs clears m's loss once it reports ready.
func (s *shards) repairs(m *member) {
	if _, lost := s.lost[m.id]; lost && !m.damaged && m.process.Status().Ready {
		delete(s.lost, m.id)
	}
}

// check checks the guarantee. It is called after every event.
func (s *shards) check() {
	if s.placement.Version == 0 {
		return
	}
	for _, m := range s.c.members {
		if s.lost[m.id] == lostDisk && !slices.ContainsFunc(m.lost, s.named) {
			delete(s.lost, m.id)
			s.c.sometimes("lost disk replaced")
		}
	}
	var sound []*sharded
	for _, m := range s.c.members {
		if m.damaged || !s.c.belongs(m) && !s.leaves(m) {
			continue
		}
		d := s.diskOf(m)
		d.last = m.known.last.Index
		if m.serving() {
			d.first = m.replica.FirstIndex()
		}
		sound = append(sound, d)
	}
	s.adjustLevel(sound)
	need, newest := max(s.level-s.losses(nil), 1), s.c.oracle.newest().id.Index
	for i, x := range s.placement.Shards {
		has := func(index uint64) (disks int) {
			for _, d := range sound {
				if index <= d.copies[i+1] || d.first <= index && index <= d.last {
					disks++
				}
			}
			return disks
		}
		// The number of disks that hold an entry can only drop just after the shard's first entry, the end of
		// a replica or the end of a log, so check only those points.
		s.ends = append(s.ends[:0], x.First.Index)
		for _, d := range sound {
			s.ends = append(s.ends, d.copies[i+1], d.last)
		}
		for _, end := range s.ends {
			if end >= x.First.Index && end < newest && has(end+1) < need {
				s.c.violated("shard %d: entry %d is on %d disks, want %d (%d copies, lost: %v);%s", i+1, end+1, has(end+1), need, s.level, s.lost, s.describe())
				return
			}
		}
	}
}

// leaves reports whether m's member has been removed but its disk still counts, because it holds committed
// entries that a majority of the remaining voters has not stored yet.
func (s *shards) leaves(m *member) bool {
	c := s.c
	if m.as == 0 || !c.oracle.newest().roster.Removed(m.as) {
		return false
	}
	var stored []ident.MemberID
	for _, o := range c.members {
		if o.known.last.Index >= min(m.known.last.Index, c.oracle.newest().id.Index) {
			stored = append(stored, o.as)
		}
	}
	return !majority(stored, c.oracle.newest().conf.GetVoters())
}

// adjustLevel tracks the cluster's target replication factor.
func (s *shards) adjustLevel(sound []*sharded) {
	now := s.c.oracle.newest()
	wanted := shard.Wanted(0, len(now.conf.GetVoters()))
	for _, x := range s.placement.Shards {
		wanted = min(wanted, len(x.Members)) // a member that is about to be removed is not counted any longer
	}
	if s.level == 0 || wanted <= s.level {
		s.level, s.grownAt = wanted, 0
		return
	}
	if s.grownAt == 0 {
		s.grownAt = now.id.Index
	}
	for i := range s.placement.Shards {
		if len(slices.DeleteFunc(slices.Clone(sound), func(d *sharded) bool { return d.copies[i+1] <= s.grownAt })) < wanted {
			return
		}
	}
	s.level, s.grownAt = wanted, 0
}

// describe summarizes each disk's contents for a failure message.
func (s *shards) describe() (text string) {
	for _, m := range s.c.members {
		if d := s.disks[m.id]; d != nil {
			text += fmt.Sprintf(" machine %d as %s: entries %d to %d, copies %v;", m.id, m.as, d.first, d.last, d.copies[1:1+len(s.refs)])
		}
	}
	return text + fmt.Sprintf(" placement %v", s.placement)
}

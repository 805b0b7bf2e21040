package membership

import (
	"cmp"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Record is a log entry to append: either the roster that follows the one it was built from, or the activation of
// features.
type Record struct {
	Roster Roster
	// Features are the features that the log may use after this entry. The roster is then empty.
	Features ident.Capabilities
	// Placement is the record of the next placement of shards. The roster is then empty. nil: no change.
	Placement []byte
	// Conf is raft's configuration change that carries the roster; the caller fills in its context. nil: no role
	// changes.
	Conf *pb.ConfChangeV2
	// Prepares is set if the record only makes the requested change possible. The request is decided again after it.
	Prepares bool
	// Does names the purpose of the record in a word or two.
	Does string
}

// Empty reports whether there is nothing to append.
func (r Record) Empty() bool { return r.Roster.Version == 0 && r.Features == 0 && r.Placement == nil }

// next returns a copy of r to change, with the next version.
func (r Roster) next() Roster {
	r.Version++
	r.Members = slices.Clone(r.Members)
	r.Tombstones = slices.Clone(r.Tombstones)
	return r
}

// add gives m the next id. REQUIRES: r comes from next.
func (r *Roster) add(m Member) Member {
	m.ID = ident.MemberID(r.NextID)
	r.NextID = max(r.NextID, uint64(m.ID)+1)
	r.Members = append(r.Members, m)
	return m
}

// set replaces the member of the same id. REQUIRES: r comes from next.
func (r *Roster) set(m Member) {
	i, ok := r.findMember(m.ID)
	if ok {
		r.Members[i] = m
	}
}

// remove takes a member out and leaves its tombstone, if it is there. REQUIRES: r has slices of its own, as after next.
func (r *Roster) remove(id ident.MemberID, t Tombstone) {
	i, ok := r.findMember(id)
	if !ok {
		return
	}
	t.ID, t.Incarnation, t.Name = id, r.Members[i].Incarnation, r.Members[i].Name
	r.Members = slices.Delete(r.Members, i, i+1)
	r.Drains = r.drainsWithout(id)
	at, _ := slices.BinarySearchFunc(r.Tombstones, id, func(x Tombstone, id ident.MemberID) int { return cmp.Compare(x.ID, id) })
	r.Tombstones = slices.Insert(r.Tombstones, at, t)
	r.forget()
}

// forget drops the oldest acknowledged tombstones beyond keepTombstones. REQUIRES: r comes from next.
func (r *Roster) forget() {
	acked := 0
	for _, t := range r.Tombstones {
		if t.Acked {
			acked++
		}
	}
	r.Tombstones = slices.DeleteFunc(r.Tombstones, func(t Tombstone) bool {
		if !t.Acked || acked <= keepTombstones {
			return false
		}
		acked--
		return true
	})
}

// InConf reports whether conf names id anywhere: while it does, the member is not removed.
func InConf(conf *pb.ConfState, id ident.MemberID) bool {
	for _, set := range [][]uint64{conf.GetVoters(), conf.GetVotersOutgoing(), conf.GetLearners(), conf.GetLearnersNext()} {
		if slices.Contains(set, uint64(id)) {
			return true
		}
	}
	return false
}

// Joint reports whether conf is a joint configuration: it has two sets of voters.
func Joint(conf *pb.ConfState) bool { return len(conf.GetVotersOutgoing()) > 0 }

// change returns a configuration change for raft. A single step takes effect at once. Several steps make a joint
// change, which raft leaves automatically.
func change(steps ...*pb.ConfChangeSingle) *pb.ConfChangeV2 {
	return &pb.ConfChangeV2{Changes: steps}
}

func step(typ pb.ConfChangeType, id ident.MemberID) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: typ.Enum(), NodeId: new(uint64(id))}
}

// without removes members from the roster and from raft's configuration. A voter removed by a joint change keeps
// voting until raft leaves the joint configuration. Until then its role is RoleLeaving; removeLeaving removes it
// afterwards.
//
// It must not get a tombstone earlier: in a joint configuration every commit needs a majority of the old voters too,
// and a member that was notified of its removal no longer votes.
func (v View) without(next *Roster, also []*pb.ConfChangeSingle, ids ...ident.MemberID) *pb.ConfChangeV2 {
	steps := slices.Clone(also)
	for _, id := range ids {
		steps = append(steps, step(pb.ConfChangeRemoveNode, id))
	}
	joint := len(steps) > 1
	for _, id := range ids {
		m, _ := next.Member(id)
		if joint && slices.Contains(v.Conf.GetVoters(), uint64(id)) {
			m.Role = RoleLeaving
			next.set(m)
			continue
		}
		next.remove(id, Tombstone{RemovedAt: v.Now.UnixMilli()})
	}
	return change(steps...)
}

package replica

import (
	"fmt"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/space"
)

// A follower whose disk is full reports that with each acknowledgement, in fields that Raft does not read in a response: Entries
// has one entry for writes and, if deletions are refused too, a second one. Index is the free space and Term the needed space, in
// bytes. A member that has room sends no report. Neither does a member of an earlier release, which also ignores them.

func acknowledges(m *pb.Message) bool {
	return m.GetType() == pb.MsgAppResp || m.GetType() == pb.MsgHeartbeatResp
}

// reportRoom adds the report of room to m, if it is an acknowledgement.
func reportRoom(m *pb.Message, room *space.Room) {
	for _, e := range []*space.FullError{room.Full, room.Spent} {
		if e != nil && acknowledges(m) {
			m.Entries = append(m.Entries, &pb.Entry{Index: &e.FreeBytes, Term: &e.NeedBytes})
		}
	}
}

// noteRoom records the room of the sender of m, if it is an acknowledgement.
func (l *loop) noteRoom(m *pb.Message) {
	from, report := ident.MemberID(m.GetFrom()), m.GetEntries()
	if !acknowledges(m) || len(report) == 0 && l.rooms[from].Full == nil {
		return
	}
	rooms := map[ident.MemberID]space.Room{} // The old map is shared with a Status.
	maps.Copy(rooms, l.rooms)
	delete(rooms, from)
	var refusals [2]*space.FullError
	for i, e := range report[:min(len(report), len(refusals))] {
		refusals[i] = &space.FullError{FreeBytes: e.GetIndex(), NeedBytes: e.GetTerm(), Deletion: i > 0}
		rooms[from] = space.Room{Full: refusals[0], Spent: refusals[1]}
	}
	l.rooms = rooms
}

// full returns why the leader does not admit a write that only deletes or not, or nil. Its own disk must have room, and so must
// those of a majority of the voters. If no voter lacks room, a missing majority is left to Raft.
func (x *shared) full(deletes bool) error {
	if own := x.room.Load().Refuses(deletes); own != nil {
		return own
	}
	s := x.status.Load()
	if len(s.Rooms) == 0 || membership.QuorumOf(s.Conf, func(id ident.MemberID) bool {
		return id == x.opts.Self || s.ProgressOf(id).Follows() && s.Rooms[id].Refuses(deletes) == nil
	}).Reached() {
		return nil
	}
	return s.refusal(deletes, x.opts.Name, func(p consensus.Progress) bool { return !p.Learner })
}

// ShardRefusal returns a *space.FullError if more of the holders of a shard are full than can store a write, or nil. The others
// count as absent, for which the logs keep the entries. REQUIRES: this replica leads and has room.
func (s *Status) ShardRefusal(holders []ident.MemberID, name func(ident.MemberID) string) error {
	spare := 0
	for _, id := range holders {
		if p := s.ProgressOf(id); id == s.Leader || p.TakesWrites() {
			spare++
		} else if p.Full {
			spare--
		}
	}
	if spare >= 0 {
		return nil
	}
	return s.refusal(false, name, func(p consensus.Progress) bool { return slices.Contains(holders, p.ID) })
}

// refusal returns a *space.FullError that names the needed members that respond and have no room for a write; nil: there are none.
func (s *Status) refusal(deletes bool, name func(ident.MemberID) string, needed func(consensus.Progress) bool) (err error) {
	var all []string
	for _, p := range s.Progress {
		if e := s.Rooms[p.ID].Refuses(deletes); e != nil && p.Full && needed(p) {
			all = append(all, fmt.Sprintf("%s has %d bytes free and needs %d", name(p.ID), e.FreeBytes, e.NeedBytes))
			err = &space.FullError{FreeBytes: e.FreeBytes, NeedBytes: e.NeedBytes, Deletion: deletes, Members: all}
		}
	}
	return err
}

// AppliedBytes returns the size of the payloads that were applied since the replica was opened. A View shows at least those.
func (r *Replica) AppliedBytes() uint64 { return r.appliedBytes.Load() }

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

// roomForEntries returns the room of this replica as a follower. Beyond Options.MaxEntryBytes it has none, and no amount of free space
// would change that.
func (l *loop) roomForEntries() *space.Room {
	if limit := l.opts.MaxEntryBytes; limit > 0 && l.entryBytes >= limit {
		return &space.Room{Full: &space.FullError{}, Spent: &space.FullError{Deletion: true}}
	}
	return l.room.Load()
}

// accepts reports whether there is room for the entries of a message, and counts them.
func (l *loop) accepts(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp || len(m.GetEntries()) == 0 {
		return true
	}
	if l.roomForEntries().Spent != nil {
		return false
	}

	// The message that passes the limit is dropped too, because a single one can be large.
	for _, e := range m.GetEntries() {
		l.entryBytes += int64(len(e.GetData()))
	}
	return l.roomForEntries().Spent == nil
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

// LacksRoom reports whether this replica, as the leader, refuses the writes of clients because disks are full.
func (r *Replica) LacksRoom() bool { return r.full(false) != nil }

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
			all = append(all, lackOfRoom(name(p.ID), e))
			err = &space.FullError{FreeBytes: e.FreeBytes, NeedBytes: e.NeedBytes, Deletion: deletes, Members: all}
		}
	}
	return err
}

// lackOfRoom describes the report of a member without room.
func lackOfRoom(name string, e *space.FullError) string {
	if e.NeedBytes == 0 { // see roomForEntries
		return name + " keeps its free space for a snapshot"
	}
	return fmt.Sprintf("%s has %d bytes free and needs %d", name, e.FreeBytes, e.NeedBytes)
}

// AdmitsDeletions reports whether the disks of this replica and of a majority of the voters have room for deletions.
func (r *Replica) AdmitsDeletions() bool { return r.full(true) == nil }

// AppliedBytes returns the size of the payloads that were applied since the replica was opened. A View shows at least those.
func (r *Replica) AppliedBytes() uint64 { return r.appliedBytes.Load() }

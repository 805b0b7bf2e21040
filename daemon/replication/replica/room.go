package replica

import (
	"fmt"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// A follower with a full disk reports it in each acknowledgement, using fields that Raft ignores in a
// response. Entries holds one entry if writes are rejected, and a second if deletions are too. In each, Index
// is the free space and Term is the required space, in bytes. A member with enough space sends no report.

func acknowledges(m *pb.Message) bool {
	return m.GetType() == pb.MsgAppResp || m.GetType() == pb.MsgHeartbeatResp
}

// roomForEntries returns whether this replica, as a follower, has disk space for more entries. Beyond
// Options.MaxEntryBytes it never does, regardless of the free space.
func (l *loop) roomForEntries() *space.Room {
	if limit := l.opts.MaxEntryBytes; limit > 0 && l.entryBytes >= limit {
		return &space.Room{Full: &space.FullError{}, Spent: &space.FullError{Deletion: true}}
	}
	return l.room.Load()
}

// accepts reports whether there is disk space for m's entries, and accounts for them.
func (l *loop) accepts(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp || len(m.GetEntries()) == 0 {
		return true
	}
	if l.roomForEntries().Spent != nil {
		return false
	}

	// Also drop the message that crosses the limit, because a single message can be large.
	for _, e := range m.GetEntries() {
		l.entryBytes += int64(len(e.GetData()))
	}
	return l.roomForEntries().Spent == nil
}

// reportRoom adds a disk space report to m, if it is an acknowledgement.
func reportRoom(m *pb.Message, room *space.Room) {
	for _, e := range []*space.FullError{room.Full, room.Spent} {
		if e != nil && acknowledges(m) {
			m.Entries = append(m.Entries, &pb.Entry{Index: &e.FreeBytes, Term: &e.NeedBytes})
		}
	}
}

// noteRoom records the sender's disk space report from m, if it is an acknowledgement.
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

// full returns an error if the leader must reject a write for lack of disk space. deletes is whether the
// write only deletes data. The leader and a majority of the voters must have enough space. If no voter is
// full, a missing quorum is left to Raft.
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

// LacksRoom reports whether this replica, as the leader, rejects client writes because disks are full.
func (r *Replica) LacksRoom() bool { return r.full(false) != nil }

// ShardRefusal returns a *space.FullError if more of a shard's holders are full than can store a write, and
// otherwise nil. The remaining holders count as absent, and the logs retain the entries for them. REQUIRES:
// this replica is the leader and has disk space.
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

// refusal returns a *space.FullError listing the members that are needed and responding but lack the disk
// space for a write, or nil if there are none.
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

// lackOfRoom describes the named member's disk space shortage.
func lackOfRoom(name string, e *space.FullError) string {
	if e.NeedBytes == 0 { // see roomForEntries
		return name + " keeps its free space for a snapshot"
	}
	return fmt.Sprintf("%s has %d bytes free and needs %d", name, e.FreeBytes, e.NeedBytes)
}

// CheckRoomForDeletions returns a *space.FullError unless this replica and a majority of the voters have enough disk
// space for deletions.
func (r *Replica) CheckRoomForDeletions() error { return r.full(true) }

// AppliedBytes returns the size of the payloads that were applied since the replica was opened. A View shows at least those.
func (r *Replica) AppliedBytes() uint64 { return r.appliedBytes.Load() }

package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// Inputs are what the owner of a replica and its peers report to it. No method blocks: the loop does the rest, and
// the result is in Status.
type Inputs struct{ *shared }

// Transfer asks for leadership to move to a member, for the reason why. Status shows whether it did.
func (r Inputs) Transfer(to ident.MemberID, why api.Succession) {
	r.inbox.put(transferRequest{to: to, why: why})
}

// Campaign asks for leadership without waiting for a timeout, where no leader is known.
func (r Inputs) Campaign() { r.inbox.put(consensus.Input{Campaign: true}) }

// Check makes the members compare the digests of their states: if this replica leads, it appends a check. Check does
// not wait for the result. trusted is as in command.EncodeCheck.
func (r Inputs) Check(trusted ident.MemberID) { r.inbox.put(checkNow{trusted}) }

// checkNow is what Check puts into the inbox.
type checkNow struct{ trusted ident.MemberID }

// LeaderLost reports that the process of leader is gone. If this replica follows it, it forgets the leader, once in
// each term, so that it can vote for another candidate. After the given number of ticks it campaigns itself if there
// is still no leader. A later heartbeat of that leader shows that it runs, and undoes this.
func (r Inputs) LeaderLost(leader ident.MemberID, ticks int) {
	r.inbox.put(leaderLost{leader, ticks})
}

// SnapDone ends what OnStage began for peer.
func (r Inputs) SnapDone(peer ident.MemberID) {
	r.inbox.put(consensus.Input{SnapDone: peer})
}

// Receive passes on messages of peers, whose sender and group the caller has checked. It never blocks: messages that
// do not fit are dropped and counted, and raft sends them again. The messages must not be changed afterwards.
func (r Inputs) Receive(msgs []*pb.Message) {
	d := delivery{msgs: msgs}
	for _, m := range msgs {
		d.bytes += messageBytes(m)
	}
	if r.received.Add(d.bytes) > r.opts.Limits.ReceiveBytes || !r.inbox.put(d) {
		r.received.Add(-d.bytes)
		r.metrics.dropped.Add(float64(len(msgs)))
	}
}

// delivery is what one Receive brought.
type delivery struct {
	msgs  []*pb.Message
	bytes int64
}

// messageBytes is about what m holds in memory.
func messageBytes(m *pb.Message) int64 {
	n := 256
	for _, e := range m.GetEntries() {
		n += 96 + len(e.GetData())
	}
	return int64(n)
}

// Known reports to the replica that a member has applied entry id, so the entry is committed. It has an effect only
// while no leader is known, see package consensus.
func (r Inputs) Known(id ident.EntryID) {
	if s := r.status.Load(); s.Leader == 0 && id.Index > s.Commit {
		r.inbox.put(consensus.Input{Known: &id})
	}
}

// LastResort makes this replica lead only if no other member can, see package consensus.
func (r Inputs) LastResort() { r.inbox.put(consensus.Input{LastResort: true}) }

// StepDown ends the leadership of this replica without a successor, see package consensus.
func (r Inputs) StepDown() { r.inbox.put(consensus.Input{StepDown: true}) }

// Reluctant makes this replica leave elections to the others, or take part again, see package consensus.
func (r Inputs) Reluctant(is bool) { r.inbox.put(consensus.Input{Reluctant: &is}) }

// Compacted says that index is the entry before the first of the log now.
func (r Inputs) Compacted(index uint64) { r.inbox.put(consensus.Input{Compacted: index}) }

// SetRoom takes effect from the next write and the next message on. What waits to be proposed is
// refused, too, once there is no room for it.
func (r Inputs) SetRoom(room space.Room) {
	was := r.room.Swap(&room)
	if room.Full != nil && was.Full == nil {
		beat.Wake(r.wake)
	}
}

// Fail gives up the state because of err, an error of it that was seen outside of the replica: in a write
// of the store's background work, or by a scrub. Only the first failure counts.
func (r Inputs) Fail(err error) { r.fail(StageState, err) }

// Expel stops the replica because of err: its peers no longer accept its messages. Unlike a replica that has only
// lost its state, it no longer votes or campaigns.
func (r Inputs) Expel(err error) { r.fail(StageFence, err) }

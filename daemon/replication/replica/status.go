package replica

import (
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// Status returns the position of the replica. It never blocks, even if the loop does.
func (r *Replica) Status() Status {
	s := *r.status.Load()
	if s.State == raft.StateLeader {
		s.LeaderLast, s.LeaderContact = s.Last, r.opts.Now()
	}
	if f := r.failed.Load(); f != nil {
		s.Failed = f
	}
	if f := r.stateless.Load(); f != nil {
		s.Stateless = f
	}
	s.ElectionTimeout = time.Duration(r.opts.ElectionTicks) * r.opts.Tick
	s.Reported = s.Applied
	s.Applied, s.AppliedWrites = max(s.Applied, r.applied.get()), r.appliedWrites.Load()
	s.QueueBytes = r.queue.bytes()
	return s
}

// Status is the position of a replica.
type Status struct {
	// Status is the machine's. Applied can be ahead of Commit for a moment: state is asked last.
	consensus.Status

	DurableTerm uint64 // of entry Durable

	// ElectionTimeout is also the time that a leadership transfer gives its target to catch up.
	ElectionTimeout time.Duration

	// Reported is the applied index that the machine knows of. The state can have applied and flushed more.
	Reported uint64

	// Rooms has, on the leader, the last report of each other member whose disk is full; nil: there is none. Read-only.
	Rooms map[ident.MemberID]space.Room

	// LastAtOpen is the last index that the log had when the replica was opened.
	LastAtOpen uint64
	// StampAtOpen is the newest stamp that the log or the state had then; 0: none had one.
	StampAtOpen ident.Stamp

	// LeaderLast is the highest index that the newest leader has, as far as this replica has received: on the leader
	// its last index, elsewhere at least the commit index of the last append. 0: not known yet.
	LeaderLast uint64
	// LeaderContact is the wall time of the leader's last message; zero: none since this process started.
	LeaderContact time.Time

	// UnsyncedSince is when the oldest frame that is not durable yet was handed to the disk; zero: all
	// is durable.
	UnsyncedSince time.Time

	AppliedWrites uint64 // client writes applied since the replica was opened

	QueueBytes int64 // client writes admitted and not proposed
	Failed     error // a *FailedError; nil: sound
	Stateless  error // a *FailedError: the log continues without the state; nil: the state is in use
}

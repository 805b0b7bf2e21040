package consensus

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Token names one caller that waits. The driver makes it, never 0 and never twice; the machine only
// hands it back.
type Token uint64

// Input is one thing that happened. Exactly one field is set.
type Input struct {
	Tick     bool           // one tick of the driver's monotonic clock
	Receive  *pb.Message    // from a peer; its sender and group are already checked against the roster
	Propose  *Proposal      // one entry to append
	Appended *Append        // the append worker: this frame is durable; in order, each once
	Applied  *Apply         // the apply worker: this run is in state; in order, each once
	Read     Token          // linearizable read: answered with the index to wait for
	Transfer ident.MemberID // hand leadership to this member; nothing happens on a follower
	LostLead ident.MemberID // this leader's process is gone (stream broken, port refuses): forget it
	Campaign bool           // start an election now; no effect while a leader is known
	Known    *ident.EntryID // a member has applied this entry: it is committed; nothing happens where a leader is known
	// LastResort makes this replica lead only if no other member can, from now on. It votes and acknowledges as
	// before, but ignores Campaign and a transfer to it, and only campaigns after lastResortTimeouts election
	// timeouts without a leader. If it leads already, it continues, and its owner transfers the leadership.
	LastResort bool
	// Reluctant, while true, makes this replica campaign as late as one of last resort. It still accepts a transfer.
	Reluctant *bool
	// StepDown makes a leader a follower in its term, as if it had lost its majority. Nothing happens on a follower.
	StepDown bool

	SnapDone ident.MemberID // this peer of Effects.Stage has installed an artifact

	// Compacted is the last index that the log dropped at its head, at most the durable applied index. The driver
	// sends it after the entries were dropped.
	Compacted uint64
}

// Proposal is one entry to append: a batch of client writes, or a membership change. Exactly one of
// Data and Conf is set.
type Proposal struct {
	Token Token

	// Data is the payload, not empty (the empty entry is raft's own). The machine keeps it.
	Data []byte

	// Conf is a membership change that package membership has allowed; its Context is the payload.
	Conf *pb.ConfChangeV2

	Ack Ack
}

// Ack is what a proposal waits for.
type Ack uint8

const (
	AckQuorum Ack = iota // answered when committed and applied here
	AckLeader            // answered when durable on the leader it was proposed to; may be lost with it
)

// Append is one frame for the log: entries and the whole HardState, together or not at all. Entries
// are shared with raft and the senders: read-only. Entries that start at or below the last index of
// the log replace everything from there on.
type Append struct {
	HardState *pb.HardState
	Entries   []*pb.Entry

	// responses leave in order, and only once the frame is handed back. Until then the machine may add to them; no
	// other code reads them.
	responses []*pb.Message

	sync bool

	// seq numbers the frames of one machine from 1, so that a frame handed back out of order is seen.
	seq uint64
}

// Sync reports whether the frame must reach the disk before it is handed back: it has entries, a term or a vote.
// Responses depend on nothing else, except earlier frames that are durable by then. A frame that only moves the
// commit index may be written with the next one.
func (a *Append) Sync() bool { return a.sync }

// Apply is one run of committed entries, never empty. The worker fills Conf, in order. Entries are
// read-only.
type Apply struct {
	Entries []*pb.Entry

	// Conf has one element for every configuration entry in Entries.
	Conf []ConfApplied

	response *pb.Message
}

// ConfApplied is the result of applying one configuration entry.
type ConfApplied struct {
	Change  *pb.ConfChangeV2 // as applied
	Want    *pb.ConfState    // what state now records; raft must arrive at the same
	Refused bool             // apply did not accept the change: it is not passed to raft
}

package peer

import (
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// Hello is what each side says of itself when a stream opens.
type Hello struct {
	Cluster       ident.ClusterID
	Member        ident.MemberID // never 0: a fresh member opens no stream
	Incarnation   ident.Incarnation
	Name          string
	BootEpoch     uint64
	Groups        []GroupPosition
	RosterVersion uint64
	Capabilities  ident.Capabilities
	Version       string // of the binary
	// GRPCAddr and HTTPAddr are advertised.
	GRPCAddr, HTTPAddr string

	Life uint64 // drawn at every start of the process
	// Booted is how far the groups were when this process first opened them, before any peer could change that.
	Booted  []GroupPosition
	History ident.History

	Callee string // the name that the caller's roster has for the callee; empty: a reply
	Since  int64  // when the sender's directory first got data, in Unix milliseconds; 0: not known
}

// Report says how far a replica is.
type Report struct {
	Group       ident.GroupID
	Applied     uint64 // what its state reflects
	AppliedTerm uint64 // of that entry
	Committed   uint64 // up to where its disk knows the log to be committed
}

// RemovalNotice notifies a member that it was removed from the cluster.
type RemovalNotice struct {
	Cluster       ident.ClusterID
	Member        ident.MemberID // the removed one
	Incarnation   ident.Incarnation
	Expired       bool   // it never connected, and may join again
	RosterVersion uint64 // of the caller, which does not name it
}

// GroupPosition is how far a group is durable on the member that says so: the last entry, and the term.
type GroupPosition struct {
	Group       ident.GroupID
	LastDurable ident.EntryID
	Term        uint64 // that is durable: the member will not go back below it; 0: not said
}

// ProbeRequest has the identity of the caller.
type ProbeRequest struct {
	Name           string
	Incarnation    ident.Incarnation
	TopologyDigest [32]byte
	Restoring      bool   // it is about to restore a backup, and wants ProbeReply.Erasures
	ErasuresOffset uint64 // how many bytes of them it has received
}

// ProbeReply has the identity of the member that answers, also before the cluster is initialized.
type ProbeReply struct {
	Cluster        ident.ClusterID // if ID is 0, the existing cluster that the member waits for, if any
	ID             ident.MemberID  // 0: never admitted to a cluster
	Name           string
	Incarnation    ident.Incarnation
	Fresh          bool
	TopologyDigest [32]byte
	Genesis        []byte // encoded genesis record; nil while fresh
	RosterVersion  uint64
	Version        string
	Leader         ident.MemberID // 0: none known
	Term           uint64
	DiskFull       bool   // client writes are refused for lack of space
	StateBytes     uint64 // about the size of a snapshot with its tail; 0: unknown
	TakesDeletions bool   // there is room for deletions
	Quarantined    bool   // its replica of group 0 is in quarantine
	Reseeds        bool   // its replica of group 0 waits to be installed again

	// Erasures is the next part of the user deletions in the member's old data, for a caller that is restoring.
	// ErasuresBytes is the size of all parts, or 0 while the member is still reading that data.
	Erasures      []byte
	ErasuresBytes uint64
	// RestoreRole is a membership.RestoreRole.
	RestoreRole uint32
	// RestoreRecord is an api.BackupRecord in JSON that says when and from what the cluster was restored, if it was.
	RestoreRecord []byte

	// ShardHolders are the members that hold any shard. Only a leader sends them.
	ShardHolders []ident.MemberID

	Capabilities ident.Capabilities // 0 from a version that is too old to report them
}

// Reasons of a Refusal. They are part of the wire.
const (
	ReasonWrongCluster       = "wrong_cluster"
	ReasonIncarnationChanged = "incarnation_changed"
	ReasonRemoved            = "removed"
	ReasonExpired            = "expired"
	ReasonUnknownMember      = "unknown_member"
	ReasonAmnesia            = "amnesia"
	ReasonSnapshotRequired   = "snapshot_required"
	ReasonRejoin             = "rejoin"
	ReasonSteppingDown       = "stepping_down"
	ReasonUpgradeRequired    = "upgrade_required"
	ReasonNotInitialized     = "not_born" // it belongs to no cluster yet: ask again
	ReasonDuplicate          = "duplicate_identity"
	ReasonFormerHistory      = "former_history" // the cluster was recovered without it
	ReasonOtherHistory       = "other_history"  // the cluster was recovered twice
	ReasonNotServing         = "not_serving"    // it is starting or stopping: nothing happened
)

// reasonLabel bounds the values of a metric label: a reason of a newer binary counts as "other".
func reasonLabel(reason string) string {
	switch reason {
	case ReasonWrongCluster, ReasonIncarnationChanged, ReasonRemoved, ReasonExpired, ReasonUnknownMember,
		ReasonAmnesia, ReasonSnapshotRequired, ReasonRejoin, ReasonSteppingDown, ReasonUpgradeRequired, ReasonNotInitialized,
		ReasonDuplicate, ReasonFormerHistory, ReasonOtherHistory, ReasonNotServing:
		return reason
	}
	return "other"
}

// Refusal is a typed no to a handshake.
type Refusal struct {
	Reason string // one of the constants, or what a newer binary says
	Detail string // for people
}

func (r *Refusal) Error() string {
	if r.Detail == "" {
		return r.Reason
	}
	return r.Reason + ": " + r.Detail
}

const (
	refusalTrailer = "tidal-refusal"

	maxReasonBytes = 64
	maxDetailBytes = 1 << 10
)

// parseRefusal reads what a peer put into the trailer and the status message.
func parseRefusal(reason, detail string) *Refusal {
	bad := func(c rune) bool { return c != '_' && (c < 'a' || c > 'z') }
	if reason == "" || len(reason) > maxReasonBytes || strings.ContainsFunc(reason, bad) {
		reason = "other"
	}
	if len(detail) > maxDetailBytes {
		detail = strings.ToValidUTF8(detail[:maxDetailBytes], "")
	}
	return &Refusal{Reason: reason, Detail: detail}
}

func encodeHello(h Hello) *peerpb.Hello {
	return &peerpb.Hello{
		Cluster: h.Cluster[:], Member: uint64(h.Member), Incarnation: h.Incarnation[:], Name: h.Name,
		BootEpoch: h.BootEpoch, Groups: encodePositions(h.Groups),
		RosterVersion: h.RosterVersion, Capabilities: uint64(h.Capabilities), Version: h.Version,
		GrpcAddr: h.GRPCAddr, HttpAddr: h.HTTPAddr,
		Life: h.Life, Booted: encodePositions(h.Booted), History: encodeHistory(h.History),
		Callee: h.Callee, Since: h.Since,
	}
}

func encodeHistory(h ident.History) *peerpb.History {
	if h == (ident.History{}) {
		return nil
	}
	return &peerpb.History{Epoch: h.Epoch, Nonce: h.Nonce}
}

func decodeHello(p *peerpb.Hello) (Hello, error) {
	if p == nil {
		return Hello{}, errors.New("the first frame is not a hello")
	}
	h := Hello{
		Member: ident.MemberID(p.GetMember()), Name: p.GetName(), BootEpoch: p.GetBootEpoch(), Groups: decodePositions(p.GetGroups()),
		RosterVersion: p.GetRosterVersion(), Capabilities: ident.Capabilities(p.GetCapabilities()), Version: p.GetVersion(),
		GRPCAddr: p.GetGrpcAddr(), HTTPAddr: p.GetHttpAddr(),
		Life: p.GetLife(), Booted: decodePositions(p.GetBooted()), History: ident.History{Epoch: p.GetHistory().GetEpoch(), Nonce: p.GetHistory().GetNonce()},
		Callee: p.GetCallee(), Since: p.GetSince(),
	}
	if h.Member == 0 {
		return Hello{}, errors.New("hello: no member id")
	}
	return h, errors.Join(
		fill(h.Cluster[:], "hello: cluster", p.GetCluster()),
		fill(h.Incarnation[:], "hello: incarnation", p.GetIncarnation()))
}

func encodeProbeRequest(r ProbeRequest) *peerpb.ProbeRequest {
	return &peerpb.ProbeRequest{
		Name: r.Name, Incarnation: r.Incarnation[:], TopologyDigest: r.TopologyDigest[:],
		Restoring: r.Restoring, ErasuresOffset: r.ErasuresOffset,
	}
}

func decodeProbeRequest(p *peerpb.ProbeRequest) (ProbeRequest, error) {
	r := ProbeRequest{Name: p.GetName(), Restoring: p.GetRestoring(), ErasuresOffset: p.GetErasuresOffset()}
	return r, errors.Join(
		fill(r.Incarnation[:], "probe: incarnation", p.GetIncarnation()),
		fill(r.TopologyDigest[:], "probe: topology digest", p.GetTopologyDigest()))
}

func encodeProbeReply(r ProbeReply) *peerpb.ProbeReply {
	p := &peerpb.ProbeReply{
		Cluster: r.Cluster[:], Member: uint64(r.ID), Name: r.Name, Incarnation: r.Incarnation[:], Fresh: r.Fresh,
		TopologyDigest: r.TopologyDigest[:], Genesis: r.Genesis, RosterVersion: r.RosterVersion, Version: r.Version,
		Leader: uint64(r.Leader), Term: r.Term, DiskFull: r.DiskFull, TakesDeletions: r.TakesDeletions, StateBytes: r.StateBytes,
		Quarantined: r.Quarantined, Reseeds: r.Reseeds, Capabilities: uint64(r.Capabilities),
		Erasures: r.Erasures, ErasuresBytes: r.ErasuresBytes, RestoreRole: r.RestoreRole, RestoreRecord: r.RestoreRecord,
	}
	for _, id := range r.ShardHolders {
		p.ShardHolders = append(p.ShardHolders, uint64(id))
	}
	return p
}

func decodeProbeReply(p *peerpb.ProbeReply) (ProbeReply, error) {
	r := ProbeReply{
		ID: ident.MemberID(p.GetMember()), Name: p.GetName(), Fresh: p.GetFresh(), Genesis: p.GetGenesis(),
		RosterVersion: p.GetRosterVersion(), Version: p.GetVersion(), Leader: ident.MemberID(p.GetLeader()), Term: p.GetTerm(),
		DiskFull: p.GetDiskFull(), TakesDeletions: p.GetTakesDeletions(), StateBytes: p.GetStateBytes(),
		Quarantined: p.GetQuarantined(), Reseeds: p.GetReseeds(), Capabilities: ident.Capabilities(p.GetCapabilities()),
		Erasures: p.GetErasures(), ErasuresBytes: p.GetErasuresBytes(), RestoreRole: p.GetRestoreRole(), RestoreRecord: p.GetRestoreRecord(),
	}
	for _, id := range p.GetShardHolders() {
		r.ShardHolders = append(r.ShardHolders, ident.MemberID(id))
	}
	return r, errors.Join(
		fill(r.Cluster[:], "probe reply: cluster", p.GetCluster()),
		fill(r.Incarnation[:], "probe reply: incarnation", p.GetIncarnation()),
		fill(r.TopologyDigest[:], "probe reply: topology digest", p.GetTopologyDigest()))
}

// fill copies b, which must be as long as dst.
func fill(dst []byte, what string, b []byte) error {
	if len(b) != len(dst) {
		return fmt.Errorf("%s: expected %d bytes, got %d", what, len(dst), len(b))
	}
	copy(dst, b)
	return nil
}

// deliverBatches hands the messages of one frame on, a call of deliver a batch, and returns how many it
// dropped: those that the member from did not send, that are not for self, or of a type that raft
// only says to itself.
func deliverBatches(batches []*peerpb.Batch, from, self ident.MemberID, deliver func(ident.GroupID, []*pb.Message)) (dropped int) {
	for _, b := range batches {
		msgs := b.GetMessages()
		kept := msgs[:0]
		for _, m := range msgs {
			if m.GetFrom() == uint64(from) && m.GetTo() == uint64(self) && !raft.IsLocalMsg(m.GetType()) {
				kept = append(kept, m)
			}
		}
		dropped += len(msgs) - len(kept)
		if len(kept) > 0 {
			deliver(ident.GroupID(b.GetGroup()), kept)
		}
	}
	return dropped
}

package member

import (
	"fmt"
	"sync"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/rollback"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// handshakes says what this member is, and decides which members may connect to it.
type handshakes struct {
	version  string
	topology [32]byte
	process  uint64 // drawn at every start, never 0: it distinguishes two processes with one identity

	dir      *datadir.Dir
	book     *AddressBook
	local    *Local
	removal  *removal
	seeker   *bootstrap.Seeker
	changes  *reconfig.Coordinator
	rollback *rollback.Detector
	space    *space.Space
	journal  *journal.Journal

	refusals refusals
}

// Probe returns the identity of this member, also before the cluster is initialized. The response of a fresh member
// is only valid for this process and this incarnation.
func (s *handshakes) Probe(caller peer.ProbeRequest) peer.ProbeReply {
	id := s.dir.Member()
	reply := peer.ProbeReply{
		Cluster: id.Cluster, ID: id.ID, Name: id.Name, Incarnation: id.Incarnation, Fresh: id.ID == 0 && !s.seeker.JoinsOnly(),
		TopologyDigest: s.topology, Genesis: id.Genesis, RosterVersion: s.book.Roster().Version, Version: s.version,
		DiskFull: s.space.Now().Full, TakesDeletions: !s.space.Now().Exhausted, Capabilities: s.book.capabilities,
	}
	s.seeker.DescribeRestore(caller, &reply)
	if awaited := s.seeker.Awaited(); !awaited.IsZero() {
		reply.Cluster, reply.Fresh = awaited, false // No version creates a cluster with a member that is not fresh.
	}
	k := s.local.maintainer()
	if k == nil {
		return reply
	}
	if o := k.Current(); o != nil && o.Replica != nil {
		if s := o.Replica.Status(); o.TakesPart() {
			reply.Leader, reply.Term = s.Leader, s.Term
			if isForming(s) {
				reply.RestoreRole = uint32(membership.RestoreForming)
			}
		}
		reply.Quarantined, reply.Reseeds = o.Quarantine != nil, k.ReseedPending()
		if reply.Leader == id.ID { // Only the leader is asked for it, and a disk that hangs can delay it.
			reply.StateBytes = k.SnapshotBytes(o)
			reply.ShardHolders = k.ShardHolders()
		}
	}
	return reply
}

// SelfHello is what this member sends when it opens a stream.
func (s *handshakes) SelfHello() peer.Hello {
	id, roster := s.dir.Member(), s.book.Roster()
	h := peer.Hello{
		Cluster: id.Cluster, Member: id.ID, Incarnation: id.Incarnation, Name: id.Name, BootEpoch: id.BootEpoch,
		RosterVersion: roster.Version, Capabilities: s.book.capabilities, Version: s.version,
		GRPCAddr: s.book.grpcAddr, HTTPAddr: s.book.httpAddr,
		Life: s.process, History: roster.History,
	}
	if k := s.local.maintainer(); k != nil {
		h.Groups, h.Booted = k.Positions()
	}
	return h
}

// check returns why the member that sent h may not connect; nil: it may.
func (s *handshakes) check(h peer.Hello) *peer.Refusal {
	id, roster := s.dir.Member(), s.book.Roster()
	switch {
	case s.removal.gone() != nil:
		return &peer.Refusal{Reason: peer.ReasonUnknownMember, Detail: id.Name + " was removed from the cluster"}
	case id.ID == 0:
		return &peer.Refusal{Reason: peer.ReasonNotInitialized, Detail: fmt.Sprintf("%s does not belong to a cluster yet", id.Name)}
	case h.Cluster != id.Cluster:
		return &peer.Refusal{Reason: peer.ReasonWrongCluster, Detail: fmt.Sprintf("%s belongs to cluster %s, not %s", id.Name, id.Cluster, h.Cluster)}
	}
	if err := ident.CheckPeer(h.Name, h.Version, h.Capabilities); err != nil {
		return &peer.Refusal{Reason: peer.ReasonUpgradeRequired, Detail: err.Error()}
	}
	if r := refuseHistory(roster, h); r != nil {
		_ = s.changes.Removed(h) // the refusal notifies it
		return r
	}
	known, ok := roster.Member(h.Member)
	if !ok {
		if refusal := s.changes.Removed(h); refusal != nil {
			return refusal
		}
	}
	switch {
	case !ok && h.RosterVersion > roster.Version:
		return nil // this side is behind: it must accept a new leader
	case !ok:
		return &peer.Refusal{Reason: peer.ReasonUnknownMember, Detail: fmt.Sprintf("member %s is not in roster version %d", h.Member, roster.Version)}
	case known.Incarnation != h.Incarnation:
		return &peer.Refusal{Reason: peer.ReasonIncarnationChanged, Detail: fmt.Sprintf("member %s had incarnation %s, not %s", h.Member, known.Incarnation, h.Incarnation)}
	}
	return nil
}

// refuseHistory refuses a member with another history of the cluster; nil: its history is the same, or will be. A
// member that was kept when the cluster was recovered is in the roster, and gets the new history with its log. If the
// other member has the later history, this one has to catch up or was given up, and the other side decides.
//
// Two recoveries from two disks give two histories of the same epoch. Members of each refuse those of the other, and
// neither closes: an operator has to decide which one continues.
func refuseHistory(roster membership.Roster, h peer.Hello) *peer.Refusal {
	ours, theirs := roster.History, h.History
	known, ok := roster.Member(h.Member)
	kept := ok && known.Incarnation == h.Incarnation
	switch {
	case ours == theirs, theirs.Epoch > ours.Epoch:
		return nil
	case theirs.Epoch == ours.Epoch:
		return &peer.Refusal{Reason: peer.ReasonOtherHistory, Detail: fmt.Sprintf(
			"the cluster was recovered twice: this member has history %s, and member %s (%s) has history %s", ours, h.Member, h.Name, theirs)}
	case kept:
		return nil
	}
	return &peer.Refusal{Reason: peer.ReasonFormerHistory, Detail: fmt.Sprintf(
		"the cluster was recovered without member %s (%s): it now has history %s, and that disk has history %s", h.Member, h.Name, ours, theirs)}
}

// verify is check, and compares the position of the disk behind h with what that member has acknowledged before.
func (s *handshakes) verify(h peer.Hello) *peer.Refusal {
	r := s.check(h)
	if r == nil {
		if err := s.rollback.Handshake(h); err != nil {
			r = &peer.Refusal{Reason: peer.ReasonAmnesia, Detail: err.Error()}
		}
	}
	if r == nil {
		return nil
	}
	switch r.Reason {
	case peer.ReasonAmnesia, peer.ReasonFormerHistory, peer.ReasonOtherHistory: // for the state of its disk
		if s.refusals.first(h) {
			s.journal.Add(journal.PeerRefused{ID: h.Member, Name: h.Name, Reason: r.Reason, Detail: journal.Detail(r.Detail)})
		}
	}
	return r
}

// Standing returns why the stream of a member has to end; nil: it may continue.
func (s *handshakes) Standing(h peer.Hello) *peer.Refusal { return s.changes.Standing(h) }

// PeerDuplicated records that two processes have the identity of one member.
func (s *handshakes) PeerDuplicated(h peer.Hello) {
	s.journal.Add(journal.IdentityDuplicated{ID: h.Member, Name: h.Name, Incarnation: h.Incarnation.String()})
}

// refusals has the process of each peer whose refusal is in the journal: it is recorded once per process.
type refusals struct {
	mu       sync.Mutex
	recorded map[ident.MemberID]uint64
}

// first reports whether a process is refused for the first time.
func (r *refusals) first(h peer.Hello) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if process, ok := r.recorded[h.Member]; ok && process == h.Life {
		return false
	}
	if r.recorded == nil {
		r.recorded = map[ident.MemberID]uint64{}
	}
	r.recorded[h.Member] = h.Life
	return true
}

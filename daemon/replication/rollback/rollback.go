// Package rollback detects a disk that was restored from an old copy.
//
// A member stores its term, its vote and the entries that it acknowledges before it sends a message that
// depends on them. After a rollback of its disk it lacks some of them, could vote twice in a term, and cannot
// detect that itself. Its peers can: each of them stores what it has received from the member (Records), and
// refuses a handshake that shows less.
//
// A member with a sound disk is never refused, whatever it lost in a power loss: only what was durable before
// it was sent counts. A rollback stays undetected if every peer that received newer data is unreachable, or
// lost power itself before it had saved its records (Detector: 5 s).
//
// A Gate holds raft messages back until the sender has accepted this process's own handshake. Otherwise a
// member after a rollback could store a newer term first, and no peer could recognise it any longer.
//
// Callers: member.
package rollback

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Evidence is the newest data that was received from one member, and that its disk must therefore have.
type Evidence struct {
	Term uint64 // the highest in which it sent a message

	// In AckTerm the member acknowledged its log up to AckIndex. The entry there has the term AckEntry, or 0 if
	// that is unknown.
	//
	// Invariant: AckEntry <= AckTerm <= Term.
	AckTerm, AckIndex, AckEntry uint64
}

// sent returns e after a message of a term.
func (e Evidence) sent(term uint64) Evidence {
	e.Term = max(e.Term, term)
	return e
}

// acknowledged returns e after an acknowledgement, in a term, of the log up to index. entry is the term of the
// entry there, or 0 if that is unknown.
//
// Only acknowledgements of the same term are compared. Indexes alone would refuse a healthy member: one that
// follows a new leader may have had to drop the end of its log.
func (e Evidence) acknowledged(term, index, entry uint64) Evidence {
	e = e.sent(term)
	if term > e.AckTerm {
		e.AckTerm, e.AckIndex, e.AckEntry = term, 0, 0
	}
	if term == e.AckTerm {
		e.AckIndex, e.AckEntry = max(e.AckIndex, index), max(e.AckEntry, entry)
	}
	return e
}

// reported returns e after the member reported how far its disk is. The report is an acknowledgement only if
// the last entry has the member's present term: in this term, a leader may still replace older ones.
func (e Evidence) reported(p peer.GroupPosition) Evidence {
	if p.Term != 0 && p.LastDurable.Term == p.Term {
		return e.acknowledged(p.Term, p.LastDurable.Index, p.LastDurable.Term)
	}
	return e.sent(p.Term)
}

// received returns e after a raft message. Messages of a pre-vote are sent before the term is stored, so they do
// not count.
func (e Evidence) received(m *pb.Message) Evidence {
	switch m.GetType() {
	case pb.MsgAppResp:
		if !m.GetReject() {
			e = e.acknowledged(m.GetTerm(), m.GetIndex(), 0)
		}
		return e.sent(m.GetTerm())
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgSnap, pb.MsgVote, pb.MsgVoteResp, pb.MsgTimeoutNow:
		return e.sent(m.GetTerm())
	}
	return e
}

// missing says what a disk at position p lacks, or "". Within a term, a log only grows beyond what was
// acknowledged in it, and its last entry never has an older term than an acknowledged one.
func (e Evidence) missing(p peer.GroupPosition) string {
	switch {
	case p.Term < e.Term:
		return fmt.Sprintf("its disk is in term %d, but it has sent messages in term %d", p.Term, e.Term)
	case p.Term > e.AckTerm:
		return ""
	case p.LastDurable.Index < e.AckIndex:
		return fmt.Sprintf("its log ends at index %d, but in this term (%d) it has acknowledged index %d", p.LastDurable.Index, p.Term, e.AckIndex)
	case p.LastDurable.Term < e.AckEntry:
		return fmt.Sprintf("its log ends with an entry of term %d, but in this term (%d) it has acknowledged one of term %d", p.LastDurable.Term, p.Term, e.AckEntry)
	}
	return ""
}

// Error refuses a member whose disk was rolled back.
type Error struct {
	Member ident.MemberID
	Detail string
}

func (e *Error) Error() string {
	return fmt.Sprintf("the disk of member %s was rolled back: %s", e.Member, e.Detail)
}

// Records has the Evidence of every peer, by id: ids are never reused. The zero Records is empty. It is not safe
// for concurrent use.
type Records struct {
	members map[ident.MemberID]*record
}

type record struct {
	incarnation    ident.Incarnation
	epoch, process uint64 // of the newest start that was accepted
	evidence       Evidence
	// before is the part of evidence that earlier processes sent. It is not saved: after a restart of this member, a
	// process that it had accepted is not judged again.
	before Evidence
}

// Check returns an *Error if the sender of a handshake lacks something that this member has received from it.
//
//	boot epoch           process    disk                                     result
//	older                any        any                                      refused
//	the same             another    any                                      refused: two starts had one epoch
//	the same or newer    –          a term below one in which it sent        refused
//	the same or newer    –          in the term of its last acknowledgement,
//	                                a log that ends before it                refused
//	the same or newer    –          anything else, or not open               accepted
//
// The disk is judged as it is now and as the start found it: it may have stored a newer term since, from a peer
// without records. Only what earlier processes sent counts. A process may have several connections at a time, and
// what it sent on one can arrive before an older handshake on another.
func (r *Records) Check(h peer.Hello) error {
	known := r.members[h.Member]
	if known == nil || known.incarnation != h.Incarnation {
		return nil
	}
	refuse := func(format string, args ...any) error {
		return &Error{Member: h.Member, Detail: fmt.Sprintf(format, args...)}
	}
	switch {
	case h.BootEpoch < known.epoch:
		return refuse("this is boot %d of its directory, but boot %d was here", h.BootEpoch, known.epoch)
	case h.BootEpoch == known.epoch && h.Life != known.process && h.Life != 0 && known.process != 0:
		return refuse("boot %d of its directory was another process", h.BootEpoch)
	}
	sent := known.evidence
	if h.BootEpoch == known.epoch && h.Life == known.process {
		sent = known.before
	}
	for _, p := range slices.Concat(h.Booted, h.Groups) {
		if what := sent.missing(p); what != "" {
			return refuse("%s", what)
		}
	}
	return nil
}

// Accept stores a handshake that Check has accepted. It reports whether the sender has started since the last one.
func (r *Records) Accept(h peer.Hello) (restarted bool) {
	known := r.members[h.Member]
	if known == nil || known.incarnation != h.Incarnation {
		known = &record{incarnation: h.Incarnation}
		if r.members == nil {
			r.members = map[ident.MemberID]*record{}
		}
		r.members[h.Member] = known
	}
	if restarted = known.epoch != h.BootEpoch || known.process != h.Life; restarted {
		known.before = known.evidence
	}
	known.epoch, known.process = h.BootEpoch, h.Life
	for _, p := range h.Groups {
		known.evidence = known.evidence.reported(p)
	}
	return restarted
}

// Evidence returns what was received from a member.
func (r *Records) Evidence(id ident.MemberID) Evidence {
	if known := r.members[id]; known != nil {
		return known.evidence
	}
	return Evidence{}
}

// update replaces the Evidence of a member whose handshake was accepted. It reports whether that is new.
func (r *Records) update(id ident.MemberID, e Evidence) bool {
	known := r.members[id]
	if known == nil || known.evidence == e {
		return false
	}
	known.evidence = e
	return true
}

package membership

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Duty returns the record that the leader has to append now, or an empty one. It depends only on the applied roster
// and on what the leader has seen, so a new leader continues where the old one stopped.
func (v View) Duty() Record {
	for _, decide := range []func() Record{v.removeLeaving, v.noteNotices, v.noteSaid, v.endDrains, v.promoteNext, v.expireNext, v.activateNext} {
		if r := decide(); !r.Empty() {
			return r
		}
	}
	return Record{}
}

// removeLeaving completes a joint change: it removes a leaving member once raft's configuration no longer names it.
func (v View) removeLeaving() Record {
	next := v.Roster.next()
	for _, m := range v.Roster.Members {
		if m.Role == RoleLeaving && !InConf(v.Conf, m.ID) {
			next.remove(m.ID, Tombstone{RemovedAt: v.Now.UnixMilli()})
		}
	}
	if len(next.Members) == len(v.Roster.Members) {
		return Record{}
	}
	return Record{Roster: next, Does: "leave"}
}

// noteNotices records which removed members were notified, and which have acknowledged it.
func (v View) noteNotices() Record {
	next, changed := v.Roster.next(), false
	for i, t := range next.Tombstones {
		n := v.Notices[t.ID]
		notified, acked := t.Notified || n.Notified || n.Acked, t.Acked || n.Acked
		if notified != t.Notified || acked != t.Acked {
			next.Tombstones[i].Notified, next.Tombstones[i].Acked = notified, acked
			changed = true
		}
	}
	if !changed {
		return Record{}
	}
	next.forget()
	return Record{Roster: next, Does: "notice"}
}

// noteSaid records what members reported in their handshakes: a new boot, new capabilities, new addresses. While an upgrade is
// held back, it marks every member as holding it, so that the hold outlasts the removal or the restart of the member that asked for it.
func (v View) noteSaid() Record {
	next := v.Roster.next()
	next.Members = v.Roster.AsSaid(v.Seen).Members
	held := next.Held(v.Activated) != 0
	for i := range next.Members {
		m := &next.Members[i]
		switch said := v.Seen[m.ID].Said; {
		case held && m.BootEpoch != 0:
			m.Capabilities |= ident.CapHold
		case !held && said != nil && !said.Capabilities.Has(ident.CapHold):
			m.Capabilities &^= ident.CapHold
		}
	}
	if slices.Equal(next.Members, v.Roster.Members) {
		return Record{}
	}
	return Record{Roster: next, Does: "said"}
}

// AsSaid returns r with the newer data that its members reported in their handshakes. A member is then reached at the
// addresses of its latest boot, whether it announced them to this member or to the one that wrote r.
func (r Roster) AsSaid(seen map[ident.MemberID]Seen) Roster {
	r.Members = slices.Clone(r.Members)
	for i := range r.Members {
		m := &r.Members[i]
		said := seen[m.ID].Said
		if said == nil || said.Incarnation != m.Incarnation || said.BootEpoch < m.BootEpoch {
			continue
		}
		m.BootEpoch = said.BootEpoch
		m.Capabilities = said.Capabilities | m.Capabilities&ident.CapHold // only noteSaid ends a hold
		if said.GRPCAddr != "" && said.HTTPAddr != "" {
			m.GRPCAddr, m.HTTPAddr = said.GRPCAddr, said.HTTPAddr
		}
	}
	return r
}

// promoteNext promotes the learner with the lowest id that is ready. A learner that replaces the leader has to wait
// until another member leads; see HandOverFirst.
func (v View) promoteNext() Record {
	for _, m := range v.Roster.Members {
		if m.Role != RoleLearner || v.HandOverFirst(m) {
			continue
		}
		if _, pending := v.Pending(m); !pending {
			return v.Promote(m)
		}
	}
	return Record{}
}

// HandOverFirst reports whether a learner replaces the current leader, which must transfer its leadership first.
func (v View) HandOverFirst(learner Member) bool {
	old, swap := v.replaced(learner)
	return swap && old.ID == v.Self
}

// expireNext removes a learner that has not connected for too long. It may join again later.
func (v View) expireNext() Record {
	if v.Busy() != nil {
		return Record{}
	}
	for _, m := range v.Roster.Members {
		seen := v.Seen[m.ID]
		since := seen.Since
		if seen.LastContact.After(since) {
			since = seen.LastContact
		}
		if m.Role != RoleLearner || m.BootEpoch != 0 || seen.Active || since.IsZero() || v.Now.Sub(since) < v.Policy.LearnerTTL {
			continue
		}
		next := v.Roster.next()
		next.remove(m.ID, Tombstone{RemovedAt: v.Now.UnixMilli(), Expired: true})
		return Record{Roster: next, Conf: change(step(pb.ConfChangeRemoveNode, m.ID)), Does: "expiry"}
	}
	return Record{}
}

// activateNext activates the features that every member supports by now.
func (v View) activateNext() Record {
	if due := v.Roster.Due(v.Eager, v.Activated); due != 0 {
		return Record{Features: due, Does: "feature"}
	}
	return Record{}
}

// Enforced reports whether the removal of id is final: the roster and conf no longer name it, and enough voters have
// applied that. Only then may id be notified, and its messages dropped.
func (r Roster) Enforced(id ident.MemberID, conf *pb.ConfState, settled bool) bool {
	if !r.Removed(id) || InConf(conf, id) {
		return false
	}
	t, kept := r.Tombstone(id)
	return settled || !kept || t.Notified
}

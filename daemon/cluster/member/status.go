package member

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// readyLag is how far behind the leader a member may be to become ready. It is not 0, because under
// load a member never gets that close.
const readyLag = 1024

// Status is one member's view of itself and of its replica, taken without blocking.
type Status struct {
	Name        string
	ID          ident.MemberID // 0 until the cluster is initialized
	Cluster     ident.ClusterID
	Incarnation ident.Incarnation
	BootEpoch   uint64
	Version     string
	StartedAt   time.Time
	Phase       Phase
	WaitingFor  []membership.Waiting
	GRPCAddr    string // advertised
	HTTPAddr    string
	Roster      membership.Roster
	Data        *lifecycle.Status // the replica and its data; nil: there are none
	Disk        space.Disk        // zero where the file system does not say
	Freeing     bool              // see api.Disk
	Removed     *datadir.Removed  // nil: it belongs to its cluster
	Clocks      []ClockStatus     // of the peers, by id
	MaxDrift    time.Duration     // that their clocks may be off
	Outbox      outbox.Status     // zero before Start
	Activating  bool              // the log is about to use capabilities that all members support
	// Unfinalized is set if the activation is blocked, because the upgrade to the last release is still held.
	Unfinalized bool
	// TooOld describes each peer that is refused because of its version.
	TooOld []string
	Ready  bool
	// NotReady says why not, one line a reason; empty when ready.
	NotReady []string
	// Warming is set if the member is not ready only because its caches of reads are cold. Data is not nil then.
	Warming bool
	// AsksNonVoter and AsksShards are what it asks for when it joins. Once the roster has the member, that decides.
	AsksNonVoter, AsksShards bool
	// Invited is set if it has seeds through which it can join.
	Invited bool
	// Capabilities are those that it reports to other members.
	Capabilities ident.Capabilities
	Identity     api.Identity
	// Returning is set after a restart until the member has applied the roster in which the leader recorded
	// this boot. That entry follows all those that the member missed.
	Returning bool
}

// Status returns what this member knows now.
func (m *Member) Status() Status {
	id := m.opts.Dir.Member()
	phase, k := m.Local.now()
	s := Status{
		Name: m.opts.Name, ID: id.ID, Cluster: id.Cluster, Incarnation: id.Incarnation, BootEpoch: id.BootEpoch,
		Version: m.opts.Version, StartedAt: m.started, Phase: phase, WaitingFor: m.seeker.Waiting(),
		GRPCAddr: m.opts.GRPCAddr, HTTPAddr: m.opts.HTTPAddr, Roster: m.Roster(), Ready: m.ready.Load(), Disk: m.space.Now(),
		Removed: m.removal.gone(), Clocks: m.clocks.all(), MaxDrift: m.opts.MaxDrift, Capabilities: m.capabilities,
		Freeing: m.freeing.Load(),
	}
	s.Identity.Declared, s.Identity.Others = m.seeker.DeclaredVoter(), m.handler.met.recent(m.opts.Now())
	s.Identity.Marker = m.seeker.Marker()
	s.Identity.AwaitsMarker = m.opts.Marker != nil && s.Identity.Marker == ""
	s.Identity.ManualBootstrap = m.opts.ManualBootstrap || s.Identity.Marker != ""
	s.Identity.Restorer, s.Identity.RestoreStage = m.seeker.RestoreStatus()
	s.Identity.RestoreID = m.seeker.RestoreID()
	s.Identity.JoinsOnly = m.seeker.JoinsOnly() && s.Identity.Restorer == ""
	if !m.opts.Cluster.IsZero() {
		s.Identity.Configured = m.opts.Cluster.String()
	}
	if awaited := m.seeker.Awaited(); !awaited.IsZero() {
		s.Identity.Awaited, s.Identity.Callers = awaited.String(), m.seeker.Caller()
	}
	s.AsksNonVoter, s.AsksShards = m.seeker.Asks()
	s.Invited = m.seeker.Invited()

	applied, _ := m.appliedRoster()
	recorded, isMember := applied.Member(id.ID)
	s.Returning = isMember && id.BootEpoch > 1 && recorded.BootEpoch < id.BootEpoch

	if k != nil {
		if data, ok := k.Status(); ok {
			data.Kept = slices.Concat(data.Kept, m.asides.now())
			s.Data = &data
		}
	}
	if m.delivery != nil {
		s.Outbox = m.delivery.box.Status()
	}
	s.Activating = s.Data != nil && m.activation.pending()
	s.Unfinalized = s.Activating && m.activation.isBlocked(s.Data.Replica.Leader)
	s.TooOld = m.handler.tooOld.describe(s.Roster)
	s.NotReady = append(notReady(s), m.copiesNotReady(s)...)
	if len(s.NotReady) == 0 {
		m.ready.Store(true)
		s.Warming = s.Data != nil && m.warmer.delaysReadiness()
	}
	if s.Warming {
		s.NotReady = []string{"this member is warming its read caches; writes do not wait for that"}
	}
	s.Ready = len(s.NotReady) == 0
	return s
}

// notReady says why a member must get no traffic. s.Ready holds whether it was ready since its
// replica was opened: contact with a leader and catching up are asked for once, so that all members stay ready if they lose their leader.
func notReady(s Status) []string {
	var why []string
	switch s.Phase {
	case PhaseWaiting:
		why = append(why, "the cluster is not initialized yet")
	case PhaseRemoved:
		why = append(why, "removed: this member no longer belongs to a cluster; to join again, it needs an empty data directory")
		if s.Outbox.Pending > 0 {
			why = append(why, fmt.Sprintf("its outbox still has %d ack=local writes; it hands them over once it reaches a member, so do not empty the directory yet", s.Outbox.Pending))
		}
	case PhaseJoining:
		why = append(why, "this member has not joined its cluster yet")
	case PhaseStopped:
		why = append(why, "stopping")
	}
	if s.Phase == PhaseWaiting || s.Phase == PhaseJoining {
		for _, w := range s.WaitingFor {
			if w.Name == s.Name { // The cause is here, or the reason names the other member.
				why = append(why, "waits: "+w.Reason)
			} else {
				why = append(why, fmt.Sprintf("waits for %s: %s", w.Name, w.Reason))
			}
		}
	}
	if _, member := s.Roster.Member(s.ID); s.Phase == PhaseServing && s.Roster.Removed(s.ID) && !member {
		why = append(why, fmt.Sprintf("removed: this member is not in roster version %d", s.Roster.Version))
	}
	if s.Data == nil {
		return why
	}
	switch r := s.Data.Replica; {
	case s.Data.Quarantine != nil:
		why = append(why, fmt.Sprintf("the replica is quarantined (%s)", s.Data.Quarantine.Cause))
	case s.Data.Installing && s.Phase == PhaseJoining:
		why = append(why, "the replica has no data yet")
	case s.Data.Installing:
		why = append(why, "the replica is being reseeded")
	case s.Ready:
	case isForming(r):
		why = append(why, formingReason)
	case r.Leader == 0:
		why = append(why, "no contact with a leader yet")
		why = append(why, s.TooOld...)
	case catchesUp(s):
		why = append(why, fmt.Sprintf("the replica is catching up: it has applied %d of %d entries", r.Applied, r.LeaderLast))
	case s.Unfinalized:
		why = append(why, fmt.Sprintf("the upgrade to %s was never finalized; restart this member with %[1]s, and run tidalctl upgrade finalize", ident.LastRelease))
	case s.Activating:
		why = append(why, "the cluster is activating its capabilities")
	case s.Roster.NameOf(s.ID) == "":
		why = append(why, "the replica is catching up: it has not applied the admission of this member yet")
	case replacing(s.Roster, s.ID):
		why = append(why, "this member has not yet taken over its previous disk's vote; see tidalctl why "+s.Name)
	}
	return why
}

// catchesUp reports whether the replica of s, which has a leader, is too far behind to become ready.
func catchesUp(s Status) bool {
	r := &s.Data.Replica
	hasNothing := r.Applied <= bootstrap.FirstEntry.Index || r.LeaderLast == 0
	// The member may have served these entries before it crashed, and a few of them can take seconds. With a full disk it may never get
	// there, and still serves what it has.
	replays := r.Applied < min(r.LastAtOpen, r.LeaderLast) && !s.Disk.Full
	return hasNothing || replays || r.LeaderLast > r.Applied+readyLag
}

// replacing reports whether a member is a learner whose predecessor is still a voter. If another disk were taken away now, two
// voters would be gone.
func replacing(r membership.Roster, id ident.MemberID) bool {
	named := r.AllNamed(r.NameOf(id))
	return len(named) > 1 && named[0].ID != id
}

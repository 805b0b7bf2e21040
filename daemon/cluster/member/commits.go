package member

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member/outage"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// confirmTimeout limits one attempt to confirm leadership after a gap.
const confirmTimeout = 10 * time.Second

// commitWatch feeds this member's observations to its outage.Tracker.
type commitWatch struct {
	*Member
	restarted bool // whether the process found existing data
	loaded    bool
	applied   uint64    // at the last sample
	sampledAt time.Time // when the last sample ended
	awakeAt   time.Time // when the process started, or last resumed
}

func (m *Member) instant() outage.Instant {
	return outage.Instant{Monotonic: time.Now(), Wall: m.opts.Now()}
}

// watchCommits measures the cluster's outages until ctx is cancelled.
func (m *Member) watchCommits(ctx context.Context, restarted bool) {
	defer m.commits.Stop()

	w := commitWatch{Member: m, restarted: restarted, awakeAt: time.Now()}
	for range m.opts.Beat.Ticks(ctx, outage.SampleEvery) {
		if r := m.Participating(); r != nil {
			w.sample(ctx, r)
		}
		w.sampledAt = time.Now()
	}
}

func (w *commitWatch) sample(ctx context.Context, r *replica.Replica) {
	status := r.Status()
	if !w.loaded {
		w.load(status)
	}
	hadLeader := status.AppliedTerm > 1 // Term 1 holds only the cluster's initial state.
	if hadLeader && !w.restarted {
		w.commits.SawFirstLeader(w.instant())
	}

	overdue := w.commits.Overdue(time.Now())
	wasFrozen := !w.sampledAt.IsZero() && time.Since(w.sampledAt) > api.ShortestOutage
	if wasFrozen && overdue {
		w.commits.Explain(api.OutageFrozen, nil)
		w.awakeAt = time.Now()
	}

	leads := status.State == raft.StateLeader
	diskFull := leads && r.LacksRoom()
	commits := leads && !diskFull && canCommit(status, w.applied, w.awaitsDisk)
	w.applied = status.Applied

	switch {
	case commits:
		if !overdue || confirmsLeadership(ctx, r, status.Term) {
			isQuorum := func(reported func(ident.MemberID) bool) bool { return isQuorum(status, reported) }
			w.recordOutage(w.commits.Committed(w.instant(), status.Term, isQuorum))
		}
	case status.Leader != 0 && !leads:
		// A follower receives its marks from the leader.
	case diskFull:
		w.commits.Explain(api.OutageDiskFull, nil)
	case overdue && time.Since(w.awakeAt) > api.ShortestOutage: // Until then, it has not had time to reach its peers.
		w.commits.Explain(outage.Diagnose(w.voters(status.Leader)))
	}
}

// load passes the mark from before the restart to the tracker.
func (w *commitWatch) load(status replica.Status) {
	var stored outage.Stored
	if w.restarted {
		stored = outage.Stored{Boot: w.opts.Dir.Member().BootEpoch, Term: status.Term}
		if status.StampAtOpen != 0 {
			stored.LastEntry = time.UnixMilli(status.StampAtOpen.Millis())
		}
		if w.opts.StoredCheckpoint != nil {
			_ = json.Unmarshal(w.opts.StoredCheckpoint(), &stored.Checkpoint) // Without one, the log gives a looser bound.
		}
	}

	w.commits.Load(w.instant(), stored)
	w.loaded = true
}

// canCommit reports whether the leader whose status is s has applied entries beyond appliedBefore or, if it is
// idle, is in contact with a quorum whose disks work.
func canCommit(s replica.Status, appliedBefore uint64, awaitsDisk func(ident.MemberID) bool) bool {
	switch {
	case s.AppliedTerm != s.Term:
		return false
	case s.Applied > appliedBefore:
		return true
	}

	stores := func(id ident.MemberID) bool { return s.ProgressOf(id).Follows() && !awaitsDisk(id) }
	return s.Applied >= s.Last && !awaitsDisk(s.Leader) && isQuorum(s, stores)
}

// awaitsDisk reports whether the disk of member id is overdue with a sync. In a quiet cluster, that is its disk test.
func (w *commitWatch) awaitsDisk(id ident.MemberID) bool {
	measured := w.monitor.Judged().Heard(id)
	return measured != nil && measured.Sync.WaitingMS >= forecast.LateMS
}

// isQuorum reports whether the leader whose status is s forms a quorum with the peers that count.
func isQuorum(s replica.Status, counts func(ident.MemberID) bool) bool {
	return membership.QuorumOf(s.Conf, func(id ident.MemberID) bool { return id == s.Leader || counts(id) }).Reached()
}

// confirmsLeadership uses Raft's ReadIndex to check that r still leads term.
func confirmsLeadership(ctx context.Context, r *replica.Replica, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()

	_, err := r.ReadIndex(ctx)
	status := r.Status()
	return err == nil && status.State == raft.StateLeader && status.Term == term
}

// voters returns this member's view of the voters, from the measurements that the live status uses too.
func (w *commitWatch) voters(leader ident.MemberID) (voters []outage.Voter) {
	self := w.opts.Dir.Member().ID
	judged := w.monitor.Judged()
	connected := w.handler.connected.all()
	unheard := judged.Measured(self).Unheard

	for _, x := range w.Roster().Members {
		if x.Role != membership.RoleVoter {
			continue
		}
		reachable := x.ID == self || slices.Contains(connected, x.ID) && !slices.Contains(unheard, x.ID.String())
		voters = append(voters, outage.Voter{Name: x.Name, Leader: x.ID == leader, Unreachable: !reachable, Measured: judged.Measured(x.ID)})
	}
	return voters
}

// recordOutage adds o to the journal, unless it is nil.
func (m *Member) recordOutage(o *api.Outage) {
	if o != nil {
		m.opts.Journal.Add(journal.ClusterOutage(*o))
	}
}

// Checkpoint returns what Options.StoredCheckpoint should return after a restart, or nil if there is nothing new.
func (m *Member) Checkpoint() []byte {
	checkpoint := m.commits.Checkpoint(m.instant(), m.opts.Dir.Member().BootEpoch)
	if checkpoint == nil {
		return nil
	}

	encoded, _ := json.Marshal(checkpoint) // It holds only strings, integers and a time.
	return encoded
}

package member

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

const (
	// probeEntryWait is the longest wait for a probe entry. By its end, the status reports a hung disk as stuck.
	probeEntryWait = (progress.StuckMS + 500) * time.Millisecond
	probeEntryPoll = 5 * time.Millisecond
)

// probeEntry is an entry that the leader has appended to find out which members can store one.
type probeEntry struct {
	term, index uint64
	awaited     []ident.MemberID
}

// unconfirmed returns the awaited members that lack p according to s, the leader's status. It omits those that are
// already known to store nothing, because they need a snapshot or have a full disk.
func (p probeEntry) unconfirmed(s replica.Status) (ids []ident.MemberID) {
	if s.Term != p.term {
		return nil
	}

	for _, id := range p.awaited {
		follower := s.ProgressOf(id)
		leaderLacks := id == s.Leader && s.Durable < p.index

		// NeedsSnapshot is also set for a member that has not responded in this term.
		isExcused := follower.Active && follower.NeedsSnapshot || follower.Full
		followerLacks := id != s.Leader && !isExcused && follower.Match < p.index
		if leaderLacks || followerLacks {
			ids = append(ids, id)
		}
	}
	return ids
}

// pendingFor returns the unconfirmed members of p that are running. A member that cannot store the current term sends
// no Raft responses, but it still reports, and the status counts it as up.
func (m *Member) pendingFor(p probeEntry, s replica.Status) []ident.MemberID {
	return slices.DeleteFunc(p.unconfirmed(s), func(id ident.MemberID) bool {
		isRunning := id == s.Leader || s.ProgressOf(id).Active || m.monitor.Judge().Reports(id)
		return !isRunning
	})
}

// awaitProbe returns when no member is pending for p, its proposal has failed, or ctx ends.
func (m *Member) awaitProbe(ctx context.Context, p probeEntry, r *replica.Replica, proposed *replica.Change) {
	poll := time.NewTicker(probeEntryPoll)
	defer poll.Stop()

	for len(m.pendingFor(p, r.Status())) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-proposed.Done():
			if _, err := proposed.Result(); err != nil {
				return
			}
		case <-poll.C:
		}
	}
}

// ProbeVoters appends an entry that has no effect, and waits until the voters have stored it, along with any non-voter
// named in also. It returns the names of those that have not done so after a few seconds, or when ctx ends. Until they
// store it, no safety check relies on them.
//
// It does not wait for a commit, or for members that are already known to be down or slow, so it does not delay a
// repair. It returns a *command.NotLeaderError unless this member is the leader.
func (m *Member) ProbeVoters(ctx context.Context, also ...string) (unconfirmed []string, err error) {
	r, err := m.Replica()
	if err != nil {
		return nil, err
	}

	// Any entry after the current end of the log is proof enough, even if a client's write gets there first.
	before := r.Status()
	probe := probeEntry{term: before.Term, index: before.Last + 1}
	if before.Leader == m.opts.Dir.Member().ID && r.CheckRoomForDeletions() != nil {
		return nil, nil // The remaining space is reserved for repairs, and the checks already count full disks.
	}
	proposed, err := r.BeginPropose(command.EncodeProbe(), nil)
	if err != nil {
		return nil, err
	}

	roster, judged := m.Roster(), m.monitor.Judge()
	for _, x := range roster.Members {
		isNeeded := x.Role == membership.RoleVoter || slices.Contains(also, x.Name)
		if isNeeded && !judged.Late(x.ID) {
			probe.awaited = append(probe.awaited, x.ID)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, probeEntryWait)
	defer cancel()
	m.awaitProbe(ctx, probe, r, proposed)

	// Raft drops proposals during a leadership transfer, and no member is to blame for that.
	after := r.Status()
	if after.Last < probe.index {
		return nil, nil
	}

	for _, id := range m.pendingFor(probe, after) {
		m.failedProbes.add(id, probe)
		unconfirmed = append(unconfirmed, roster.NameOf(id))
	}
	return unconfirmed, nil
}

// failedProbes holds the last probe entry that each member did not store in time. It is safe for concurrent use.
type failedProbes struct {
	byMember sync.Map // from ident.MemberID to probeEntry
}

// add records that member id has not stored p in time.
func (f *failedProbes) add(id ident.MemberID, p probeEntry) {
	p.awaited = []ident.MemberID{id}
	f.byMember.Store(id, p)
}

// unconfirmed returns the value of api.Measurements.Unconfirmed for the replica whose status is s.
func (f *failedProbes) unconfirmed(s replica.Status) (ids []string) {
	for _, failed := range f.byMember.Range {
		for _, id := range failed.(probeEntry).unconfirmed(s) {
			ids = append(ids, id.String())
		}
	}
	slices.Sort(ids)
	return ids
}

// Followers is prober.Followers without the members that store no entries. A member with a hung disk still responds.
func (o others) Followers(ctx context.Context, ids []ident.MemberID) map[ident.MemberID]bool {
	return o.prober.Followers(ctx, slices.DeleteFunc(slices.Clone(ids), o.m.monitor.Judge().StoresNothing))
}

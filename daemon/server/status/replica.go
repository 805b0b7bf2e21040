package status

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// stateClosed is the state of a replica that takes part in nothing.
const stateClosed = "closed"

// groupOf describes the replica of a member with this role, and its data.
func groupOf(g lifecycle.Status, role string, now time.Time) api.GroupStatus {
	r := g.Replica
	out := api.GroupStatus{
		Group: api.LogGroup, Role: role, State: stateText(r.State), Term: r.Term,
		FirstIndex: r.First, LastIndex: r.Last, DurableIndex: r.Durable, CommitIndex: r.Commit, AppliedIndex: r.Applied,
		AppliedWrites: r.AppliedWrites,
	}
	if !r.UnsyncedSince.IsZero() && !g.Closed {
		out.UnsyncedMS = millisSince(r.UnsyncedSince, now)
	}
	for _, p := range r.Progress {
		if p.Match == 0 { // a new leader does not know it yet
			continue
		}
		if out.AckedIndex == nil {
			out.AckedIndex = map[string]uint64{}
		}
		out.AckedIndex[p.ID.String()] = p.Match
	}
	if q := g.Quarantine; q != nil {
		out.Quarantine = quarantineOf(q, !g.Closed)
		out.Quarantine.EndsWith = endsWith(q, g.Manual)
	}
	if g.Closed {
		out.State = stateClosed
	} else {
		out.Check = DigestOf(g.Digest)
		out.Digest = out.Check.Sum
	}
	if s := g.Reseed; s != nil {
		out.ReseedRequired, out.Reseed = true, &api.Reseed{Reason: s.Reason, Since: s.Since.UTC(), Phase: string(s.Phase), InARow: s.InARow, NeedBytes: s.NeedBytes}
		if s.Refused != "" {
			out.Reseed.Refused = &s.Refused
		}
		if s.Failure != "" {
			out.Reseed.Failure = &s.Failure
		}
	}
	if i := g.Install; i != nil {
		out.Install = InstallOf(*i)
	}
	out.Scrub, out.Kept, out.Reseeds = scrubOf(g.Scrub), KeptOf(g.Kept), g.Reseeds
	if r.Leader != 0 && !g.Closed {
		id := r.Leader.String()
		out.Leader = &id
	}
	out.LeaderLast, out.LeaderAgeMS = LastContact(r, now)
	return out
}

// LastContact returns the newest last index that is known of the present leader, and how many milliseconds ago the last
// contact with a leader was; nil if there was none. For a leader it is 0.
func LastContact(s replica.Status, now time.Time) (last *uint64, age *int64) {
	if s.State == raft.StateLeader {
		return new(s.Last), new(int64(0))
	}
	if s.LeaderLast != 0 {
		last = new(s.LeaderLast)
	}
	if !s.LeaderContact.IsZero() {
		age = new(millisSince(s.LeaderContact, now))
	}
	return last, age
}

func stateText(s raft.StateType) string {
	switch s {
	case raft.StateLeader:
		return "leader"
	case raft.StateCandidate:
		return "candidate"
	case raft.StatePreCandidate:
		return "pre_candidate"
	}
	return "follower"
}

func quarantineOf(q *lifecycle.Quarantine, votes bool) *api.Quarantine {
	out := &api.Quarantine{Cause: string(q.Cause), Detail: q.Detail, Since: q.Since.UTC(), Votes: votes}
	if q.IsLost && !q.Reopens { // The original cause only says which operation noticed it first.
		out.Cause = api.CauseLostGroup
	}
	if e := q.Evidence; e != nil {
		out.Evidence = &api.Evidence{Index: e.Index, Own: e.Own, Right: e.Right, Agree: []string{}}
		for _, id := range e.Agree {
			out.Evidence.Agree = append(out.Evidence.Agree, id.String())
		}
	}
	return out
}

// endsWith returns what ends a quarantine. manual says that a reseed waits for an operator.
func endsWith(q *lifecycle.Quarantine, manual bool) string {
	switch {
	case q.Reopens:
		return api.EndsWithReopen
	case q.Cause == lifecycle.CauseUpgradeRequired:
		return api.EndsWithUpgrade
	case q.IsLost, !q.Cause.Conduct().Heals:
		return api.EndsWithReplacement
	case manual:
		return api.EndsWithManualReseed
	}
	return api.EndsWithReseed
}

// DigestOf describes the result of the last comparison of a state.
func DigestOf(d integrity.Status) *api.Digest {
	out := &api.Digest{State: d.State, Version: d.Version}
	if d.Index != 0 {
		out.Index, out.Sum = new(d.Index), new(fmt.Sprintf("%x", d.Sum))
	}
	if d.Verified != 0 {
		out.VerifiedIndex = new(d.Verified)
	}
	if !d.Since.IsZero() {
		out.Since = new(d.Since.UTC())
	}
	return out
}

func scrubOf(s integrity.ScrubStatus) *api.Scrub {
	out := &api.Scrub{Running: s.Running, Bytes: s.Bytes}
	if !s.At.IsZero() {
		out.At, out.Index = new(s.At.UTC()), new(s.Index)
	}
	return out
}

// KeptOf describes replaced data that quarantines kept.
func KeptOf(all []datadir.Kept) []api.Kept {
	out := make([]api.Kept, 0, len(all))
	for _, k := range all {
		x := api.Kept{Name: k.Name, Reason: k.Reason, Bytes: k.Bytes}
		if k.Since != 0 {
			x.Since = new(time.UnixMilli(k.Since).UTC())
		}
		out = append(out, x)
	}
	return out
}

// InstallOf describes a snapshot that is being received, and how long the rest takes at the rate so far, if that is known.
func InstallOf(i lifecycle.InstallStatus) *api.Install {
	out := &api.Install{Bytes: i.Bytes, Total: i.Total, Rate: i.Rate}
	if i.Rate > 0 && i.Total > 0 {
		out.ETAMS = new((i.Total - min(i.Bytes, i.Total)) * 1000 / i.Rate)
	}
	return out
}

// DiskOf describes the disk of a member, as a recovery needs it, without what only a running member knows.
func DiskOf(s recovery.Extent) api.RecoverView {
	id := s.Identity
	v := api.RecoverView{
		Name: id.Name, ID: IDText(id.ID), ClusterID: id.Cluster.String(), Incarnation: id.Incarnation.String(), BootEpoch: id.BootEpoch,
		Group: api.LogGroup, Term: s.Term, Last: api.EntryRef{Term: s.Last.Term, Index: s.Last.Index},
		CommitIndex: s.Commit, AppliedIndex: s.Applied, History: s.Roster.History.String(), Roster: RosterOf(s.Roster),
		Shards: len(s.Placement.Shards), Copies: s.Placement.HeldBy(id.ID), CanErase: s.CanErase(), StateUnreadable: s.StateUnreadable,
	}
	if s.Digest.Version != 0 {
		v.Digest = new(s.Digest.Total().String())
	}
	if s.Leader != 0 {
		name := s.Leader.String()
		if m, ok := s.Roster.Member(s.Leader); ok {
			name = m.Name
		}
		v.Leader = &name
	}
	if q := s.Quarantine; q != nil {
		v.Quarantine = quarantineOf(q, s.Votes)
	}
	return v
}

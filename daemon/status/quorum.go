package status

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/lifecycle"
	"github.com/tidaldb/tidal/daemon/membership"
)

// quorum counts the voters that can take a write: with the leader or, where there is none or it is cut off, with the voter that
// most of them reach. That member is the pivot; it is nil if there is none.
func (v *view) quorum() (q membership.Quorum, pivot *Report) {
	if v.leader != "" && v.electing == nil {
		return v.side(v.leading(), together), v.leading()
	}
	return v.largestSide(together)
}

// largestSide counts the voters that can take part with the voter that most of them reach, the pivot. apart names pairs
// that do not reach each other, beside those that a fault separates already.
func (v *view) largestSide(apart func(a, b *Report) bool) (best membership.Quorum, pivot *Report) {
	best = membership.QuorumOf(v.voters(), func(ident.MemberID) bool { return false })
	for _, pos := range v.voters().Voters {
		if r := &v.rows[pos-1]; v.takesPart(r, nil) {
			if q := v.side(r, apart); q.Up > best.Up {
				best, pivot = q, r
			}
		}
	}
	return best, pivot
}

// LargestSide counts the voters of the largest part of a cluster whose members reach each other. apart names pairs that
// do not, beside those that a fault separates already.
func LargestSide(reports []Report, apart func(a, b string) bool) membership.Quorum {
	v := newView(reports)
	q, _ := v.largestSide(func(a, b *Report) bool { return apart(a.Member.Name, b.Member.Name) })
	return q
}

// side counts the voters that can take a write together with pivot.
func (v *view) side(pivot *Report, apart func(a, b *Report) bool) membership.Quorum {
	var up []*Report
	sound, inTime := 0, 0
	for _, pos := range v.voters().Voters {
		if r := &v.rows[pos-1]; v.takesWrites(r, pivot) && !apart(r, pivot) {
			up = append(up, r)
			if g := r.group(); g == nil || g.Quarantine == nil {
				sound++
			}
			if v.progressOf(r).InTime {
				inTime++
			}
		}
	}
	q := membership.QuorumOf(v.voters(), func(pos ident.MemberID) bool { return slices.Contains(up, &v.rows[pos-1]) })
	// A quarantined voter may vote, but it does not serve, so the last sound one never counts as spare.
	spare := min(q.Spare, sound-1, inTime-q.Needed)
	// After a failure, any of these voters may have the longest log, and must then win the election with the voters that it reaches.
	for _, candidate := range up {
		reached := slices.DeleteFunc(slices.Clone(up), func(r *Report) bool {
			return !v.takesPart(r, candidate) || r.rosterLacks(candidate) || candidate.rosterLacks(r)
		})
		spare = min(spare, len(reached)-q.Needed)
	}
	q.Spare = max(spare, 0)
	return q
}

// takesWrites reports whether r would store an entry that pivot sends to it now.
func (v *view) takesWrites(r, pivot *Report) bool {
	if !v.takesPart(r, pivot) {
		return false
	}
	full := r.Local.Disk != nil && r.Local.Disk.Full
	return !full && !r.awaitsSnapshot() && !storesNothing(v.progressOf(r))
}

// awaitsSnapshot reports whether the log of the leader no longer reaches back to that of r, or r has given up its state for
// a snapshot.
func (r *Report) awaitsSnapshot() bool {
	g := r.group()
	return g != nil && g.Reseed != nil && (g.Reseed.Reason == api.ReseedCompacted || g.Reseed.Reason == string(lifecycle.CauseNoRoom))
}

// voters returns the rows of voters by position, from 1, because they have no ids before the cluster is initialized.
func (v *view) voters() *pb.ConfState {
	conf := &pb.ConfState{}
	for i := range v.rows {
		if v.rows[i].Member.Role == api.RoleVoter {
			conf.Voters = append(conf.Voters, uint64(i)+1)
		}
	}
	return conf
}

// takesPart reports whether r can be in one majority with pivot; nil: with any member. A member that responds over HTTP
// but is cut off from the leader of the others can't. During the bootstrap, responding is enough, unless the member has
// lost the data of an existing cluster.
func (v *view) takesPart(r, pivot *Report) bool {
	if !v.initialized {
		return r.Local != nil && (r.Local.Identity == nil || !r.Local.Identity.AwaitsCluster())
	}
	if r.group() == nil || r.closed() || v.leader != "" && r.cutOff() {
		return false
	}
	if pivot == nil || pivot == r {
		return true
	}
	_, apart := separation(r, pivot)
	return !apart && !unlinked(r, pivot)
}

// together is the argument apart of a side that no planned fault divides.
func together(_, _ *Report) bool { return false }

package status

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// picture builds the forecasting model from a status's rows.
func (v *view) picture(regions []api.Region) forecast.Picture {
	p := forecast.PictureOf(api.Status{Regions: regions, BadLinks: v.links})

	// A voter does not connect to a member that is missing from its roster. That is not a network fault, so
	// the status does not list it.
	for i := range v.rows {
		r := &v.rows[i]
		for j := 0; r.Member.Role == api.RoleVoter && j < len(v.rows); j++ {
			other := &v.rows[j]
			if other.Member.Role == api.RoleVoter && r.rosterLacks(other) {
				p.Strangers = append(p.Strangers, api.BadLink{From: r.Member.Name, To: other.Member.Name, Down: true})
			}
		}
	}
	return p
}

// pivot returns the name of the member from whose side the quorum is counted. It is the leader or, if there
// is none or it is cut off, the voter that the most voters can reach.
func (v *view) pivot(p forecast.Picture) string {
	if v.leader != "" && v.electing == nil {
		return v.nameOf(v.leader)
	}
	return p.Pivot()
}

// majorityWithoutLeader returns the value of view.electing.
func (v *view) majorityWithoutLeader() *Report {
	leader := v.leading()
	if leader == nil || !slices.ContainsFunc(v.links, func(l api.BadLink) bool { return l.Drill }) {
		return nil
	}

	p := v.picture(v.regions())
	reached := func(name string) bool {
		q := p.Side(name)
		return q.Up >= q.Needed
	}
	if reached(leader.Member.Name) || !reached(p.Pivot()) {
		return nil
	}

	for i := range v.rows {
		pivot := &v.rows[i]
		if _, apart := separation(leader, pivot); apart && pivot.Member.Name == p.Pivot() && v.present(pivot) {
			return pivot
		}
	}
	return nil
}

// takesPart reports whether r can be in a majority with any member. During the bootstrap, responding is enough, unless the member has
// lost the data of an existing cluster.
func (v *view) takesPart(r *Report) bool {
	if !v.initialized {
		return r.Local != nil && (r.Local.Identity == nil || !r.Local.Identity.AwaitsCluster())
	}

	// If no link explains why it has no contact with the leader of the others, it may have none with any member.
	unexplained := v.leader != "" && v.cutOff(r) && !v.links.Apart(r.Member.Name, v.nameOf(v.leader))
	return v.present(r) && !unexplained
}

// takesEntries reports whether r would store an entry that reaches it now.
func (v *view) takesEntries(r *Report) bool {
	switch {
	case !v.takesPart(r) || storesNothing(v.progressOf(r)):
		return false
	case r.Local == nil:
		return v.leaderHears(r)
	case r.Member.Role == api.RoleVoter && (r.cutOff() && !v.cutOff(r) || v.hasBacklog(r)): // A new entry would time out behind its backlog.
		return false
	}

	full := r.Local.Disk != nil && r.Local.Disk.Full
	return !full && !r.awaitsSnapshot()
}

// leaderHears reports whether r is the leader, or acknowledges its entries.
func (v *view) leaderHears(r *Report) bool {
	leader := v.leading()
	if leader == nil || leader == r {
		return leader == r
	}

	measured := v.measurements(leader)
	if measured == nil {
		return false
	}

	ack, timed := measured.Acks[r.Member.ID]
	return timed && ack.WaitingMS < progress.StuckMS && !slices.Contains(measured.Behind, r.Member.ID)
}

// awaitsSnapshot reports whether r needs a snapshot, because the leader has truncated the entries that it
// needs or because it deleted its state to free disk space.
func (r *Report) awaitsSnapshot() bool {
	g := r.group()
	return g != nil && g.Reseed != nil && (g.Reseed.Reason == api.ReseedCompacted || g.Reseed.Reason == string(lifecycle.CauseNoRoom))
}

package viewmodel

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// ballot returns the voters, ordered so that voters[:up] are the ones that count towards quorum.
//
// up always comes from Status.Quorum.Up, which the headline and `tidalctl status` also print. The rows only
// determine which voters those are, so the graphic cannot contradict the text, whichever tidald version did
// the counting.
func ballot(st *api.Status) (voters []*api.Region, up int) {
	for i := range st.Regions {
		if r := &st.Regions[i]; r.Role == api.RoleVoter {
			voters = append(voters, r)
		}
	}
	able := func(r *api.Region) bool {
		if r.Up != nil {
			return *r.Up
		}
		return r.Reachable && (r.AppliedIndex != nil || st.ClusterID == "") && (st.Leader == nil || !r.Partitioned)
	}
	// Without a leader, the status counts the group around the best-connected voter.
	var side []*api.Region
	for _, pivot := range voters {
		if !able(pivot) {
			continue
		}
		with := slices.DeleteFunc(slices.Clone(voters), func(r *api.Region) bool {
			return !able(r) || st.Leader == nil && (drops(r, pivot) || drops(pivot, r))
		})
		if len(with) > len(side) {
			side = with
		}
	}
	doubt := func(r *api.Region) int {
		switch {
		case slices.Contains(side, r) && !late(r) && !doctor.Impeded(st, *r):
			return 0
		case slices.Contains(side, r):
			return 1
		case r.Reachable:
			return 2
		}
		return 3
	}
	slices.SortStableFunc(voters, func(a, b *api.Region) int { return cmp.Compare(doubt(a), doubt(b)) })
	up = min(max(0, st.Quorum.Up), len(voters))

	// The voters after the bar look spare, so those that are not must come before it.
	if up > st.Quorum.Needed {
		rank := expendability(st, voters[:up])
		slices.SortStableFunc(voters[:up], func(a, b *api.Region) int { return cmp.Compare(rank[a], rank[b]) })
	}
	return voters, up
}

// expendability ranks voters by how well the cluster would do without them: -1 if writes would stop, 1 if someone is about to stop
// them anyway, and otherwise 0.
func expendability(st *api.Status, voters []*api.Region) map[*api.Region]int {
	rank := map[*api.Region]int{}
	if len(st.BadLinks) == 0 && len(st.Drains) == 0 {
		return rank
	}

	picture := forecast.PictureOf(*st)
	for _, r := range voters {
		after := forecast.Of(picture, forecast.Change{Stopped: []string{r.Name}}).After
		switch {
		case len(after.Writers) == 0:
			rank[r] = -1
		case slices.ContainsFunc(st.Drains, func(d api.Drain) bool { return d.MemberID == r.ID }):
			rank[r] = 1
		}
	}
	return rank
}

// drops reports whether a drill makes r drop the messages of peer.
func drops(r, peer *api.Region) bool {
	return slices.ContainsFunc(r.Faults, func(f api.Fault) bool { return f.Effect == api.FaultDrop && f.Peer == peer.Name })
}

func (b *builder) quorum() {
	st, q := b.good.Status, &b.out.Quorum
	if st.Quorum.Voters == 0 { // not known yet
		return
	}
	q.Up, q.Voters, q.Needed, q.Spare = fmt.Sprint(st.Quorum.Up), fmt.Sprint(st.Quorum.Voters), fmt.Sprint(st.Quorum.Needed), fmt.Sprint(st.Quorum.Spare)
	q.Majority = st.Quorum.Needed
	if copies, limits := st.LimitingCopies(); limits {
		q.Limit = words.ShardCopies(copies)
	}
	switch {
	case st.Quorum.Up < st.Quorum.Needed:
		q.Severity = Crit
	case st.Quorum.Spare == 0 && st.Quorum.Voters > 1:
		q.Severity = Warn
	}
	voters, up := ballot(st)
	for i, r := range voters {
		v := Voter{Name: r.Name, Mark: MarkDown}
		switch {
		case i < up && late(r), doctor.Impeded(st, *r):
			v.Mark = MarkSlow
		case i < up:
			v.Mark, v.Leads = MarkUp, r.IsLeader
		case r.Reachable && !r.Partitioned && (r.ReseedRequired || r.HasFullDisk()):
			v.Mark = MarkBusy
		case r.HasPosition():
			v.Mark = MarkCut
		case r.Reachable && r.ReseedRequired:
			v.Mark = MarkBusy
		}
		q.Cells = append(q.Cells, v)
	}
}

package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// links shows which member reaches which other one. Rows and columns have one order, that of the table of members,
// so the diagonal is where a member meets itself. Learners and non-voters have no column, and their rows come last.
func (b *builder) links() {
	st := b.good.Status
	var voters, others []int
	for _, i := range b.ordered(b.Order) {
		if r := &st.Regions[i]; r.Role == api.RoleVoter {
			voters, b.out.Links.Peers = append(voters, i), append(b.out.Links.Peers, r.Name)
		} else {
			others = append(others, i)
		}
	}
	faults := verdict.Faults(b.good.Status)
	for _, i := range append(voters, others...) {
		row := LinkRow{Name: st.Regions[i].Name}
		for _, peer := range b.out.Links.Peers {
			mark := linkMark(&st.Regions[i], peer, faults)
			if b.out.Old && mark != MarkNone {
				mark = MarkUnknown
			}
			row.Marks, row.Trips = append(row.Marks, mark), append(row.Trips, trip(&st.Regions[i], peer, mark))
		}
		b.out.Links.Rows = append(b.out.Links.Rows, row)
	}
}

// trip returns the round trip time of a link that works, or "".
func trip(r *api.Region, peer string, mark Mark) string {
	for _, l := range r.Links {
		if l.Peer == peer && l.RTTMS != nil && (mark == MarkUp || mark == MarkSlow) {
			return words.AgeOf(l.RTTMS)
		}
	}
	return ""
}

// linkMark is how a member reaches a peer.
func linkMark(r *api.Region, peer string, faults []api.Fault) Mark {
	i := slices.IndexFunc(r.Links, func(l api.Link) bool { return l.Peer == peer })
	switch {
	case r.Name == peer:
		return MarkNone
	case slices.ContainsFunc(faults, func(f api.Fault) bool {
		return f.Effect == api.FaultDrop && (f.Member == r.Name && f.Peer == peer || f.Member == peer && f.Peer == r.Name)
	}):
		return MarkCut
	case !r.Reachable || i < 0:
		return MarkUnknown
	case !r.Links[i].Up:
		return MarkDown
	case r.Links[i].RTTMS != nil && *r.Links[i].RTTMS >= slowAnswer.Milliseconds():
		return MarkSlow
	}
	return MarkUp
}

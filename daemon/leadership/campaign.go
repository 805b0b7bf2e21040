package leadership

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
)

// campaignDelay returns how many ticks self waits before it campaigns to replace the lost leader: none for the first of the
// other voters, and for each next one more than a tenth of an election timeout longer. If a round trip and a sync
// take longer than that, elections do not work anyway.
func campaignDelay(r membership.Roster, self, lost ident.MemberID, electionTicks int) int {
	rank := 0
	for _, x := range r.Members {
		if x.Role == membership.RoleVoter && x.ID != lost && x.ID < self {
			rank++
		}
	}
	return rank * (electionTicks/10 + 1)
}

// successors returns the active voters. Those whose clock is right come first, and among them the one that has most of the
// log.
func successors(all []consensus.Progress, clock func(ident.MemberID) bool) []ident.MemberID {
	var fit []candidate
	for _, p := range all {
		if !p.Learner && p.Active {
			fit = append(fit, candidate{id: p.ID, match: p.Match, clock: clock(p.ID)})
		}
	}
	slices.SortStableFunc(fit, candidate.compare)
	ids := make([]ident.MemberID, len(fit))
	for i, c := range fit {
		ids[i] = c.id
	}
	return ids
}

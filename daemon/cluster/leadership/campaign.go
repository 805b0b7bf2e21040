package leadership

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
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

// voters returns the other voters as they have last reported, without asking them.
func voters(all []consensus.Progress, clock func(ident.MemberID) bool, judged *progress.Judgement) []candidate {
	picture := judged.LeaderPicture(all)
	var out []candidate
	for _, p := range all {
		if p.Learner {
			continue
		}

		rank := 0
		for _, other := range all {
			if !other.Learner && picture.Compare(other.ID.String(), p.ID.String()) < 0 {
				rank++
			}
		}

		measured := judged.Measured(p.ID)
		out = append(out, candidate{
			id: p.ID, match: p.Match, active: p.Active, clock: clock(p.ID), room: !p.Full && !measured.Closed,
			rank: rank, unwell: judged.Unwell(p.ID), recovering: measured.Recovering,
			worstMS: max(measured.Tick.WorstMS(), measured.Sync.WorstMS(), measured.Apply.WorstMS()),
		})
	}
	return out
}

// successors returns the active voters, in the order of candidate.compare.
func successors(all []consensus.Progress, clock func(ident.MemberID) bool, judged *progress.Judgement) []ident.MemberID {
	fit := slices.DeleteFunc(voters(all, clock, judged), func(c candidate) bool { return !c.active })
	slices.SortStableFunc(fit, candidate.compare)
	ids := make([]ident.MemberID, len(fit))
	for i, c := range fit {
		ids[i] = c.id
	}
	return ids
}

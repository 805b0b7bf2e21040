package leadership

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// One of the other voters campaigns at once, and no two at the same time.
func TestCampaignDelay(t *testing.T) {
	var r membership.Roster
	for id, role := range []membership.Role{membership.RoleVoter, membership.RoleVoter, membership.RoleLearner, membership.RoleVoter} {
		r.Members = append(r.Members, membership.Member{ID: ident.MemberID(id + 1), Role: role})
	}
	for _, tc := range []struct {
		self, lost ident.MemberID
		want       int
	}{{2, 1, 0}, {4, 1, 2}, {1, 2, 0}, {4, 2, 2}, {1, 4, 0}, {2, 4, 2}, {4, 3, 4}} {
		if got := campaignDelay(r, tc.self, tc.lost, 10); got != tc.want {
			t.Errorf("%s in the place of %s stands after %d ticks, want %d", tc.self, tc.lost, got, tc.want)
		}
	}
}

func TestSuccessors(t *testing.T) {
	all := []consensus.Progress{
		{ID: 2, Match: 5, Active: true}, {ID: 3, Match: 9, Active: true}, {ID: 4, Match: 99, Active: true, Learner: true}, {ID: 5, Match: 10},
		{ID: 6, Match: 11, Active: true},
	}
	right := func(id ident.MemberID) bool { return id != 6 }
	if got := successors(all, right, &progress.Judgement{}); !slices.Equal(got, []ident.MemberID{3, 2, 6}) {
		t.Errorf("successors = %v, want the active voters, the longest log first, and last the one whose clock is wrong", got)
	}
}

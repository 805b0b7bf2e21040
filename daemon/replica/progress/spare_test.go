package progress

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
)

func TestCostSpare_NamesFollowersOnlyIfNoVoterCanBeLost(t *testing.T) {
	for name, c := range map[string]struct {
		voters ident.MemberID // The first one leads.
		down   [][2]ident.MemberID
		want   []ident.MemberID
	}{
		"all links work":              {3, nil, nil},
		"between two followers":       {3, [][2]ident.MemberID{{2, 3}}, []ident.MemberID{2, 3}},
		"from the leader":             {3, [][2]ident.MemberID{{1, 3}}, []ident.MemberID{3}},
		"one link among five voters":  {5, [][2]ident.MemberID{{2, 3}}, nil},
		"two voters have none to use": {2, [][2]ident.MemberID{{2, 1}}, nil},
	} {
		j := Judgement{members: map[ident.MemberID]Member{}}
		for id := ident.MemberID(1); id <= c.voters; id++ {
			j.order = append(j.order, id)
			j.members[id] = Member{ID: id.String(), Voter: true, Leader: id == 1}
		}
		for _, link := range c.down {
			j.links = append(j.links, api.BadLink{From: link[0].String(), To: link[1].String(), Down: true})
		}

		if got := j.CostSpare(); !slices.EqualFunc(got, c.want, func(a string, b ident.MemberID) bool { return a == b.String() }) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

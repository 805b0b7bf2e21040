package progress

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// judgementOf returns that of the last of some voters, of which the first leads, and their names.
func judgementOf(voters ident.MemberID) (*Judgement, map[string]string) {
	j, names := &Judgement{self: voters, members: map[ident.MemberID]Member{}}, map[string]string{}
	for id := ident.MemberID(1); id <= voters; id++ {
		j.order = append(j.order, id)
		j.members[id] = Member{ID: id.String(), Voter: true, Leader: id == 1, Measured: &api.Measurements{}}
		names[id.String()] = fmt.Sprint("db", uint64(id))
	}
	return j, names
}

func TestWithdrawn_IsOneFollowerIfNoVoterCanBeLost(t *testing.T) {
	down, slow := api.BadLink{Down: true}, api.BadLink{Slow: true, DelayMS: 2000}
	for name, c := range map[string]struct {
		voters ident.MemberID
		fault  api.BadLink
		links  [][2]ident.MemberID
		want   string
	}{
		"all links work":                {3, down, nil, ""},
		"between two followers":         {3, down, [][2]ident.MemberID{{3, 2}}, "db3"},
		"too slow for an election":      {3, slow, [][2]ident.MemberID{{2, 3}}, "db3"},
		"from the leader":               {3, down, [][2]ident.MemberID{{1, 2}}, "db2"},
		"one link among five voters":    {5, down, [][2]ident.MemberID{{2, 3}}, ""},
		"all between four followers":    {5, down, [][2]ident.MemberID{{2, 3}, {2, 4}, {2, 5}, {3, 4}, {3, 5}, {4, 5}}, "db5"},
		"two voters have none to spare": {2, down, [][2]ident.MemberID{{2, 1}}, ""},
	} {
		j, names := judgementOf(c.voters)
		for _, ends := range c.links {
			link := c.fault
			link.From, link.To = ends[0].String(), ends[1].String()
			j.links = append(j.links, link)
		}

		if got := names[j.chooseWithdrawn(names)]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWithdrawn_IsLearntFromTheLeaderAlone(t *testing.T) {
	for _, reporter := range []ident.MemberID{1, 2} {
		j, _ := judgementOf(5)
		j.members[reporter].Measured.Withdrawn = j.self.String()
		if got := j.IsWithdrawn(); got != (reporter == 1) {
			t.Errorf("after the report of member %d, it is withdrawn: %t", reporter, got)
		}
	}
}

func TestWithdrawn_WaitsForCurrentReportsUnlessItHasJustStarted(t *testing.T) {
	links := map[byte]api.Measurements{
		'o': {Links: map[string]api.LinkMeasurements{"2": {}}},
		'c': {Links: map[string]api.LinkMeasurements{"2": {Closed: true}}},
		'w': {Links: map[string]api.LinkMeasurements{"2": {Forward: api.Timing{WaitingMS: 4000}}}},
		'u': {Links: map[string]api.LinkMeasurements{"2": {}}, Unheard: []string{"2"}},
	}

	// Each letter is a second, in which the member's own link is open, closed, unheard, or has an empty write waiting.
	// An x marks one in which it is chosen, or withdraws, and an l one in which only the leader has chosen it.
	for name, c := range map[string]struct{ own, chosen, withdraws string }{
		"only a report says so":        {"oooo", ".xx.", "...."},
		"the reports go on":            {"ooooo", ".xxxx", "...xx"},
		"the peer has crashed":         {"occc", ".xx.", "...."},
		"the others still reach it":    {"ouuuu", ".xxxx", "...xx"},
		"the reports outlast a repair": {"occooo", ".xxxx.", "......"},
		"the leader's word is stale":   {"occooooo", ".xxxxll.", "........"},
		"only the leader sees a fault": {"ooooo", ".llll", "...xx"},
		"only its messages were lost":  {"owwooo", ".xxxx.", "......"},
		"its stream has never been up": {"ccoo", "xxx.", "xx.."},
	} {
		var h hearsay
		got := []byte(strings.Repeat(".", len(c.own)))
		for i := range got {
			isChosen, agrees := c.chosen[i] != '.', c.chosen[i] == 'x'
			if waits := h.follow(time.Unix(int64(i), 0), links[c.own[i]], isChosen, agrees); isChosen && !waits {
				got[i] = 'x'
			}
		}
		if string(got) != c.withdraws {
			t.Errorf("%s: it withdraws in %q, want %q", name, got, c.withdraws)
		}
	}
}

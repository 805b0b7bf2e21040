package lifecycle

import (
	"maps"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// The table of design 4.8.
func TestCause_Conduct(t *testing.T) {
	t.Parallel()
	want := map[Cause]Conduct{
		CauseDivergent:        {Votes: true, Applies: true, LastResort: true, Heals: true},
		CauseStateError:       {Votes: true, Applies: false, LastResort: true, Heals: true},
		CauseUpgradeRequired:  {Votes: true, Applies: false, LastResort: true, Heals: false},
		CauseNoRoom:           {Votes: true, Applies: false, LastResort: true, Heals: true},
		CauseLogCorrupt:       {Heals: true},
		CauseLogWrite:         {Heals: true},
		CauseCommittedMissing: {Heals: true},
		CauseAmnesia:          {},
		CauseVotesBehind:      {},
		CauseDuplicate:        {},
		CauseFormerHistory:    {},
		CauseForked:           {},
		CauseAssertion:        {},
	}
	for _, c := range Causes() {
		if got, ok := want[c]; !ok || c.Conduct() != got {
			t.Errorf("conduct of %s = %+v, want %+v", c, c.Conduct(), got)
		}
	}
	if len(want) != len(Causes()) {
		t.Errorf("%d causes, the table has %d", len(Causes()), len(want))
	}
}

// Any replica that applies or leads also votes.
func TestCause_LeadingNeedsVoting(t *testing.T) {
	t.Parallel()
	for _, c := range Causes() {
		if x := c.Conduct(); (x.Applies || x.LastResort) && !x.Votes {
			t.Errorf("conduct of %s is %+v", c, x)
		}
	}
}

func TestPermission(t *testing.T) {
	t.Parallel()
	voters := func(ids ...uint64) *pb.ConfState { return &pb.ConfState{Voters: ids} }
	acked := func(ids ...ident.MemberID) map[ident.MemberID]bool {
		all := map[ident.MemberID]bool{}
		for _, id := range ids {
			all[id] = true
		}
		return all
	}
	for _, tc := range []struct {
		name string
		p    permission
		ok   bool
	}{
		{"the others are there", permission{self: 1, asker: 2, conf: voters(1, 2, 3), acked: acked(2, 3)}, true},
		{"another one is away", permission{self: 1, asker: 2, conf: voters(1, 2, 3), acked: acked(2)}, false},
		{"another one is being installed", permission{self: 1, asker: 2, conf: voters(1, 2, 3), acked: acked(2, 3), holder: 3}, false},
		{"it holds the permit itself", permission{self: 1, asker: 2, conf: voters(1, 2, 3), acked: acked(2, 3), holder: 2}, true},
		{"another one is away, and nothing is committed before it is installed", permission{self: 1, asker: 2, conf: voters(1, 2, 3), acked: acked(2), starved: true}, true},
		{"starved, and another one is being installed", permission{self: 1, asker: 2, conf: voters(1, 2, 3), acked: acked(2, 3), holder: 3, starved: true}, false},
		{"two voters", permission{self: 1, asker: 2, conf: voters(1, 2), acked: acked(2)}, true},
		{"four voters, one away", permission{self: 1, asker: 2, conf: voters(1, 2, 3, 4), acked: acked(2, 3)}, false},
		{"five voters, one away", permission{self: 1, asker: 2, conf: voters(1, 2, 3, 4, 5), acked: acked(2, 3, 4)}, true},
		{"joint", permission{self: 1, asker: 2, conf: &pb.ConfState{Voters: []uint64{1, 2, 4}, VotersOutgoing: []uint64{1, 2, 3}}, acked: acked(2, 4)}, false},
	} {
		if why := tc.p.refused(); (why == "") != tc.ok {
			t.Errorf("%s: refused %q, want permitted %t", tc.name, why, tc.ok)
		}
	}
}

// For any set of voters: when a replica is closed with a permit, a majority of three or more remains.
func TestPermission_LeavesAMajority(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := permission{self: 1, conf: &pb.ConfState{}, acked: map[ident.MemberID]bool{}}
		n := rapid.Uint64Range(3, 9).Draw(t, "voters")
		for id := uint64(1); id <= n; id++ {
			p.conf.Voters = append(p.conf.Voters, id)
			p.acked[ident.MemberID(id)] = rapid.Bool().Draw(t, "acked")
		}
		p.asker = ident.MemberID(rapid.Uint64Range(2, n).Draw(t, "asker"))
		left := 1
		for _, id := range slices.Sorted(maps.Keys(p.acked)) {
			if id != 1 && id != p.asker && p.acked[id] {
				left++
			}
		}
		if permitted, majority := p.refused() == "", left >= membership.Majority(int(n)); permitted != majority {
			t.Fatalf("%+v: permitted %t, %d of %d are left", p, permitted, left, n)
		}
	})
}

// A permit ends with its window, with the term, and when its holder is open again.
func TestPermits_End(t *testing.T) {
	t.Parallel()
	const window = time.Second
	now := time.Unix(1_000, 0)
	var p permits
	holding := func(term uint64, now time.Time) (holder ident.MemberID) {
		p.give(9, term, now, window, func(h ident.MemberID) string { holder = h; return "only to look" })
		return holder
	}
	if why := p.give(2, 7, now, window, func(ident.MemberID) string { return "" }); why != "" {
		t.Fatal(why)
	}
	if got := holding(7, now); got != 2 {
		t.Errorf("%s holds it, want 2", got)
	}
	if got := holding(8, now); got != 0 {
		t.Errorf("in the next term %s holds it", got)
	}
	if got := holding(7, now.Add(window)); got != 0 {
		t.Errorf("after the window %s holds it", got)
	}
	p.opened(3)
	if got := holding(7, now); got != 2 {
		t.Errorf("after another one opened %s holds it, want 2", got)
	}
	p.opened(2)
	if got := holding(7, now); got != 0 {
		t.Errorf("after it opened %s holds it", got)
	}
}

package reconfig

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A shard gives up a copy only for one that certainly exists, and was up to date when it was reported.
func TestShards_GiveUpACopyForAnotherOne(t *testing.T) {
	now := time.Unix(1_765_000_000, 0)
	v := membership.View{Now: now, Self: 1, Last: 9_000, Seen: map[ident.MemberID]membership.Seen{}}
	for id := ident.MemberID(1); id <= 3; id++ {
		v.Roster.Members = append(v.Roster.Members, membership.Member{ID: id, Role: membership.RoleVoter})
		v.Seen[id] = membership.Seen{Active: true, LastContact: now, Since: now}
	}
	p := shard.New(3, []ident.MemberID{1, 2, 3}, 2)
	for i, members := range [][]ident.MemberID{{1, 2, 3}, {1, 3}, {1, 2}} { // shard 1 moves from member 1 to member 3
		p.Shards[i].Members = members
	}
	report := func(applied, durable, last uint64) copies.Holder {
		return copies.Holder{CopyReport: peer.CopyReport{Applied: applied, Durable: durable}, Last: last}
	}
	for _, tc := range []struct {
		name  string
		third copies.Holder
		moves bool
	}{
		{"it is up to date", report(9_000, 8_900, 9_000), true},
		{"it was up to date when it was reported", report(7_000, 6_900, 7_100), true},
		{"it is behind", report(6_500, 6_400, 9_000), false},
		{"it was reported before its member knew the placement, and may be deleted", report(5_999, 5_999, 5_999), false},
		{"the log no longer has what it has not stored", report(9_000, 4_000, 9_000), false},
	} {
		s := shards{placement: p, since: 6_000, first: 5_000, laggards: func() []ident.MemberID { return nil }, copies: func(p shard.Placement, n int) (all []copies.Holder) {
			for _, m := range p.Members(n) {
				h := report(9_000, 9_000, 9_000)
				if m == 3 && n == 1 {
					h = tc.third
				}
				h.Member = m
				all = append(all, h)
			}
			return all
		}}
		record := s.next(v)
		if moves := record.Placement != nil; moves != tc.moves {
			t.Errorf("%s: the shard gives up a copy: %t, want %t", tc.name, moves, tc.moves)
		}
	}
}

func TestShards_HaveEnoughMembersForTheirCopies(t *testing.T) {
	now := time.Unix(1_765_000_000, 0)
	for _, tc := range []struct {
		name          string
		setting       int
		leaving, away ident.MemberID
		members       []ident.MemberID
		number        int
	}{
		{"the default", 0, 0, 0, []ident.MemberID{1, 2, 3}, 2},
		{"one copy", 1, 0, 0, []ident.MemberID{1, 2, 3}, 1},
		{"more copies than voters", 5, 0, 0, []ident.MemberID{1, 2, 3}, 3},
		{"one is away", 0, 0, 3, []ident.MemberID{1, 2}, 2},
		{"one is away while another leaves", 0, 2, 3, []ident.MemberID{1, 3}, 2},
	} {
		v := membership.View{Now: now, Self: 1, Seen: map[ident.MemberID]membership.Seen{}, Policy: membership.DefaultPolicy()}
		v.Policy.ShardCopies = tc.setting
		for id := ident.MemberID(1); id <= 3; id++ {
			v.Roster.Members = append(v.Roster.Members, membership.Member{ID: id, Role: membership.RoleVoter})
			v.Seen[id] = membership.Seen{Active: true, LastContact: now, Since: now}
		}
		delete(v.Seen, tc.away)
		s := shards{leaving: map[ident.MemberID]time.Time{tc.leaving: now.Add(time.Hour)}}
		if members, number := s.mayHold(v); !slices.Equal(members, tc.members) || number != tc.number {
			t.Errorf("%s: %d copies on %v, want %d on %v", tc.name, number, members, tc.number, tc.members)
		}
	}
}

func TestShards_TheLastCopyNamesWhatIsLost(t *testing.T) {
	p := shard.New(2, []ident.MemberID{2}, 1)
	p.Shards[0].First.Index, p.Shards[1].First.Index = 10, 500 // shard 2 was reset
	v := membership.View{Self: 1, Roster: membership.Roster{Members: []membership.Member{
		{ID: 1, Name: "a", Role: membership.RoleVoter}, {ID: 2, Name: "b", Role: membership.RoleVoter},
	}}}

	for first, want := range map[uint64]string{
		11:  "no other copy of shards 1 and 2 responds: the items are unavailable until they are rebuilt from the log",
		12:  "no other copy of shards 1 and 2 responds: the items of shard 1 would be lost, unless a backup has them",
		502: "no other copy of shards 1 and 2 responds: the items of shards 1 and 2 would be lost, unless a backup has them",
	} {
		s := shards{placement: p, first: first, copies: func(shard.Placement, int) []copies.Holder { return nil }}
		var out Change
		out.check(s.inform(v, forecast.Picture{}), forecast.Removal("b", ""), nil)
		if c := out.Checks[0]; c.OK || !c.Overridable || c.Detail != want {
			t.Errorf("with a log from %d: %+v, want a refusal that says %q", first, c, want)
		}
	}
}

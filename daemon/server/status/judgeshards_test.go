package status

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// The status counts the copies that respond, not those that should be there.
func TestShards_AreCountedHonestly(t *testing.T) {
	local := func(name string, placed uint64, states ...string) Report {
		a := &api.LocalStatus{Name: name, Placed: placed, Groups: []api.GroupStatus{{Group: api.LogGroup, LastIndex: 90}}}
		for i, own := range states {
			x := api.Shard{Shard: i + 1}
			for _, m := range []string{"a", "b"} {
				c := api.ShardCopy{Member: m, State: api.CopyUnreachable}
				if m == name {
					c.State, c.AppliedIndex = own, 80
				}
				x.Copies = append(x.Copies, c)
			}
			a.Shards = append(a.Shards, x)
		}
		return Report{Member: api.Member{Name: name}, Local: a}
	}
	down := Report{Member: api.Member{Name: "b"}}
	for _, tc := range []struct {
		name        string
		rows        []Report
		lost, short string
		spare       int // if the log can lose 3
	}{
		{"no shards", []Report{{Member: api.Member{Name: "a"}, Local: &api.LocalStatus{}}}, "", "", 3},
		{"all is well", []Report{local("a", 2, api.CopyReady, api.CopyReady), local("b", 2, api.CopyReady, api.CopyReady)}, "", "", 1},
		{"one is fetched", []Report{local("a", 2, api.CopyReady, api.CopyReady), local("b", 2, api.CopyReady, api.CopyFetching)},
			"", "these shards have fewer copies than they should: 2 (1 of 2)", 0},
		{"a member is down", []Report{local("a", 2, api.CopyReady, api.CopyFailed), down},
			"no copy of these shards responds: 2 (a, b)", "these shards have fewer copies than they should: 1 (1 of 2)", 0},
		{"a member does not know the placement yet", []Report{local("a", 2, api.CopyReady), {Member: api.Member{Name: "b"}, Local: &api.LocalStatus{Name: "b"}}},
			"", "these shards have fewer copies than they should: 1 (1 of 2)", 0},
	} {
		v := newView(tc.rows)
		spare := api.CanLose(3, api.ReadyCopies(v.shards()))
		if lost, short := judgeShards(v.shards(), v.copiesWanted(3)); lost != tc.lost || short != tc.short || spare != tc.spare {
			t.Errorf("%s: %q, %q, can lose %d; want %q, %q, %d", tc.name, lost, short, spare, tc.lost, tc.short, tc.spare)
		}
	}
}

func TestShards_CopiesThatDifferAreReported(t *testing.T) {
	local := api.LocalStatus{Name: "a", Placed: 1, Shards: []api.Shard{{Shard: 1, Copies: []api.ShardCopy{
		{Member: "a", State: api.CopyReady, Differs: true}, {Member: "b", State: api.CopyUnreachable},
	}}}}
	s := aggregate("a", []Report{{Member: api.Member{Name: "a"}, Local: &local}}, time.Time{})
	if !slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Code == api.ReasonCopyDiffers }) {
		t.Errorf("the health is %+v", s.Health)
	}
	if q := whyCopies(local); len(q) != 1 || q[0].OK || len(q[0].Checks) != 1 {
		t.Errorf("why says %+v", q)
	}
}

// "Can lose N" is exact: the cluster survives the loss of any N members, and there are N+1 whose loss it does not survive.
func TestAggregate_CanLoseIsExact(t *testing.T) {
	t.Parallel()
	// The rows are the values of shards.copies, from 0, the default. The columns are 1 to 7 voters, which are all up.
	table := [][7]int{
		{0, 0, 1, 1, 2, 2, 2},
		{0, 0, 0, 0, 0, 0, 0},
		{0, 0, 1, 1, 1, 1, 1},
		{0, 0, 1, 1, 2, 2, 2},
		{0, 0, 1, 1, 2, 2, 3},
		{0, 0, 1, 1, 2, 2, 3},
		{0, 0, 1, 1, 2, 2, 3},
		{0, 0, 1, 1, 2, 2, 3},
	}
	for setting, row := range table {
		var members []ident.MemberID
		for i, want := range row {
			members = append(members, ident.MemberID(i+1))
			voters := len(members)
			p := shard.New(8, members, shard.Wanted(setting, voters))
			s := statusWithout(p, voters, 0)
			if _, limits := s.LimitingCopies(); s.Quorum.Spare != want || limits != (want < (voters-1)/2) {
				t.Errorf("%d voters, shards.copies %d: can lose %d, limited by copies: %t; want %d", voters, setting, s.Quorum.Spare, limits, want)
			}
			for down := uint(0); down < 1<<voters; down += 2 { // the first member leads
				if got, want := statusWithout(p, voters, down).Quorum.Spare, tolerated(p, voters, down); got != want {
					t.Errorf("%d voters, shards.copies %d, without the members %07b: can lose %d, want %d", voters, setting, down, got, want)
				}
			}
		}
	}
}

// statusWithout returns the status of a cluster in which member N is down if bit N-1 of down is set.
func statusWithout(p shard.Placement, voters int, down uint) api.Status {
	var rows []Report
	for i := range voters {
		id := fmt.Sprint(i + 1)
		if down&(1<<i) != 0 {
			rows = append(rows, silent(id, id, "refused"))
			continue
		}
		r := says(id, id, "1", 7, 125, 0)
		r.Local.Placed = p.Version
		for n, s := range p.Shards {
			x := api.Shard{Shard: n + 1}
			for _, m := range s.Members {
				x.Copies = append(x.Copies, api.ShardCopy{Member: IDText(m), State: api.CopyReady})
			}
			r.Local.Shards = append(r.Local.Shards, x)
		}
		rows = append(rows, r)
	}
	return aggregate("1", rows, testNow)
}

// tolerated tries all sets of further members, and returns one less than the size of the smallest whose loss costs the majority
// or a shard, but at least 0.
func tolerated(p shard.Placement, voters int, down uint) int {
	fewest := voters
	for more := range uint(1) << voters {
		gone := down | more
		lost := slices.ContainsFunc(p.Shards, func(s shard.Shard) bool {
			return !slices.ContainsFunc(s.Members, func(m ident.MemberID) bool { return gone&(1<<(m-1)) == 0 })
		})
		if lost || 2*bits.OnesCount(gone) >= voters {
			fewest = min(fewest, bits.OnesCount(more))
		}
	}
	return max(fewest-1, 0)
}

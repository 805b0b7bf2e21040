package status

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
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
		spare       int
	}{
		{"no shards", []Report{{Member: api.Member{Name: "a"}, Local: &api.LocalStatus{}}}, "", "", math.MaxInt},
		{"all is well", []Report{local("a", 2, api.CopyReady, api.CopyReady), local("b", 2, api.CopyReady, api.CopyReady)}, "", "", 1},
		{"one is fetched", []Report{local("a", 2, api.CopyReady, api.CopyReady), local("b", 2, api.CopyReady, api.CopyFetching)},
			"", "these shards have fewer copies than they should: 2 (1 of 2)", 0},
		{"a member is down", []Report{local("a", 2, api.CopyReady, api.CopyFailed), down},
			"no copy of these shards responds: 2 (a, b)", "these shards have fewer copies than they should: 1 (1 of 2)", 0},
		{"a member does not know the placement yet", []Report{local("a", 2, api.CopyReady), {Member: api.Member{Name: "b"}, Local: &api.LocalStatus{Name: "b"}}},
			"", "these shards have fewer copies than they should: 1 (1 of 2)", 0},
	} {
		v := newView(tc.rows)
		if lost, short, spare := judgeShards(v.shards(), v.copiesWanted(3)); lost != tc.lost || short != tc.short || spare != tc.spare {
			t.Errorf("%s: %q, %q, can lose %d; want %q, %q, %d", tc.name, lost, short, spare, tc.lost, tc.short, tc.spare)
		}
	}
}

func TestShards_CopiesThatDifferAreReported(t *testing.T) {
	local := api.LocalStatus{Name: "a", Placed: 1, Shards: []api.Shard{{Shard: 1, Copies: []api.ShardCopy{
		{Member: "a", State: api.CopyReady, Differs: true}, {Member: "b", State: api.CopyUnreachable},
	}}}}
	s := aggregate("a", []Report{{Member: api.Member{Name: "a"}, Local: &local}}, time.Time{})
	if !slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Code == reasonCopyDiffers }) {
		t.Errorf("the health is %+v", s.Health)
	}
	if q := whyCopies(local); len(q) != 1 || q[0].OK || len(q[0].Checks) != 1 {
		t.Errorf("why says %+v", q)
	}
}

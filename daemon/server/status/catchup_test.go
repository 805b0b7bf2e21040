package status

import (
	"maps"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

func TestShardsBehind(t *testing.T) {
	t.Parallel()
	const last = 5000
	row := func(id, name string, placed, applied uint64) Report {
		return with(says(id, name, "1", 2, last, 0), func(a *api.LocalStatus, _ *api.GroupStatus) {
			a.Placed, a.Shards = placed, []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "a", State: api.CopyReady, AppliedIndex: applied}}}}
		})
	}
	for _, tc := range []struct {
		name string
		rows []Report
		want map[string]string
	}{
		{"all have caught up", []Report{row("1", "a", 2, last-behindEvents), row("2", "b", 2, 0)}, nil},
		{"a copy applies the log", []Report{row("1", "a", 2, 1000), row("2", "b", 2, 0)}, map[string]string{"a": "its copy of shard 1 is 4000 entries behind"}},
		{"a member without copies has an old placement", []Report{row("1", "a", 2, last), row("2", "b", 1, 0)},
			map[string]string{"b": "it has applied shard placement 1, and the newest is 2"}},
	} {
		v := newView(tc.rows)
		if got := v.shardsBehind(); !maps.Equal(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestSelf_NewestPlacementIsThatOfTheState(t *testing.T) {
	t.Parallel()
	s := &Self{opts: Options{Placement: func() (shard.Placement, error) { return shard.Placement{Version: 3}, nil }}}
	if got := s.newestPlacement(shard.Placement{}); got.Version != 3 {
		t.Errorf("placement %d before the copies are open, want 3", got.Version)
	}
}

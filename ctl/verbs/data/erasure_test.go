package data

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestForeseeErasure(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	member := func(name string, within time.Duration) api.Region {
		return api.Region{Name: name, Reachable: true, Upkeep: &api.Upkeep{EraseWithinMS: within.Milliseconds()}}
	}
	feed := func(name, state, after string, lag *uint64) api.Feed {
		return api.Feed{Name: name, State: state, Checkpoint: &api.Checkpoint{After: "7f3a91c2-" + after}, Lag: lag}
	}
	pausedAt := func(name, newest string) api.Feed {
		f := feed(name, api.FeedPaused, "2", new(uint64(0)))
		f.Newest = "7f3a91c2-" + newest
		return f
	}
	kept := member("b", time.Hour)
	kept.Kept = []api.Kept{{Name: "old"}}
	for name, tc := range map[string]struct {
		members []api.Region
		shards  []api.Shard
		feeds   []api.Feed
		within  time.Duration // 0: not known
		held    []string
	}{
		"the longest limit counts": {members: []api.Region{member("a", time.Hour), member("b", 2*time.Hour)}, within: 2 * time.Hour},
		"no limit":                 {members: []api.Region{member("a", time.Hour), member("b", 0)}, held: []string{"member b"}},
		"no status":                {},
		"kept data":                {members: []api.Region{kept}, within: time.Hour, held: []string{"member b"}},
		"a member is down": {
			members: []api.Region{member("a", time.Hour), {Name: "b"}},
			shards:  []api.Shard{{Shard: 3, Copies: []api.ShardCopy{{Member: "a", State: api.CopyReady}, {Member: "b", State: api.CopyUnreachable}}}},
			within:  time.Hour, held: []string{"member b", "shard 3"},
		},
		"feeds": {
			members: []api.Region{member("a", time.Hour)},
			feeds: []api.Feed{
				feed("behind", api.FeedUnread, "9", new(uint64(1))), feed("past", api.FeedNormal, "10", new(uint64(4))),
				feed("idle", api.FeedNormal, "2", new(uint64(0))), feed("expired", api.FeedExpired, "2", nil),
			},
			within: time.Hour, held: []string{"feed behind"},
		},
		"paused feeds without a lag": {
			members: []api.Region{member("a", time.Hour)},
			feeds:   []api.Feed{pausedAt("without the deletion", "10"), pausedAt("read before the deletion", "9")},
			within:  time.Hour, held: []string{"feed read before the deletion"},
		},
	} {
		e := foreseeErasure(api.Status{At: now, Regions: tc.members, Shards: tc.shards}, tc.feeds, 10)
		var within time.Duration
		if e.ErasedBy != nil {
			within = e.ErasedBy.Sub(now)
		}
		var held []string
		for _, h := range e.HeldBy {
			held = append(held, h.Kind+" "+h.Name)
		}
		if within != tc.within || !slices.Equal(held, tc.held) {
			t.Errorf("%s: erased within %s and held by %q, want %s and %q", name, within, held, tc.within, tc.held)
		}
	}
}

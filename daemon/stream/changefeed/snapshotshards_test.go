package changefeed

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Shards at different indexes give one page whose as_of is exact and never decreases.
func TestShards_MergeIntoOnePage(t *testing.T) {
	t.Parallel()
	shard := func(asOf uint64, more bool, ids ...string) change.Page {
		p := change.Page{More: more}
		for _, id := range ids {
			p.Pairs = append(p.Pairs, change.Pair{Key: entity.AppendRowKey(nil, 1, id), AsOf: asOf})
		}
		return p
	}
	for changed, want := range map[string]string{"z": "a10 b10 c10 d10 ", "c": "a10 b10 c14 ", "a": "a14 "} {
		since := touched{items: map[string]bool{}}
		since.add(&api.Change{Kind: api.KindSignal, Item: changed}, entity.Salt{})
		page := since.cut(merge([]change.Page{shard(14, false, "a", "c", "e"), shard(11, true, "b", "d"), shard(12, false)}), 10)
		var have string
		for _, p := range page.Pairs {
			_, _, id, _ := entity.ParseDataKey(p.Key)
			have += fmt.Sprintf("%s%d ", id, p.AsOf)
		}
		if have != want || !page.More {
			t.Errorf("after a change of %s: %s(more %t), want %sand more", changed, have, page.More, want)
		}
	}
}

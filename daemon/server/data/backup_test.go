package data

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

func TestResetAfter_RefusesALogInWhichAShardBegins(t *testing.T) {
	t.Parallel()
	p := shard.Placement{Version: 2, Shards: []shard.Shard{{First: ident.EntryID{Index: 5}}, {First: ident.EntryID{Index: 40}}}}
	for index, ok := range map[uint64]bool{39: false, 40: true} {
		if err := resetAfter(p, index); (err == nil) != ok {
			t.Errorf("resetAfter(%d) = %v", index, err)
		}
	}
}

package status

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestAggregate_AShardIsInTheLogOfTheLeader(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ follower, leader bool }{
		"only the follower has it": {follower: true},
		"only the leader has it":   {leader: true},
	} {
		rows := []Report{says("1", "a", "2", 7, 9, 0), says("2", "b", "2", 7, 9, 0)}
		for i, inLog := range []bool{tc.follower, tc.leader} {
			rows[i].Local.Placed = 1
			rows[i].Local.Shards = []api.Shard{{Shard: 1, InLog: inLog}}
		}

		if got := aggregate("a", rows, testNow).Shards[0].InLog; got != tc.leader {
			t.Errorf("%s: in the log: %t", name, got)
		}
	}
}

package status

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/replication/replica"
)

func TestHasLeader_NeedsRecentContact(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, tc := range map[string]struct {
		state     raft.StateType
		hasID     bool
		contactAt time.Time
		want      bool
	}{
		"the leader":                       {state: raft.StateLeader, hasID: true, want: true},
		"a follower":                       {hasID: true, contactAt: now.Add(-time.Second), want: true},
		"a candidate":                      {state: raft.StatePreCandidate, contactAt: now.Add(-time.Second)},
		"a non-voter whose leader is gone": {hasID: true, contactAt: now.Add(-time.Minute)},
		"a member that has just started":   {},
	} {
		var s replica.Status
		s.State = tc.state
		s.LeaderContact = tc.contactAt
		if tc.hasID {
			s.Leader = 1
		}
		if got := hasLeader(s, now); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

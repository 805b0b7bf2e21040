package status

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

func TestOpenRemovals_KeepsThoseOfARecoveryUntilTheClusterIsRebuilt(t *testing.T) {
	confirmed := func(name string, second int64) api.Tombstone {
		return api.Tombstone{Name: name, RemovedAt: time.Unix(second, 0), Notified: true, Acked: true}
	}

	for name, c := range map[string]struct {
		voters     int
		tombstones []api.Tombstone
		want       []string
	}{
		"an unconfirmed removal":    {3, []api.Tombstone{{Name: "a"}, confirmed("b", 1)}, []string{"a"}},
		"a deliberate shrink":       {1, []api.Tombstone{confirmed("a", 1), confirmed("b", 2)}, nil},
		"a recovery":                {1, []api.Tombstone{confirmed("a", 1), confirmed("b", 2), confirmed("c", 2)}, []string{"b", "c"}},
		"a rebuilt cluster":         {3, []api.Tombstone{confirmed("b", 2), confirmed("c", 2)}, nil},
		"a shrink after a recovery": {2, []api.Tombstone{confirmed("b", 2), confirmed("c", 2), confirmed("d", 3)}, nil},
	} {
		roster := api.Roster{Members: slices.Repeat([]api.Member{{Role: api.RoleVoter}}, c.voters), Tombstones: c.tombstones}

		var got []string
		for _, open := range openRemovals(roster) {
			got = append(got, open.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the open removals are %q, want %q", name, got, c.want)
		}
	}
}

func TestOpenRemovals_KeepsTheOnlyMemberThatARecoveryGaveUp(t *testing.T) {
	roster := membership.Roster{
		Members:    slices.Repeat([]membership.Member{{Role: membership.RoleVoter}}, 2),
		Tombstones: []membership.Tombstone{{Name: "a", Notified: true, Acked: true}},
	}
	if open := openRemovals(RosterOf(roster)); len(open) != 0 {
		t.Errorf("after a removal, the open removals are %v", open)
	}

	roster.History.Epoch = 1
	if open := openRemovals(RosterOf(roster)); len(open) != 1 {
		t.Errorf("after a recovery, the open removals are %v, want a's", open)
	}
}

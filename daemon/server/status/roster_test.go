package status

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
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

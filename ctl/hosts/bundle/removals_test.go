package bundle

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestRemovals_FollowOneNameThroughTheRoster(t *testing.T) {
	member := func(id string) []api.Member { return []api.Member{{ID: id, Name: "c"}} }
	first := api.Tombstone{ID: "3", Name: "c"}
	second := api.Tombstone{ID: "4", Name: "c"}
	third := api.Tombstone{ID: "5", Name: "c"}

	var all Removals
	for _, step := range []struct {
		name    string
		roster  api.Roster
		removed bool
	}{
		{"an expired learner", api.Roster{Tombstones: []api.Tombstone{{ID: "2", Name: "c", Expired: true}}}, false},
		{"a replacement", api.Roster{Members: member("4"), Tombstones: []api.Tombstone{first}}, false},
		{"a removal", api.Roster{Tombstones: []api.Tombstone{first, second}}, true},
		{"a stale roster", api.Roster{Members: member("4")}, true},
		{"a rejoin", api.Roster{Members: member("5"), Tombstones: []api.Tombstone{first, second}}, false},
		{"a roster from before the rejoin", api.Roster{Tombstones: []api.Tombstone{first, second}}, false},
		{"a second removal", api.Roster{Tombstones: []api.Tombstone{first, second, third}}, true},
		{"a restore", api.Roster{}, true},
	} {
		former := all
		all = all.Observe(step.roster, nil)
		for _, merged := range []Removals{all, all.Merge(former...), former.Merge(all...)} {
			if merged.Has("c") != step.removed {
				t.Fatalf("after %s, the removals are %+v; want removed = %t", step.name, merged, step.removed)
			}
		}
	}
}

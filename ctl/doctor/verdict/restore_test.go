package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestNext_DuringARestore(t *testing.T) {
	t.Parallel()
	const down = "down"
	for name, c := range map[string]struct {
		cluster      string
		stages       [3]string // of a, which restores, b and c
		code, member string
	}{
		"a voter has not started":  {"", [3]string{api.RestoreWaiting, api.RestoreWaiting, down}, "first_start", "c"},
		"the backup is being read": {"", [3]string{api.RestoreLoading, api.RestoreWaiting, api.RestoreWaiting}, "restoring", "a"},
		"the restorer has failed":  {"", [3]string{down, api.RestoreWaiting, api.RestoreWaiting}, "first_start", "a"},
		"the others fetch":         {"id", [3]string{"", api.RestoreFetching, api.RestoreFetching}, "restoring", "b"},
		"one fetches, one is down": {"id", [3]string{"", down, api.RestoreFetching}, "restoring", "c"},
		"the restorer is down":     {"id", [3]string{down, api.RestoreStalled, api.RestoreStalled}, "restorer_down", "a"},
		"the restorer has no disk": {"id", [3]string{"", api.RestoreStalled, api.RestoreStalled}, "restorer_down", "a"},
	} {
		s := api.Status{
			ClusterID: c.cluster, Quorum: api.Quorum{Voters: 3, Needed: 2},
			Health: api.Health{Level: api.HealthCritical, Reasons: []api.Reason{{Code: api.ReasonNoLeader}}},
		}
		for i, stage := range c.stages {
			r := api.Region{Name: string(rune('a' + i)), Role: api.RoleVoter, Error: &api.RowError{Code: "refused"}}
			if stage != down {
				r.Error = nil
				r.Reachable = true
				r.UptimeMS = new(time.Hour.Milliseconds())
				r.Identity = &api.Identity{Declared: true, ManualBootstrap: true, Restorer: "a", RestoreStage: stage}
			}
			s.Regions = append(s.Regions, r)
		}

		if got := OfStatus(s).Next; got.Code != c.code || !slices.Contains(got.Members, c.member) {
			t.Errorf("%s: the advice is %+v, want %s for %s", name, got, c.code, c.member)
		}
	}
}

func TestNext_NamesARestoreThatHasOnlyEmptiedTheDisks(t *testing.T) {
	t.Parallel()
	s := api.Status{
		Quorum: api.Quorum{Voters: 2, Needed: 2},
		Health: api.Health{Level: api.HealthCritical, Reasons: []api.Reason{{Code: api.ReasonNoLeader}}},
		Regions: []api.Region{
			{Name: "a", Role: api.RoleVoter, Error: &api.RowError{Code: "timeout"}},
			{Name: "b", Role: api.RoleVoter, Reachable: true, Identity: &api.Identity{Declared: true, JoinsOnly: true, RestoreID: "r1"}},
		},
	}

	if got := OfStatus(s).Next; got.Action != "The restore r1 is unfinished. Rerun or abandon it" {
		t.Errorf("the advice is %+v", got)
	}
}

// A member that the restore has left out still belongs to the old cluster, and sees only that the others' disks are empty.
func TestNext_DoesNotCallTheDataOfAnUnfinishedRestoreLost(t *testing.T) {
	t.Parallel()
	emptied := &api.Identity{Declared: true, JoinsOnly: true, RestoreID: "r1"}
	s := api.Status{
		ClusterID: "old", Quorum: api.Quorum{Voters: 3, Up: 1, Needed: 2},
		Health: api.Health{Level: api.HealthCritical, Reasons: []api.Reason{
			{Code: api.ReasonNoLeader}, {Code: api.ReasonEmpty, Member: "a"}, {Code: api.ReasonEmpty, Member: "b"},
		}},
		Regions: []api.Region{
			{Name: "a", Role: api.RoleVoter, Reachable: true, Identity: emptied},
			{Name: "b", Role: api.RoleVoter, Reachable: true, Identity: emptied},
			{Name: "c", Role: api.RoleVoter, Reachable: true},
		},
	}

	if got := OfStatus(s).Next; got.Code != "restore_unfinished" {
		t.Errorf("the advice is %+v", got)
	}
}

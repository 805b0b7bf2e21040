package verdict_test

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestNext_DoesNotWaitForADiskThatWasReplaced(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "b", api.RowWrongMember, 0)
	scenes.Because(&s, api.HealthDegraded, api.ReasonEmpty, "b", "")
	scenes.Because(&s, api.HealthDegraded, api.ReasonFormerDisk, "b", "")

	if next := verdict.OfStatus(s).Next; next.Code != "former_disk" || next.Kind != verdict.Outside {
		t.Errorf("the advice is %+v", next)
	}
}

func TestNext_RemovesOnlyTheLearnerOfAVoterThatIsBack(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	s.Regions = append(s.Regions, api.Region{Name: "b", ID: "4", Role: api.RoleLearner, Error: &api.RowError{Code: api.RowWrongMember}})
	scenes.Because(&s, api.HealthDegraded, api.ReasonEmpty, "b", "")

	if next := verdict.OfStatus(s).Next; next.Command != "tidalctl members remove b --id 4" {
		t.Errorf("the advice is %+v", next)
	}
}

func TestNext_NamesThePermissionThatANewClusterLacks(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	s.ClusterID, s.Leader = "", nil
	scenes.Because(&s, api.HealthCritical, api.ReasonNoLeader, "", "")
	for i := range s.Regions {
		s.Regions[i].Identity = &api.Identity{Declared: true, JoinsOnly: true}
	}
	if next := verdict.OfStatus(s).Next; next.Command != "tidalctl start --new-cluster" {
		t.Errorf("the advice is %+v", next)
	}

	// One call from a member with data shows that the cluster exists.
	s.Regions[1].Identity.Awaited = "7f3a"
	if next := verdict.OfStatus(s).Next; next.Code != "data_elsewhere" {
		t.Errorf("the advice is %+v", next)
	}
}

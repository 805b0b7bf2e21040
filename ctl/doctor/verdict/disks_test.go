package verdict_test

import (
	"slices"
	"strings"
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

// The leader admits a replacement only if it can connect to it, whatever the operator allows.
func TestNext_RepairsTheLeadersLinkToAnEmptyMember(t *testing.T) {
	t.Parallel()
	for failure, want := range map[string]string{"refusal": "not_replaced", "timeout": "cut_off", "unresolved": "cut_off"} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		scenes.Lose(&s, "b", api.RowWrongMember, 0)
		scenes.Because(&s, api.HealthDegraded, api.ReasonEmpty, "b", "")
		scenes.Row(&s, "a").Links = []api.Link{{Peer: "b", Failure: failure}, {Peer: "c", Up: true}}

		emptied := scenes.Row(&s, "b")
		emptied.Reachable = true
		emptied.Error = nil
		emptied.UptimeMS = new(int64(120_000))

		next := verdict.OfStatus(s).Next
		if next.Code != want || !slices.Equal(next.Members, []string{"b"}) {
			t.Errorf("the leader's link fails with %q: got %+v, want %s for b", failure, next, want)
		}
	}
}

// emptyBesideItsLearner returns a status in which b has lost its disk, and has been added again as a learner that has applied nothing.
func emptyBesideItsLearner() (s api.Status, learner *api.Region) {
	s = scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "b", api.RowWrongMember, 0)
	scenes.Because(&s, api.HealthDegraded, api.ReasonEmpty, "b", "")
	s.Regions = append(s.Regions, api.Region{Name: "b", ID: "4", Role: api.RoleLearner, Reachable: true, UptimeMS: new(int64(5_000))})

	return s, &s.Regions[len(s.Regions)-1]
}

func TestNext_KnowsThatALearnerWithASnapshotWasAdmitted(t *testing.T) {
	t.Parallel()
	s, learner := emptyBesideItsLearner()
	if next := verdict.OfStatus(s).Next; !strings.Contains(next.Text, "b is waiting to be admitted") {
		t.Errorf("before the snapshot, the advice is %q", next.Text)
	}

	learner.Install = &api.Install{Bytes: 1 << 20, Total: 1 << 30}
	if next := verdict.OfStatus(s).Next; !strings.Contains(next.Text, "b is catching up") {
		t.Errorf("during the snapshot, the advice is %q", next.Text)
	}
}

func TestNext_DoesNotReplaceAMemberWhoseAdmissionIsSettling(t *testing.T) {
	t.Parallel()
	s, learner := emptyBesideItsLearner()
	learner.UptimeMS = new(int64(120_000))
	if next := verdict.OfStatus(s).Next; next.Code != "not_replaced" {
		t.Errorf("without a change in progress, the advice is %+v", next)
	}

	s.Settling = &api.Settling{Index: 9, Voters: 3, Have: 1, Needed: 2, Missing: []string{"b", "c"}}
	if next := verdict.OfStatus(s).Next; next.Code == "not_replaced" {
		t.Errorf("while the admission settles, the advice is %+v", next)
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

func TestNext_StartsTheMemberThatEmptyDisksWaitFor(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "c", "refused", 0)
	s.ClusterID, s.Leader = "", nil
	scenes.Because(&s, api.HealthCritical, api.ReasonNoLeader, "", "")
	for _, name := range []string{"a", "b"} {
		scenes.Row(&s, name).Identity = &api.Identity{Declared: true, JoinsOnly: true}
	}

	if v := verdict.OfStatus(s); len(v.Steps) != 1 || !strings.Contains(v.Next.Text, "Start tidald on c") {
		t.Errorf("the advice is %+v", v.Steps)
	}
}

func TestNext_NamesALoopbackAddressBesideOtherHosts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*api.Status)
		want   bool
	}{
		"seen from that member": {func(*api.Status) {}, true},
		"seen from another machine": {func(s *api.Status) {
			s.Observer = "b"
			s.ClusterID = ""
			scenes.Lose(s, "a", api.RowWrongMember, 0)
		}, true},
		"another member reaches it": {func(s *api.Status) { s.Observer = "b" }, false},
		"another member is down":    {func(s *api.Status) { scenes.Lose(s, "c", api.RowWrongMember, 0) }, false},
		"another member has data":   {func(s *api.Status) { s.Regions[1].Identity.Awaited = "" }, false},
		"all are on loopback": {func(s *api.Status) {
			s.Regions[1].GRPCAddr = "127.0.0.1:9602"
			s.Regions[2].GRPCAddr = "127.0.0.1:9603"
		}, false},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		s.Observer = "a"
		s.Leader = nil
		scenes.Because(&s, api.HealthCritical, api.ReasonNoLeader, "", "")
		for i, addr := range []string{"localhost:9600", "db2:9600", "db3:9600"} {
			s.Regions[i].GRPCAddr = addr
			s.Regions[i].Identity = &api.Identity{Declared: true, Awaited: "7f3a"}
		}
		s.Regions[0].Identity.Awaited = ""
		tc.change(&s)

		if next := verdict.OfStatus(s).Next; (next.Code == "loopback_address") != tc.want {
			t.Errorf("%s: the advice is %+v", name, next)
		}
	}
}

func TestNext_AdvisesARestoreAfterAllVolumesAreLost(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	s.ClusterID, s.Leader = "", nil
	scenes.Because(&s, api.HealthCritical, api.ReasonNoLeader, "", "")
	for i := range s.Regions {
		s.Regions[i].Identity = &api.Identity{Declared: true, JoinsOnly: true, Marker: "tidal-created"}
	}
	if next := verdict.OfStatus(s).Next; next.Code != "volumes_lost" {
		t.Errorf("the advice is %+v", next)
	}

	// A member that does not respond may still have its volume.
	s.Regions[2].Reachable, s.Regions[2].Identity = false, nil
	if next := verdict.OfStatus(s).Next; next.Code == "volumes_lost" {
		t.Errorf("the advice is %+v", next)
	}
}

func TestNext_SuggestsDeletingDataOnlyIfDeletionsAreAccepted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		exhausted []string
		isBDown   bool
		want      bool
	}{
		"one follower is exhausted":    {exhausted: []string{"c"}, want: true},
		"the other follower is down":   {exhausted: []string{"c"}, isBDown: true},
		"both followers are exhausted": {exhausted: []string{"b", "c"}},
		"the leader is exhausted":      {exhausted: []string{"a"}},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		for _, member := range c.exhausted {
			scenes.Row(&s, member).Disk = &api.Disk{Full: true, Exhausted: true}
			scenes.Because(&s, api.HealthDegraded, api.ReasonDiskFull, member, "")
		}
		if c.isBDown {
			scenes.Lose(&s, "b", "refused", 0)
		}

		steps := verdict.OfStatus(s).Steps
		i := slices.IndexFunc(steps, func(a verdict.RankedAdvice) bool { return a.Code == "no_room" })
		if i < 0 || strings.Contains(steps[i].Text, "delete data") != c.want {
			t.Errorf("%s: the advice is %+v", name, steps)
		}
	}
}

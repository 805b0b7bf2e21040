package viewmodel_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestBuild_TheWorstLagLeavesOutNoMemberInSilence(t *testing.T) {
	for name, c := range map[string]struct {
		harm    func(*api.Status, *api.Region)
		now     string
		member  string
		without int
	}{
		"well": {func(*api.Status, *api.Region) {}, "4", "", 0},
		"cut off": {func(s *api.Status, r *api.Region) {
			r.Partitioned = true
			scenes.Behind(s, r, 412)
		}, "412", "us-west", 0},
		"down": {func(s *api.Status, r *api.Region) {
			scenes.Lose(s, r.Name, "refused", 0)
			r.AckedIndex = new(*s.RelayLogLen - 700)
		}, "700", "us-west", 0},
		"a non-voter": {func(s *api.Status, r *api.Region) {
			r.Role = api.RoleNonVoter
			scenes.Behind(s, r, 300)
		}, "300", "us-west", 0},
		"never seen": {func(s *api.Status, r *api.Region) {
			scenes.Lose(s, r.Name, "refused", 0)
			r.AckedIndex = nil
		}, "4", "", 1},
	} {
		s := scenes.Status(scenes.Members(3), 1)
		c.harm(&s, scenes.Row(&s, "us-west"))

		// The vitals know only the members that follow the leader.
		x := at(0, s)
		x.Vitals = &api.VitalsSeries{End: x.At, Cluster: []*api.Vitals{{LagEvents: new(uint64(0))}}}
		got := watch([]viewmodel.Sample{x}, 0, viewmodel.Choices{}).Lag
		if got.Now != c.now || got.Member != c.member || got.Without != c.without {
			t.Errorf("%s: %s entries on %q without %d, want %s on %q without %d", name, got.Now, got.Member, got.Without, c.now, c.member, c.without)
		}
	}
}

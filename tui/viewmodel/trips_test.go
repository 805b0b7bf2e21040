package viewmodel_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestBuild_ForgetsOldRoundTrips(t *testing.T) {
	// withTrips returns a status in which every link has this round trip.
	withTrips := func(leader string, ms *int64) api.Status {
		s := scenes.Status(scenes.Members(3), 0)
		s.Leader = &leader
		for i := range s.Regions {
			r := &s.Regions[i]
			r.IsLeader = r.Name == leader
			for j := range r.Links {
				r.Links[j].RTTMS = ms
			}
		}
		return s
	}

	near, far := new(int64(20)), new(int64(90))
	for name, c := range map[string]struct {
		then viewmodel.Sample
		want string
	}{
		"one late ping":  {at(1, withTrips("us-east", far)), "20ms"},
		"a longer way":   {at(3, withTrips("us-east", far)), "90ms"},
		"another leader": {at(1, withTrips("us-west", far)), "90ms"},
		"no ping":        {at(1, withTrips("us-east", nil)), "ok"},
	} {
		screen := watch([]viewmodel.Sample{at(0, withTrips("us-east", near)), c.then}, 0, viewmodel.Choices{})
		if got := row(t, screen, "ap-south").Link; got != c.want {
			t.Errorf("%s: the link is %q, want %q", name, got, c.want)
		}
	}
}

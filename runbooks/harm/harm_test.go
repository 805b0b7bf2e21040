package harm

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

func TestChecks_AddAFaultToThoseOfTheStatus(t *testing.T) {
	for _, tc := range []struct {
		name            string
		change          func(b *api.Region)
		majority, shard bool // warnings, if a fails too
	}{
		{"healthy", func(*api.Region) {}, false, false},
		{"down", func(b *api.Region) { b.Takes = &api.Takes{} }, true, true},
		{"quarantined", func(b *api.Region) { b.Quarantine, b.Takes = &api.Quarantine{}, &api.Takes{} }, true, true},
		{"full or hanging", func(b *api.Region) { b.Up, b.Takes = new(false), &api.Takes{} }, true, true},
		{"cut off by the network", func(b *api.Region) { b.Partitioned, b.Takes = true, &api.Takes{} }, true, true},
		{"cut off from a", func(b *api.Region) { b.Faults = []api.Fault{{Peer: "a"}} }, false, false},
		{"cut off from c", func(b *api.Region) { b.Faults = []api.Fault{{Peer: "c"}} }, true, false},
		{"delayed", func(b *api.Region) { b.Faults = []api.Fault{{Peer: "c", Effect: api.FaultDelay}} }, true, false},
		{"no voter", func(b *api.Region) { b.Role = api.RoleNonVoter }, true, false},
	} {
		s := api.Status{Quorum: api.Quorum{Voters: 3, Needed: 2}}
		s.Shards = []api.Shard{{Copies: []api.ShardCopy{{Member: "a", State: api.CopyReady}, {Member: "b", State: api.CopyReady}}}}
		for _, name := range []string{"a", "b", "c"} {
			s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter, Reachable: true, Takes: &api.Takes{Part: true, Entries: true}})
		}
		tc.change(&s.Regions[1])
		s.BadLinks = forecast.DrillLinks("b", s.Regions[1].Faults)

		if got := Checks(s, Fault{Members: []string{"a"}}); got[0].Warning != tc.majority || got[1].Warning != tc.shard {
			t.Errorf("b is %s: %s; %s", tc.name, got[0].Detail, got[1].Detail)
		}
	}
}

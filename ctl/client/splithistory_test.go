package client

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/api"
)

// recoveredOn returns the status of a cluster that was recovered on survivor, whose other members have not heard of that.
func recoveredOn(survivor string) api.Status {
	s := seenBy(survivor, survivor, 4, survivor)
	for _, r := range s.Regions {
		if r.Name != survivor {
			s.Tombstones = append(s.Tombstones, api.Tombstone{ID: r.ID, Name: r.Name})
		}
	}

	s.Regions = slices.DeleteFunc(s.Regions, func(r api.Region) bool { return r.Name != survivor })
	s.Quorum = api.Quorum{Voters: 1, Up: 1, Needed: 1}
	s.Health = api.Health{Level: api.HealthOK}
	return s
}

func TestStatus_ReportsASecondClusterOfGivenUpMembers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		members statuses
		leader  string // of the second cluster
	}{
		"two recoveries":                 {statuses{"a": recoveredOn("a"), "c": recoveredOn("c")}, "c"},
		"a majority of old members":      {statuses{"a": recoveredOn("a"), "c": seenBy("c", "b", 3, "b", "c")}, "b"},
		"an old member without a quorum": {statuses{"a": recoveredOn("a"), "c": seenBy("c", "", 3, "c")}, ""},
		"old members that stay down":     {statuses{"a": recoveredOn("a")}, ""},
		"a status from before a removal": {statuses{"a": recoveredOn("a"), "c": seenBy("c", "c", 3, "a", "b", "c")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				members, err := New(Options{Endpoints: []string{"http://a", "http://c"}, Transport: c.members})
				if err != nil {
					t.Fatal(err)
				}
				s, _, err := members.Status(t.Context())
				if err != nil || s.Observer != "a" {
					t.Fatalf("Status = %+v, %v", s, err)
				}

				var leader string
				if s.Health.Has(api.ReasonSplitHistory) {
					leader = s.Health.Reasons[0].Member
				}
				if isCritical := s.Health.Level == api.HealthCritical; leader != c.leader || isCritical != (c.leader != "") {
					t.Errorf("the health is %+v, want the second leader %q", s.Health, c.leader)
				}
			})
		})
	}
}

// Operators name one side of a split brain to look at it, and to save its writes before they stop it.
func TestStatus_StaysWithTheSideThatTheEndpointsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		members := statuses{"a": recoveredOn("a"), "c": seenBy("c", "b", 3, "b", "c")}
		givenUp, err := New(Options{Endpoints: []string{"http://c"}, Transport: members})
		if err != nil {
			t.Fatal(err)
		}

		s, _, err := givenUp.Status(t.Context())
		if err != nil || s.Observer != "c" || !s.Health.Has(api.ReasonSplitHistory) {
			t.Fatalf("the observer is %q and the health %+v (%v), want c and a split history", s.Observer, s.Health, err)
		}

		sources := onSameSide(s, []Place{{Member: "a"}, {Member: "b"}, {Member: "c"}})
		if len(sources) != 2 || sources[0].Member != "b" || sources[1].Member != "c" {
			t.Errorf("a backup may come from %+v, want b and c", sources)
		}
	})
}

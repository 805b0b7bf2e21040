package status

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestAggregate_VotersThatAwaitTheirClusterAreNotUp(t *testing.T) {
	rows := []Report{uninitialized("a", true), uninitialized("b", true), uninitialized("c", true)}
	for _, r := range rows {
		r.Local.Identity = &api.Identity{Awaited: "c1"}
	}
	if q := aggregate("a", rows, testNow).Quorum; q.Up != 0 || q.Spare != 0 {
		t.Errorf("three empty disks: %+v", q)
	}
}

func TestAggregate_UpMeansAbleToTakeAWrite(t *testing.T) {
	cutFrom := func(peer string) func(*Report) {
		return func(r *Report) { r.Local.Links = []api.Link{{Peer: peer}} }
	}
	reseeds := func(reason string) func(*Report) {
		return func(r *Report) { r.Local.Groups[0].Reseed = &api.Reseed{Reason: reason} }
	}
	for name, c := range map[string]struct {
		harm      func(*Report) // happens to c; a leads
		up, spare int
		reason    string
	}{
		"it waits for a snapshot": {reseeds(api.ReseedCompacted), 2, 0, api.ReasonBehind},
		"it has given up its state": {func(r *Report) {
			reseeds("no_room")(r)
			r.Local.Groups[0].Quarantine = &api.Quarantine{Cause: "no_room", Votes: true}
		}, 2, 0, api.ReasonQuarantined},
		"its disk hangs":                {func(r *Report) { r.Local.Groups[0].UnsyncedMS = 5000 }, 2, 0, api.ReasonDiskHangs},
		"its disk is busy":              {func(r *Report) { r.Local.Groups[0].UnsyncedMS = 900 }, 3, 1, ""},
		"it follows during a reseed":    {reseeds("operator"), 3, 1, ""},
		"it cannot dial the leader":     {cutFrom("a"), 2, 0, api.ReasonPartitioned},
		"it cannot dial a follower":     {cutFrom("b"), 3, 0, api.ReasonLinkDown},
		"it runs with an empty disk":    {func(r *Report) { r.Local.Groups, r.Empty = nil, true }, 2, 0, api.ReasonEmpty},
		"it has met a second cluster":   {func(r *Report) { r.Local.Identity = &api.Identity{Others: make([]api.OtherCluster, 1)} }, 3, 1, api.ReasonOtherCluster},
		"it cannot dial a removed peer": {cutFrom("d"), 3, 1, ""},
	} {
		rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, time.Second), says("3", "c", "1", 7, 9, time.Second)}
		c.harm(&rows[2])
		s := aggregate("a", rows, testNow)
		named := slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Code == c.reason && r.Member == "c" })
		if s.Quorum.Up != c.up || s.Quorum.Spare != c.spare || *s.Regions[2].Up != (c.up == 3) || named == (s.Health.Level == api.HealthOK) || named != (c.reason != "") {
			t.Errorf("%s: %+v, %+v; want %d up, %d to spare and the reason %q", name, s.Quorum, s.Health, c.up, c.spare, c.reason)
		}
	}
}

// An exhausted member asks for a snapshot even if it is only a few entries behind.
func TestAggregate_ExhaustedMemberWaitsForSpace(t *testing.T) {
	rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, time.Second), says("3", "c", "1", 7, 7, time.Second)}
	rows[2].Local.Groups[0].Reseed = &api.Reseed{Reason: api.ReseedCompacted}
	rows[2].Local.Disk = &api.Disk{Full: true, Exhausted: true}

	want := api.Reason{Code: api.ReasonBehind, Member: "c", Detail: "it has no disk space for the entries that it lacks"}
	if reasons := aggregate("a", rows, testNow).Health.Reasons; !slices.Contains(reasons, want) {
		t.Errorf("the reasons are %+v, want %+v", reasons, want)
	}
}

// A voter whose state has failed goes on storing entries, but applies no roster. Its link has the name of the replaced member.
func TestAggregate_VoterWithAnOldRosterReachesNoNewMember(t *testing.T) {
	for _, links := range [][]api.Link{nil, {{Peer: "c"}}} {
		rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, time.Second), says("4", "c", "1", 7, 9, time.Second)}
		rows[1].Local.Measurements = &api.Measurements{NextID: 4}
		rows[1].Local.Links = links

		s := aggregate("a", rows, testNow)
		if s.Quorum.Spare != 0 || s.Health.Has(api.ReasonLinkDown) {
			t.Errorf("with the links %v: %+v, %+v; want none to spare, and no blame on the network", links, s.Quorum, s.Health)
		}
	}
}

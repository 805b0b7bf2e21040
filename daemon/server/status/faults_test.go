package status

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// keeps adds a fault against other to the row of a member.
func keeps(other, effect, direction string) func(*api.LocalStatus, *api.GroupStatus) {
	return func(a *api.LocalStatus, _ *api.GroupStatus) {
		a.Faults = append(a.Faults, api.Fault{ID: "f-1", Member: a.Name, Peer: other, Direction: direction, Effect: effect, LeftMS: 20_000, ExpiresAt: testNow.Add(20 * time.Second)})
	}
}

func leaderless(a *api.LocalStatus, _ *api.GroupStatus) {
	g := a.Groups[0]
	g.Leader, g.State = nil, "follower"
	a.Groups = []api.GroupStatus{g}
}

// A fault that separates a member from the leader is shown and counted before any timeout, whichever member applies
// it.
func TestAggregate_Faults(t *testing.T) {
	a, b, c := says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, 0), says("3", "c", "1", 7, 125, 0)
	faulty := func(r Report, faults ...func(*api.LocalStatus, *api.GroupStatus)) Report {
		copied := *r.Local
		r.Local = &copied
		for _, f := range faults {
			f(r.Local, nil)
		}
		return r
	}
	for _, tc := range []struct {
		name        string
		rows        []Report
		partitioned string
		up          int
		level       string
		reasons     string
	}{
		{"none", []Report{a, b, c}, "", 3, "ok", ""},
		{"a follower that applies the fault itself", []Report{a, faulty(b, keeps("a", "drop", "both"), keeps("c", "drop", "both")), c}, "b", 2, "degraded", "member_partitioned:b fault_injected:b"},
		{"a follower, by the leader", []Report{faulty(a, keeps("b", "drop", "both")), b, c}, "b", 2, "degraded", "member_partitioned:b fault_injected:a"},
		{"one way", []Report{a, faulty(b, keeps("a", "drop", "in")), c}, "b", 2, "degraded", "member_partitioned:b fault_injected:b"},
		{"two followers from each other", []Report{a, faulty(b, keeps("c", "drop", "both")), faulty(c, keeps("b", "drop", "both"))}, "", 3, "degraded", "fault_injected:b fault_injected:c"},
		{"a slow one", []Report{a, faulty(b, keeps("a", "delay", "out")), c}, "", 3, "degraded", "fault_injected:b"},
		{"the leader, which was not replaced yet", []Report{faulty(a, keeps("b", "drop", "both"), keeps("c", "drop", "both")), b, c}, "a", 2, "degraded", "member_partitioned:a fault_injected:a"},
		{"no leader, and two that reach each other", []Report{faulty(a, keeps("b", "drop", "both"), keeps("c", "drop", "both"), leaderless), faulty(b, leaderless), faulty(c, leaderless)}, "", 2, "critical", "no_leader fault_injected:a"},
		{"no leader, and no member reaches another", []Report{faulty(a, keeps("b", "drop", "both"), keeps("c", "drop", "both"), leaderless), faulty(b, keeps("c", "drop", "in"), leaderless), faulty(c, leaderless)}, "", 1, "critical", "no_leader no_quorum fault_injected:a fault_injected:b"},
	} {
		s := aggregate("a", tc.rows, testNow)
		var cut, reasons []string
		for _, r := range s.Regions {
			if r.Partitioned {
				cut = append(cut, r.Name)
			}
			if !r.Reachable {
				t.Errorf("%s: %s is not reachable", tc.name, r.Name)
			}
		}
		for _, r := range s.Health.Reasons {
			text := r.Code
			if r.Member != "" {
				text += ":" + r.Member
			}
			reasons = append(reasons, text)
		}
		if got := strings.Join(cut, " "); got != tc.partitioned {
			t.Errorf("%s: partitioned %q, want %q", tc.name, got, tc.partitioned)
		}
		if s.Quorum.Up != tc.up || s.Health.Level != tc.level || strings.Join(reasons, " ") != tc.reasons {
			t.Errorf("%s: %d voters up, %s, %q; want %d, %s, %q", tc.name, s.Quorum.Up, s.Health.Level, reasons, tc.up, tc.level, tc.reasons)
		}
	}
	s := aggregate("a", []Report{a, faulty(b, keeps("a", "drop", "both")), silent("3", "c", "timeout")}, testNow)
	if s.Regions[0].Faults == nil && a.Local.Faults != nil || len(s.Regions[1].Faults) != 1 || s.Regions[2].Faults != nil {
		t.Errorf("faults of the rows: %v, %v, %v; unknown must be null", s.Regions[0].Faults, s.Regions[1].Faults, s.Regions[2].Faults)
	}
	if want := "fault f-1 on b cuts it off from a until 12:00:20Z"; s.Health.Reasons[2].Detail != want {
		t.Errorf("reasons %+v, want %q", s.Health.Reasons, want)
	}
}

// The side of a partition that lost its leader is shown as a side, although it does not name another leader. Without
// a fault it is about to find the leader.
func TestAggregate_ShowsBothSidesOfACut(t *testing.T) {
	cut := func(id, name string, peers ...string) Report {
		r := says(id, name, "", 8, 125, time.Second)
		for _, p := range peers {
			keeps(p, "drop", "both")(r.Local, nil)
		}
		return r
	}
	for _, tc := range []struct {
		name  string
		rows  []Report
		sides string
	}{
		{"no cut", []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, 0), cut("3", "c")}, ""},
		{"one member", []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, 0), cut("3", "c", "a", "b")}, "a: a b; -: c"},
		{"two of five", []Report{cut("1", "a", "c", "d", "e"), cut("2", "b", "c", "d", "e"), says("3", "c", "4", 9, 130, 0), says("4", "d", "4", 9, 130, 0), says("5", "e", "4", 9, 130, 0)}, "d: c d e; -: a b"},
		{"no leader anywhere", []Report{cut("1", "a", "b"), cut("2", "b", "a")}, ""},
	} {
		s := aggregate("a", tc.rows, testNow)
		var sides []string
		for _, v := range s.Views {
			leader := "-"
			if v.Leader != nil {
				leader = *v.Leader
			}
			sides = append(sides, leader+": "+strings.Join(v.Members, " "))
		}
		if got := strings.Join(sides, "; "); got != tc.sides || !s.Consistent {
			t.Errorf("%s: sides %q, consistent %t; want %q, true", tc.name, got, s.Consistent, tc.sides)
		}
	}
}

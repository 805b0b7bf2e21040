package runbooks

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// withNonVoters is the sample with two non-voters, of which one comes first in the roster.
func withNonVoters() api.Status {
	s := sample()
	edge := func(name string) api.Region {
		r := s.Regions[1]
		r.Name, r.Role, r.HTTPAddr = name, api.RoleNonVoter, name+".example:9500"
		return r
	}
	s.Regions = slices.Concat([]api.Region{edge("edge1")}, s.Regions, []api.Region{edge("edge2")})
	return s
}

// commands returns the commands and conditions of a plan, a line for each step.
func commands(t *testing.T, b Runbook, s api.Status) string {
	t.Helper()
	steps, err := b.Plan(s, Args{
		Restart: func(m api.Region) string { return "restart " + m.Name },
		Start:   func(name, flags string) string { return "start " + name + " " + flags },
		Stop:    func(name string) string { return "stop " + name },
		New:     []string{"n1", "n2", "n3", "n4", "n5"},
	})
	if err != nil {
		t.Fatalf("%s: %v", b.Name, err)
	}
	var text strings.Builder
	for _, step := range steps {
		text.WriteString(strings.Join(append([]string{step.Command}, step.Until...), "; ") + "\n")
	}
	return text.String()
}

func TestDrills_TestTheVoters(t *testing.T) {
	for _, d := range append(Drills(), Scale()) {
		if got, want := commands(t, d, withNonVoters()), commands(t, d, sample()); d.Name != "rolling-restart" && got != want {
			t.Errorf("%s with non-voters:\n%swithout:\n%s", d.Name, got, want)
		}
	}
}

func TestBooks_KeepTheRoleOfNonVoters(t *testing.T) {
	for _, c := range []struct {
		book Runbook
		lost []string
		want []string // in this order
	}{
		{RollingRestart(), nil, []string{"restart edge1", "restart edge2", "restart b", "restart c", "promote b", "restart a"}},
		{replaceLost(), []string{"edge1"}, []string{"start edge1 --seed http://a.example:9500 --non-voter; healthy"}},
		{replaceLost(), []string{"edge1", "c"}, []string{"start c --seed http://a.example:9500; healthy"}},
		{addRegion(), nil, []string{"start n1 --seed http://a.example:9500 --non-voter; member=n1:non-voter; member=n1:ready", "start n2", "verify"}},
		{moveAll(), nil, []string{"member=n1:non-voter", "remove edge1", "member=n2:non-voter", "remove edge2", "member=n3:voter", "member=n4:voter", "member=n5:voter"}},
		{recoverMajority(), []string{"a", "b"}, []string{"--confirm=c; leader=c"}},
		{restoreBackup(), nil, []string{"a.example sudo tidalctl backup restore /backups/orders --data-dir", "c.example sudo tidalctl start --new-cluster; healthy", "start edge1 --seed", "start edge2 --seed"}},
	} {
		s := withNonVoters()
		for i := range s.Regions {
			s.Regions[i].Reachable = !slices.Contains(c.lost, s.Regions[i].Name)
		}
		all := commands(t, c.book, s)
		rest, found := all, false
		for _, want := range c.want {
			_, rest, found = strings.Cut(rest, want)
			if !found {
				t.Errorf("%s without %v: %q is missing, or too early:\n%s", c.book.Name, c.lost, want, all)
				break
			}
		}
	}
}

func TestCondition_NonVoters(t *testing.T) {
	s := withNonVoters()
	s.Regions[0].Ready, s.Regions[4].Ready = new(true), new(false)
	s.Regions[3].Ready, s.Regions[3].Partitioned = new(true), true
	for text, want := range map[string]bool{
		"member=edge1:non-voter": true, "member=edge1:non_voter": true, "member=edge1:voter": false, "member=edge1:learner": false, "member=b:non-voter": false,
		"member=edge1:ready": true, "member=edge2:ready": false, "member=c:ready": false, "member=nowhere:ready": false,
	} {
		c, err := ParseCondition(text)
		if err != nil {
			t.Fatal(err)
		}
		if got, seen := c.Holds(s); got != want {
			t.Errorf("%s: %t (%s), want %t", text, got, seen, want)
		}
	}
}

func TestPlans_CountOneInTheSingular(t *testing.T) {
	s := sample()
	s.Regions = slices.DeleteFunc(s.Regions, func(r api.Region) bool { return !r.IsLeader })
	s.Quorum = api.Quorum{Voters: 1, Up: 1, Needed: 1}
	for want, book := range map[string]Runbook{"has 1 voter,": Drills()[0], "has 1 member and needs a new name for each, but got 0": moveAll()} {
		if _, err := book.Plan(s, Args{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", book.Name, err, want)
		}
	}
}

// A drill that is refused names what is missing: a voter that is down, or a third voter.
func TestDrills_SayWhyNoVoterCanBeLost(t *testing.T) {
	for want, q := range map[string]api.Quorum{
		"the cluster has 2 voters, and a drill needs 3": {Voters: 2, Up: 2, Needed: 2},
		"2 of 3 voters are up":                          {Voters: 3, Up: 2, Needed: 2},
		"3 of 5 voters are up":                          {Voters: 5, Up: 3, Needed: 3},
	} {
		s := api.Status{Quorum: q, Regions: []api.Region{{Name: "a", IsLeader: true}}}
		if _, err := Drills()[0].Plan(s, Args{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", q, err, want)
		}
	}
}

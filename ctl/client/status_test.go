package client

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// seenBy returns the status of the voters a, b and c at an observer that reaches only these members.
func seenBy(observer, leader string, term uint64, reached ...string) api.Status {
	s := api.Status{ClusterID: "ours", Observer: observer, Term: term, Quorum: api.Quorum{Voters: 3, Up: len(reached), Needed: 2}}
	if leader != "" {
		s.Leader = &leader
	}
	for _, name := range []string{"a", "b", "c"} {
		r := api.Region{Name: name, ID: name, Role: api.RoleVoter, HTTPAddr: name, IsLeader: name == leader, Reachable: slices.Contains(reached, name)}
		if r.Reachable {
			r.AppliedIndex = new(uint64(1))
		} else {
			r.Error = &api.RowError{Code: "timeout"}
			s.Health.Reasons = append(s.Health.Reasons, api.Reason{Code: api.ReasonUnreachable, Member: name})
		}
		s.Regions = append(s.Regions, r)
	}
	return s
}

// statuses responds for the members in it, by host. All others are silent.
type statuses map[string]api.Status

func (all statuses) RoundTrip(req *http.Request) (*http.Response, error) {
	s, responds := all[req.URL.Host]
	if !responds {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	w := httptest.NewRecorder()
	w.Header().Set(api.HeaderMember, s.Observer)
	w.Header().Set(api.HeaderCluster, s.ClusterID)
	err := json.NewEncoder(w).Encode(s)
	return w.Result(), err
}

func TestStatus_AsksForASecondOpinion(t *testing.T) {
	t.Parallel()
	cutOff, majority := seenBy("a", "", 2, "a"), seenBy("b", "b", 3, "b", "c")
	foreign := seenBy("b", "b", 9, "a", "b", "c")
	foreign.ClusterID = "theirs"
	partly := seenBy("a", "b", 3, "a", "b") // as a non-voter sees it that cannot reach another
	partly.Quorum.Up = 3
	deaf := seenBy("a", "b", 3, "a", "b", "c") // It reaches the others, and the leader does not reach it.
	deaf.Regions[0].Partitioned = true
	narrow := seenBy("a", "b", 3, "a", "b", "c") // Its heartbeats pass, and a request to the leader may not.
	narrow.BadLinks = []api.BadLink{{From: "a", To: "b", Down: true, DropsLarge: true}}
	congested := seenBy("a", "b", 3, "a") // It hears that the others are up, but their reports and shards arrive too late.
	congested.Quorum.Up = 3
	congested.Regions[1].Heard = true
	congested.Regions[2].Heard = true
	pastCongested := seenBy("b", "b", 3, "b", "c")
	pastCongested.Regions[0].Heard = true
	unaware := seenBy("a", "b", 3, "a", "c") // Only the leader's report would show that it is far behind.
	unaware.Quorum.Up = 3
	unaware.Regions[1].Heard = true
	for name, c := range map[string]struct {
		endpoints []string
		members   statuses
		observer  string
		sides     int
		within    time.Duration
	}{
		"all are reached":                 {[]string{"http://a", "http://b"}, statuses{"a": seenBy("a", "b", 3, "a", "b", "c")}, "a", 0, 0},
		"the first is cut off":            {[]string{"http://a", "http://b"}, statuses{"a": cutOff, "b": majority}, "b", 2, opinionGrace},
		"the only one is cut off":         {[]string{"http://a"}, statuses{"a": cutOff, "b": majority}, "b", 2, opinionGrace},
		"another is cut off":              {[]string{"http://b"}, statuses{"a": cutOff, "b": majority}, "b", 2, 0},
		"a deposed leader":                {[]string{"http://a"}, statuses{"a": seenBy("a", "a", 2, "a", "c"), "b": majority}, "b", 2, 0},
		"another reaches more":            {[]string{"http://a"}, statuses{"a": partly, "b": seenBy("b", "b", 3, "a", "b", "c")}, "b", 0, opinionGrace},
		"the first hears no leader":       {[]string{"http://a", "http://b"}, statuses{"a": deaf, "b": seenBy("b", "b", 3, "a", "b", "c")}, "b", 0, opinionGrace},
		"the first cannot forward":        {[]string{"http://a", "http://b"}, statuses{"a": narrow, "b": seenBy("b", "b", 3, "a", "b", "c")}, "b", 0, opinionGrace},
		"the first only hears the others": {[]string{"http://a", "http://b"}, statuses{"a": congested, "b": pastCongested}, "b", 0, opinionGrace},
		"the first only hears the leader": {[]string{"http://a", "http://b"}, statuses{"a": unaware, "b": pastCongested}, "b", 0, opinionGrace},
		"another is silent":               {[]string{"http://b"}, statuses{"b": majority}, "b", 0, opinionGrace},
		"only the minority responds":      {[]string{"http://a", "http://b"}, statuses{"a": cutOff}, "a", 0, EndpointTimeout},
		"another cluster is an endpoint":  {[]string{"http://a", "http://b"}, statuses{"a": cutOff, "b": foreign}, "a", 0, EndpointTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				members, err := New(Options{Endpoints: c.endpoints, Transport: c.members})
				if err != nil {
					t.Fatal(err)
				}
				start := time.Now()
				s, source, err := members.Status(t.Context())
				if took := time.Since(start); err != nil || s.Observer != c.observer || source.Member != c.observer || len(s.Views) != c.sides || took > c.within {
					t.Fatalf("after %s: %+v, %v", took, s, err)
				}
				if a := s.Regions[0]; c.sides > 0 && (!a.Reachable || !a.Partitioned || s.Health.Reasons[0].Code != api.ReasonPartitioned) {
					t.Errorf("the member that is cut off: %+v, %+v", a, s.Health)
				}
			})
		})
	}
}

func TestDecide_DistrustsTheRosterOfAMemberThatAppliesNothing(t *testing.T) {
	quarantined := seenBy("a", "b", 3, "a", "b")
	quarantined.Regions[0].AppliedIndex = nil
	agreeing := seenBy("b", "b", 3, "a", "b")
	afterRemoval := seenBy("b", "b", 3, "a", "b")
	afterRemoval.Regions = afterRemoval.Regions[:2]

	for observer, other := range map[string]api.Status{"a": agreeing, "b": afterRemoval} {
		if got := decide([]opinion{{Status: quarantined}, {Status: other}}); got.Observer != observer {
			t.Errorf("b lists %d members: chose the status of %s, want that of %s", len(other.Regions), got.Observer, observer)
		}
	}
}

// With its old roster, the member that missed its demotion counts itself towards a quorum that cannot form.
func TestDecide_DistrustsTheRosterOfAMemberThatLags(t *testing.T) {
	lagging := seenBy("a", "", 3, "a", "b")
	lagging.Regions[0].AppliedIndex = new(uint64(4))
	current := seenBy("b", "", 3, "a", "b")
	current.Regions[0].Role = api.RoleNonVoter
	current.Regions[1].AppliedIndex = new(uint64(8))

	if got := decide([]opinion{{Status: lagging}, {Status: current}}); got.Observer != "b" {
		t.Errorf("chose the status of %s, want that of b", got.Observer)
	}
}

func TestDecide_KeepsTheOwnReasonsOfAMemberThatIsCutOff(t *testing.T) {
	for code, kept := range map[string]bool{
		api.ReasonNotReady: true, api.ReasonQuarantined: true, api.ReasonDiskFull: true, api.ReasonDiskHangs: true,
		api.ReasonOutbox: true, api.ReasonUnresolved: true, api.ReasonFault: true, api.ReasonOtherCluster: true,
		api.ReasonSlow: false, api.ReasonBehind: false, api.ReasonLinkDown: false,
	} {
		reason := api.Reason{Code: code, Member: "a"}
		cutOff := seenBy("a", "", 2, "a")
		cutOff.Health.Reasons = append(cutOff.Health.Reasons, reason)

		s := decide([]opinion{{Status: cutOff}, {Status: seenBy("b", "b", 3, "b", "c")}})
		if got := slices.Contains(s.Health.Reasons, reason); got != kept {
			t.Errorf("the status of the majority has the reason %s of a: %t, want %t", code, got, kept)
		}
	}
}

func TestDecide_DoesNotMistakeAnOldVersionForAPartition(t *testing.T) {
	t.Parallel()
	upgraded := seenBy("b", "b", 3, "b", "c")
	upgraded.Regions[0].Error.Code = api.RowTooOld

	got := decide([]opinion{{Status: upgraded}, {Status: seenBy("a", "", 2, "a")}})
	if got.Regions[0].Error == nil || got.Health.Has(api.ReasonPartitioned) {
		t.Errorf("the row of a is %+v, and the reasons are %v", got.Regions[0], got.Health.Reasons)
	}
}

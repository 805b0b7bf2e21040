package membership

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func edge(incarnation byte) Candidate {
	c := candidate("edge", incarnation)
	c.NonVoter = true
	return c
}

// joined returns the view after c has joined, and the member that it is.
func (v View) joined(t *testing.T, c Candidate) (View, Member) {
	t.Helper()
	v.Activated |= ident.CapNonVoters
	r, m, err := v.Join(c)
	if err != nil {
		t.Fatal(err)
	}
	v = v.apply(t, r)
	if Joint(v.Conf) {
		v = v.left(t)
	}
	m, _ = v.Roster.Member(m.ID)
	return v.settle(), m
}

func TestView_JoinOfANonVoterNeedsTheCapability(t *testing.T) {
	v := testView(3)
	if r, _, err := v.Join(edge(9)); err != nil || r.Features != ident.CapNonVoters || !r.Prepares || r.Roster.Version != 0 {
		t.Errorf("the first record: %+v, %v", r, err)
	}
	c := edge(9)
	c.NonVoter, c.HoldShards = false, true
	_, _, err := v.Join(c)
	if e, ok := errors.AsType[*CandidateError](err); !ok || e.Field != "hold_shards" {
		t.Errorf("hold_shards alone: %v", err)
	}
}

func TestView_NonVoterIsNoDuty(t *testing.T) {
	v, m := testView(3).joined(t, edge(9))
	v.Now = v.Now.Add(365 * 24 * time.Hour)
	v.down(m.ID)
	if r := v.Duty(); !r.Empty() {
		t.Errorf("it has never connected, and the leader appends: %s", r.Does)
	}
	v.seeAll(m.ID)
	if r := v.Duty(); !r.Empty() || len(v.Behind()) > 0 {
		t.Errorf("it has caught up, and the leader appends %q or waits for %v", r.Does, v.Behind())
	}
	if asked := v.InContact(); slices.Contains(asked, m.ID) {
		t.Errorf("checks wait for %v", asked)
	}
}

func TestView_TheRosterDecidesTheRoleOfANewDisk(t *testing.T) {
	c := edge(9)
	c.HoldShards = true
	v, old := testView(3).joined(t, c)
	c = edge(10)
	c.NonVoter = false
	v, m := v.joined(t, c)
	if m.Role != RoleNonVoter || !m.HoldShards || !v.Roster.Removed(old.ID) {
		t.Errorf("%+v replaces %+v", m, old)
	}
	v.down(3)
	c = edge(11)
	c.Name = "n3"
	v, m = v.joined(t, c)
	if m.Role != RoleLearner {
		t.Errorf("a %s replaces a voter", m.Role)
	}
	if failed, _ := Failed(v.Demotion(m), GateRest); failed.Code != GateReplacing {
		t.Errorf("a demotion during the replacement fails at %q", failed.Code)
	}
}

// A process that was started without the flag by mistake, and stopped before it had data, gets no vote.
func TestView_JoinRepeatedAsANonVoter(t *testing.T) {
	c := edge(9)
	c.NonVoter = false
	v, first := testView(3).joined(t, c)
	if _, m := v.joined(t, edge(9)); m.ID != first.ID || m.Role != RoleNonVoter {
		t.Errorf("%+v, and at first %+v", m, first)
	}
}

func TestView_Demotion(t *testing.T) {
	for _, tc := range []struct {
		name   string
		voters int
		down   []ident.MemberID
		fails  string
	}{
		{"all respond", 3, nil, ""},
		{"it is down itself", 3, []ident.MemberID{3}, ""},
		{"the last voter", 1, nil, GateLast},
		{"no majority afterwards", 3, []ident.MemberID{2}, GateNew},
		{"no majority now", 3, []ident.MemberID{2, 3}, GatePresent},
		{"another one is down", 5, []ident.MemberID{2}, GateRest},
	} {
		t.Run(tc.name, func(t *testing.T) {
			v := testView(tc.voters)
			v.Activated = ident.CapNonVoters
			v.down(tc.down...)
			m := v.Roster.Members[tc.voters-1]
			if failed, _ := Failed(v.Demotion(m)); failed.Code != tc.fails {
				t.Fatalf("fails at %q (%s), want %q", failed.Code, failed.Detail, tc.fails)
			}
			if tc.fails != "" {
				return
			}
			r, err := v.Demote(m, false)
			if err != nil {
				t.Fatal(err)
			}
			v = v.apply(t, r)
			if !v.Roster.IsNonVoter(m.ID) || len(v.Conf.GetVoters()) != tc.voters-1 || !InConf(v.Conf, m.ID) || Joint(v.Conf) {
				t.Errorf("%+v, %v", v.Roster, v.Conf)
			}
		})
	}
}

func TestDecideBootstrap_WithNonVoters(t *testing.T) {
	b := Bootstrap{Name: "a", Incarnation: inc(1), Declared: []Declared{{Name: "edge", NonVoter: true}, {Name: "a"}}}
	d := DecideBootstrap(b)
	if d.Act != BootstrapMake || len(d.Genesis.Members) != 1 || d.Genesis.Members[0].Name != "a" {
		t.Fatalf("while the non-voter is silent: %+v", d)
	}
	// The only voter has lost its disk, and must not create a second cluster.
	b.Incarnation, b.Answers = inc(2), map[string]Answer{"edge": {Kind: AnswerInitialised, Name: "edge", Genesis: d.Genesis.Encode()}}
	if d := DecideBootstrap(b); d.Act != BootstrapRefuse || d.Refusal.Code != BootstrapLostDisk {
		t.Errorf("while the non-voter has a cluster: %+v", d)
	}
}

func nonVotersRoster() Roster {
	r := testRoster()
	r.Members[1].Role = RoleNonVoter
	r.Members[2].Role, r.Members[2].HoldShards = RoleNonVoter, true
	return r
}

func TestRoster_Core(t *testing.T) {
	r := nonVotersRoster()
	if !reflect.DeepEqual(r.Core(), r.Members[:1]) || !r.Alone(1) || r.Alone(2) || testRoster().Alone(1) {
		t.Errorf("Core = %+v", r.Core())
	}
}

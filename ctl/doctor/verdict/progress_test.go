package verdict_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// measured returns a healthy cluster whose members report their progress. Member a leads.
func measured() api.Status {
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Measure(&s)
	return s
}

func summary(a verdict.Advice) string {
	return fmt.Sprint(a.Kind, " ", a.Code, " ", a.Members, " ", a.Command)
}

func TestNext_NamesTheSlowMemberAndNoOther(t *testing.T) {
	t.Parallel()
	const slow, stuck = api.ConditionSlow, api.ConditionStuck
	for name, tc := range map[string]struct {
		harm func(*api.Status)
		want string
	}{
		"a follower": {
			func(s *api.Status) { scenes.Impede(s, "c", slow, api.StageSync, 700) },
			"outside slow_member [c] tidalctl why c",
		},
		"the leader": {
			func(s *api.Status) { scenes.Impede(s, "a", slow, api.StageSync, 700) },
			"run slow_member [a] tidalctl promote b",
		},
		"the leader, and the first follower": {
			func(s *api.Status) {
				scenes.Impede(s, "a", slow, api.StageSync, 700)
				scenes.Impede(s, "b", slow, api.StageReplicate, 700)
			},
			"run slow_member [a] tidalctl promote c",
		},
		"the leader, and no follower can take over": {
			func(s *api.Status) {
				scenes.Impede(s, "a", slow, api.StageSync, 700)
				scenes.Impede(s, "b", slow, api.StageReplicate, 700)
				scenes.Lose(s, "c", "refused", 0)
			},
			"outside slow_member [a] tidalctl why a",
		},
		"the only follower may have the leader's thin link": {
			func(s *api.Status) {
				scenes.Impede(s, "b", slow, api.StageReplicate, 700)
				scenes.Lose(s, "c", "refused", 0)
			},
			"outside slow_member [b a] tidalctl why b",
		},
		"a late follower has a slow link with another one too": {
			func(s *api.Status) {
				scenes.Impede(s, "b", slow, api.StageReplicate, 1400)
				s.BadLinks, s.Blamed = []api.BadLink{{From: "b", To: "c", Slow: true}}, []string{"b", "c"}
			},
			"outside slow_member [b] tidalctl why b",
		},
		"a stuck leader leaves a follower without contact": {
			func(s *api.Status) {
				scenes.Impede(s, "a", stuck, api.StageReplicate, 9000)
				scenes.Because(s, api.HealthDegraded, api.ReasonPartitioned, "c", "")
			},
			"run slow_member [a] tidalctl promote b",
		},
		"a disk delays the leader's replication": {
			func(s *api.Status) {
				scenes.Impede(s, "a", slow, api.StageReplicate, 700)
				scenes.Impede(s, "c", slow, api.StageSync, 700)
			},
			"outside slow_member [c] tidalctl why c",
		},
		"a thin link leaves a member behind": {
			func(s *api.Status) {
				scenes.Impede(s, "c", stuck, api.StageReplicate, 9000)
				scenes.Because(s, api.HealthDegraded, api.ReasonBehind, "c", "")
			},
			"outside slow_member [c] tidalctl why c",
		},
		"a thin link soon after a start": {
			func(s *api.Status) {
				scenes.Impede(s, "c", stuck, api.StageReplicate, 9000)
				scenes.Because(s, api.HealthDegraded, api.ReasonBehind, "c", "")
				scenes.Row(s, "c").UptimeMS = new(int64(20_000))
			},
			"outside slow_member [c] tidalctl why c",
		},
		"a member that was away gains on the others": {
			func(s *api.Status) {
				scenes.Impede(s, "c", stuck, api.StageReplicate, 9000)
				scenes.Because(s, api.HealthDegraded, api.ReasonBehind, "c", "")
				s.Vitals = &api.Vitals{Writes: 100}
				scenes.Row(s, "c").Vitals = &api.Vitals{Writes: 9000}
			},
			"wait catching_up [c] tidalctl wait --for=healthy --timeout 5m",
		},
		"a non-voter loses ground": {
			func(s *api.Status) {
				scenes.Because(s, api.HealthDegraded, api.ReasonBehind, "c", "")
				s.Vitals = &api.Vitals{Writes: 100}
				c := scenes.Row(s, "c")
				c.Role = api.RoleNonVoter
				scenes.Impede(s, "c", stuck, api.StageReplicate, 9000)
				c.Vitals = &api.Vitals{Writes: 20}
			},
			"outside slow_member [c] tidalctl why c",
		},
		"a member that is cut off cannot forward": {
			func(s *api.Status) {
				scenes.Impede(s, "c", stuck, api.StageForward, 9000)
				scenes.Because(s, api.HealthDegraded, api.ReasonPartitioned, "c", "")
			},
			"outside cut_off [c] tidalctl members show c",
		},
		"a thin link breaks, and the leader reports it": {
			func(s *api.Status) {
				scenes.Because(s, api.HealthDegraded, api.ReasonLinkDown, "a", "no connection to c")
				scenes.Because(s, api.HealthDegraded, api.ReasonPartitioned, "c", "")
			},
			"outside cut_off [a c] tidalctl members show a",
		},
		"a member in contact with the others is not restarting": {
			func(s *api.Status) {
				scenes.Lose(s, "c", "timeout", 0)
				scenes.Row(s, s.Observer).Links = []api.Link{{Peer: "c", Up: true}}
			},
			"outside slow_member [c] tidalctl why c",
		},
		"a stuck member is named during an election": {
			func(s *api.Status) {
				scenes.Impede(s, "c", stuck, api.StageApply, 9000)
				loseLeader(s)
			},
			"outside slow_member [c] tidalctl why c",
		},
	} {
		s := measured()
		tc.harm(&s)
		if got := summary(verdict.OfStatus(s).Next); got != tc.want {
			t.Errorf("%s: the advice is %q, want %q", name, got, tc.want)
		}
	}
}

func loseLeader(s *api.Status) {
	s.Leader = nil
	s.Regions[0].IsLeader = false
	scenes.Because(s, api.HealthCritical, api.ReasonNoLeader, "", "")
}

func TestNext_SaysWhereToLookAtEachStage(t *testing.T) {
	t.Parallel()
	for stage, parts := range map[string]string{"forward": "network and peer key", "sync": "disk", "replicate": "network and CPU", "apply": "disk and CPU"} {
		s := scenes.Status(scenes.Members(3), 0)
		scenes.Measure(&s)
		scenes.Impede(&s, "ap-south", api.ConditionStuck, stage, 9000)

		want := "ap-south is stuck at " + stage + " (9.0s). Check its " + parts + ". Details:"
		if got := verdict.OfStatus(s).Next.Text; got != want || len(got) > 78 {
			t.Errorf("the text is %q, want %q in 78 columns", got, want)
		}
	}
}

func TestOf_AStuckLeaderAcceptsNoWrites(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		member, condition, stage string
		accepts                  bool
	}{
		{"a", api.ConditionStuck, api.StageSync, false},
		{"a", api.ConditionStuck, api.StageApply, false},
		{"a", api.ConditionStuck, api.StageForward, true},
		{"a", api.ConditionSlow, api.StageSync, true},
		{"b", api.ConditionStuck, api.StageSync, true},
	} {
		s := measured()
		scenes.Impede(&s, tc.member, tc.condition, tc.stage, 9000)
		if got := verdict.OfStatus(s).AcceptsWrites; got != tc.accepts {
			t.Errorf("%+v: accepts writes: %t", tc, got)
		}
	}
}

func TestOf_ALeaderThatNoMemberReachesAcceptsNoWrites(t *testing.T) {
	t.Parallel()
	s := measured()
	s.Regions[0].Reachable = false
	s.Regions[0].Progress = nil
	s.Health.Reasons = []api.Reason{{Code: api.ReasonStuck, Member: "a"}}
	if verdict.OfStatus(s).AcceptsWrites {
		t.Error("the verdict promises writes")
	}
}

func TestOf_IsNotOKBetweenTwoCrashes(t *testing.T) {
	t.Parallel()
	s := measured()
	scenes.Row(&s, "c").Progress.Restarts = 8
	s.Quorum.Spare = 0

	v := verdict.OfStatus(s)
	named := summary(v.Next) == "outside restarts_often [c] tidalctl events" && strings.Contains(v.Next.Text, "8 times")
	if v.Level != api.HealthDegraded || v.Healthy || !v.Pages() || !named {
		t.Errorf("%+v", v)
	}
}

func TestOf_BlamesNoMemberIfAllAreSlow(t *testing.T) {
	t.Parallel()
	for syncMS, want := range map[float64]string{400: api.HealthOK, 800: verdict.Attention} {
		s := measured()
		for _, r := range s.Regions {
			r.Progress.Sync.UsualMS = syncMS
			r.Progress.Replicate.UsualMS = syncMS + 24
		}

		v := verdict.OfStatus(s)
		advised := summary(v.Next) == "outside writes_slow [] tidalctl explain writes_slow"
		if v.Level != want || !v.Healthy || advised != (want == verdict.Attention) {
			t.Errorf("with syncs of %v ms: %+v", syncMS, v)
		}
	}
}

func TestNext_AWaitEnds(t *testing.T) {
	t.Parallel()
	reason := func(code, member string) func(*api.Status) {
		return func(s *api.Status) { scenes.Because(s, api.HealthDegraded, code, member, "") }
	}
	snapshot := func(ago time.Duration) func(*api.Status) {
		return func(s *api.Status) {
			reason(api.ReasonBehind, "c")(s)
			scenes.Row(s, "c").Reseed = &api.Reseed{Reason: api.ReseedCompacted, Since: s.At.Add(-ago)}
		}
	}
	for name, tc := range map[string]struct {
		harm      func(*api.Status)
		unchanged time.Duration
		want      string
	}{
		"not ready, within the bound": {reason(api.ReasonNotReady, "c"), 5 * time.Minute, "catching_up [c]"},
		"not ready, after the bound":  {reason(api.ReasonNotReady, "c"), 6 * time.Minute, "overdue [c]"},
		"not ready just now":          {reason(api.ReasonNotReady, "c"), 0, "catching_up [c]"},
		"behind, and applying":        {reason(api.ReasonBehind, "c"), time.Hour, "catching_up [c]"},
		"a snapshot is needed now":    {snapshot(time.Second), time.Hour, "catching_up [c]"},
		"a snapshot does not arrive":  {snapshot(time.Hour), time.Hour, "overdue [c]"},
		"an election":                 {loseLeader, 20 * time.Second, "election []"},
		"an election without an end":  {loseLeader, 40 * time.Second, "overdue [b]"},
		"a restart ends by the clock": {func(s *api.Status) { scenes.Lose(s, "c", "refused", 0) }, time.Hour, "restarting [c]"},
		"warming": {func(s *api.Status) {
			reason(api.ReasonNotReady, "c")(s)
			scenes.Row(s, "c").Warming = true
		}, 14 * time.Minute, "warming [c]"},
		"behind, and quarantined": {func(s *api.Status) {
			reason(api.ReasonBehind, "c")(s)
			reason(api.ReasonQuarantined, "c")(s)
			scenes.Row(s, "c").Quarantine = &api.Quarantine{Cause: "state_error", Votes: true}
		}, time.Hour, "overdue [c]"},
		"a copy does not arrive": {func(s *api.Status) {
			reason(api.ReasonFewCopies, "")(s)
			s.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "a", State: api.CopyReady}, {Member: "c", State: api.CopyMissing}}}}
		}, time.Hour, "overdue [c]"},
	} {
		s := measured()
		for i := range s.Regions {
			s.Regions[i].UnchangedMS = tc.unchanged.Milliseconds()
		}
		tc.harm(&s)

		next := verdict.OfStatus(s).Next
		if got := fmt.Sprint(next.Code, " ", next.Members); got != tc.want {
			t.Errorf("%s: the advice is %s, want %s", name, got, tc.want)
		}
	}
}
